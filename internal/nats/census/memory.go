package census

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/census/servermemory"
)

// What earlier runs have stored.
type (
	Memory = servermemory.Memory
	Seen   = servermemory.Seen
)

// answering describes the members of all brokers as they are remembered.
func (r Roll) answering() (all []Seen) {
	taken := map[string]bool{} // a server that was slow to answer is also reached at its own address
	for _, c := range r.Brokers {
		members := c.Members()
		oneCluster := len(members) == len(c.Home().Members) && !slices.ContainsFunc(members, c.Far)
		for _, s := range members {
			if taken[s.ID] {
				continue
			}
			taken[s.ID] = true
			seen := Seen{Name: servermemory.LastingName(s.Name), Cluster: s.Cluster}
			if oneCluster {
				seen.Address = c.Address
			}
			wasCache := slices.ContainsFunc(r.Seen, func(k Seen) bool { return k.Name == s.Name && k.Cache })
			isCache := s.Resolver == CacheResolver || s.Resolver == UnknownResolver && wasCache
			seen.Cache = isCache && seen.Name != servermemory.Unnamed
			all = append(all, seen)
		}
	}
	return all
}

// away returns the remembered servers that have not answered, and would not catch up when they return. Only a full resolver does that, and
// only from the full resolvers of its own cluster.
func (r Roll) away() []Seen {
	answering := r.answering()
	unmatched := slices.Clone(answering)
	there := func(k Seen) bool { return !k.Cache && r.Running[k.Address] }
	reached := map[string]bool{"": true} // by address, because two brokers may use the same names
	var silent []Seen
	for _, k := range slices.Concat(slice.Filter(r.Seen, there), slices.DeleteFunc(slices.Clone(r.Seen), there)) {
		same := slices.IndexFunc(unmatched, func(a Seen) bool { return a.Name == servermemory.LastingName(k.Name) && a.Cluster == k.Cluster })
		if same < 0 {
			silent = append(silent, k)
			continue
		}
		unmatched = slices.Delete(unmatched, same, same+1)
		reached[k.Address] = true
	}
	return slice.Filter(silent, func(k Seen) bool {
		hasPeer := slices.ContainsFunc(answering, func(a Seen) bool { return a.Cluster != "" && a.Cluster == k.Cluster && !a.Cache })
		catchesUp := hasPeer && reached[k.Address]
		return k.Cache || !catchesUp && !there(k)
	})
}

// unlisted returns the members of the clusters that JetStream does not list in full, by cluster.
func (r Roll) unlisted() map[string][]string {
	lists := map[string][]string{}
	missing := r.missingMembers()
	for cluster, members := range slice.Group(r.members(), func(s *Server) string { return s.Cluster }) {
		shrunk := missing[cluster] != nil // those without JetStream may be the ones that are away
		if cluster != "" && (shrunk || slices.ContainsFunc(members, func(s *Server) bool { return s.Group == nil })) {
			lists[cluster] = slice.Map(members, func(s *Server) string { return servermemory.LastingName(s.Name) })
			slices.Sort(lists[cluster])
		}
	}
	return lists
}

// missingMembers returns the remembered members that have not answered, by cluster. A new server does not stand in for one, since that
// may run on elsewhere. A cluster of which no server answers is away, or has been replaced.
func (r Roll) missingMembers() map[string][]string {
	members := r.members()
	byCluster := slice.Group(members, func(s *Server) string { return s.Cluster })
	missing := map[string][]string{}
	for cluster, known := range r.Members {
		left := slices.Clone(known)
		for _, s := range members {
			name := servermemory.LastingName(s.Name)
			hasMoved := name != servermemory.Unnamed && !slices.Contains(r.Members[s.Cluster], name)
			if i := slices.Index(left, name); i >= 0 && (s.Cluster == cluster || hasMoved) {
				left = slices.Delete(left, i, i+1)
			}
		}
		if answers := byCluster[cluster] != nil || len(left) < len(known); answers && len(left) > 0 {
			missing[cluster] = left
		}
	}
	return missing
}

// Remembered returns the roll's memory with what this run has found. A single JetStream cluster of full resolvers needs none, so it can be
// replaced by another without a word.
func (r Roll) Remembered() Memory {
	m := r.Memory
	answering := r.answering()
	away := r.away()
	seen := slices.Concat(answering, away)
	several := len(r.distinct()) > 1 || slices.ContainsFunc(seen, func(s Seen) bool { return s.Cluster != seen[0].Cluster || s.Cluster == "" && len(seen) > 1 })
	if !several && !slices.ContainsFunc(away, func(s Seen) bool { return !s.Cache }) {
		seen = slice.Filter(seen, func(s Seen) bool { return s.Cache && s.Cluster != "" })
		for i := range seen {
			seen[i].Address = ""
		}
	}
	slices.SortFunc(seen, func(a, b Seen) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	if !slices.EqualFunc(seen, m.Seen, func(a, b Seen) bool { return a.Name == b.Name && a.Cluster == b.Cluster && a.Cache == b.Cache }) {
		m.Seen = seen // another way to the same servers is no reason to write
	}

	isSilent := func(name string) bool {
		return name == servermemory.Unnamed || !slices.ContainsFunc(answering, func(a Seen) bool { return a.Name == name || a.Cluster == name })
	}
	m.Gone = slice.Filter(m.Gone, isSilent)
	if several {
		m.OwnLogins = slice.Filter(m.OwnLogins, isSilent)
	}
	m.Leaves = r.unaskedLeaves()

	m.Members = r.unlisted()
	for cluster, missing := range r.missingMembers() {
		m.Members[cluster] = append(m.Members[cluster], missing...)
		if len(m.Members[cluster]) == len(missing) {
			m.Members[cluster] = slices.Clone(r.Members[cluster])
		}
		slices.Sort(m.Members[cluster])
	}
	for _, s := range away {
		if m.Members[s.Cluster] == nil {
			m.Members[s.Cluster] = r.Members[s.Cluster]
		}
	}
	maps.DeleteFunc(m.Members, func(_ string, members []string) bool { return len(members) < 2 })
	return m
}
