package census

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// Memory is what earlier runs have found out about a target's servers. It has only what a later run could not see for itself.
type Memory struct {
	Seen      []Seen              `json:"seen,omitempty"`       // sorted by name
	Gone      []string            `json:"gone,omitempty"`       // clusters that are gone for good, although a gateway may still name them
	Members   map[string][]string `json:"members,omitempty"`    // of each cluster whose servers JetStream does not list
	Leaves    []string            `json:"leaves,omitempty"`     // leaf nodes that were connected, and have never been asked
	OwnLogins []string            `json:"own_logins,omitempty"` // names or patterns of leaf nodes that admit none of the target's users
	Addresses []string            `json:"addresses,omitempty"`  // of servers that nothing else leads to
}

// Seen is a server that has answered. It is remembered if its absence could hide that it misses a change.
type Seen struct {
	Name    string `json:"name"`
	Cluster string `json:"cluster,omitempty"`
	Address string `json:"address,omitempty"` // through which its broker was reached
	Cache   bool   `json:"cache,omitempty"`   // it has no full resolver
}

// Address returns a URL as it is remembered: without a login, and without the usual schemes.
func Address(url string) string {
	scheme, rest, found := strings.Cut(strings.TrimSpace(url), "://")
	if !found {
		scheme, rest = "nats", scheme
	}
	rest = rest[strings.LastIndexByte(rest, '@')+1:]
	if scheme == "nats" || scheme == "tls" {
		return rest
	}
	return scheme + "://" + rest
}

// Equal reports whether two memories say the same.
func (m Memory) Equal(other Memory) bool { return fmt.Sprintf("%v", m) == fmt.Sprintf("%v", other) }

// Declares reports whether the user has said that a leaf node has logins of its own.
func (m Memory) Declares(leaf string) bool {
	return slices.ContainsFunc(m.OwnLogins, func(pattern string) bool { return matches(pattern, leaf) || pattern == lastingName(leaf) })
}

func matches(pattern, name string) bool {
	matched, _ := path.Match(pattern, name) // a malformed pattern is a name
	return matched || pattern == name
}

// Unnamed stands for the servers without a configured name, which get another one at each start.
const Unnamed = "unnamed"

func lastingName(name string) string {
	if nkeys.IsValidPublicServerKey(name) {
		return Unnamed
	}
	return name
}

// Declare returns the memory with more names or patterns of leaf nodes that have logins of their own.
func (m Memory) Declare(patterns ...string) Memory {
	m.OwnLogins = sorted.Set(m.OwnLogins, patterns)
	m.Leaves = slices.DeleteFunc(slices.Clone(m.Leaves), m.Declares)
	return m
}

// Forget returns the memory without a server, an address, a cluster or a declaration. removed describes what it has lost, and addresses
// are those that lead only there. Any other name is taken for a cluster that a gateway names.
func (m Memory) Forget(names ...string) (next Memory, removed, addresses []string) {
	for _, name := range names {
		var lost, leading []string
		m, lost, leading = m.forget(Address(name))
		removed = sorted.Set(removed, lost)
		addresses = append(addresses, leading...)
	}
	return m, removed, addresses
}

func (m Memory) forget(name string) (next Memory, removed, addresses []string) {
	addresses = []string{name}
	isCluster := false
	m.Seen = slice.Filter(m.Seen, func(s Seen) bool {
		if name != s.Name && name != s.Cluster && name != s.Address {
			return true
		}
		removed = append(removed, "server "+s.Name)
		isCluster = isCluster || name == s.Cluster
		if oneOfMany := name == s.Name && s.Cluster != "" && s.Cluster != name; !oneOfMany {
			addresses = append(addresses, s.Address)
		}
		return false
	})
	m.Members = maps.Clone(m.Members)
	for cluster, members := range m.Members {
		switch {
		case cluster == name:
			removed = append(removed, "the members of cluster "+name)
			delete(m.Members, cluster)
		case slices.Contains(members, name):
			removed = append(removed, "server "+name)
			m.Members[cluster] = slice.Filter(members, func(member string) bool { return member != name })
		}
	}
	m.Addresses = slice.Filter(m.Addresses, func(at string) bool { return !slices.Contains(addresses, at) })
	without := func(list []string, kind string) []string {
		if slices.Contains(list, name) {
			removed = append(removed, kind+name)
		}
		return slice.Filter(list, func(other string) bool { return other != name })
	}
	m.Leaves = without(m.Leaves, "leaf node ")
	m.OwnLogins = without(m.OwnLogins, "the own logins of ")
	if unknown := len(removed) == 0 && !strings.Contains(name, ":"); unknown || isCluster {
		m.Gone = sorted.Set(m.Gone, []string{name})
	}
	return m, removed, addresses
}

// answering describes the members of all brokers as they are remembered.
func (r Roll) answering() (all []Seen) {
	taken := map[string]bool{} // a server that was slow to answer is also reached at its own address
	for _, c := range r.Brokers {
		members := c.Members()
		oneCluster := len(members) == len(c.Home().Members)
		for _, s := range members {
			if taken[s.ID] {
				continue
			}
			taken[s.ID] = true
			seen := Seen{Name: s.Name, Cluster: s.Cluster}
			if oneCluster {
				seen.Address = c.Address
			}
			wasCache := slices.ContainsFunc(r.Seen, func(k Seen) bool { return k.Name == s.Name && k.Cache })
			isCache := s.Resolver == CacheResolver || s.Resolver == UnknownResolver && wasCache
			seen.Cache = isCache && lastingName(s.Name) != Unnamed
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
		same := slices.IndexFunc(unmatched, func(a Seen) bool { return a.Name == k.Name && a.Cluster == k.Cluster })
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
			lists[cluster] = slice.Map(members, func(s *Server) string { return lastingName(s.Name) })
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
			name := lastingName(s.Name)
			hasMoved := name != Unnamed && !slices.Contains(r.Members[s.Cluster], name)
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
	several := len(r.distinct()) > 1 || slices.ContainsFunc(seen, func(s Seen) bool { return s.Cluster != seen[0].Cluster })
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
		return !slices.ContainsFunc(answering, func(a Seen) bool { return a.Name == name || a.Cluster == name })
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
