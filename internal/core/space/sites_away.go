package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// answering describes the servers that have answered. known has what earlier runs found out about their resolvers.
func (s *Space) answering(known []keydir.Seen) (all []keydir.Seen) {
	taken := map[string]bool{} // a server that was slow to answer is also reached at its own address
	for _, at := range s.sites {
		for id, name := range at.Servers {
			if taken[id] {
				continue
			}
			taken[id] = true
			seen := keydir.Seen{Name: name, Cluster: at.clusters[id]}
			if len(sorted.Set(sorted.Values(at.clusters))) == 1 {
				seen.Address = address(connect.Redacted(at.Pusher.ConnectedUrl()))
			}
			cache, sure := at.HasCache(id)
			was := slices.ContainsFunc(known, func(k keydir.Seen) bool { return k.Name == name && k.Cache })
			seen.Cache = name != id && (cache || !sure && was) // a server without a name gets another one at each start
			all = append(all, seen)
		}
	}
	return all
}

// awayOf returns the known servers that have not answered, and would not catch up when they return. Only a full resolver does that, and only
// from the full resolvers of its own cluster. running has the recorded addresses at which a server answers.
func awayOf(known, answering []keydir.Seen, running map[string]string) (away []keydir.Seen) {
	unmatched := slices.Clone(answering)
	there := func(k keydir.Seen) bool { return !k.Cache && running[k.Address] != "" }
	for _, k := range slices.Concat(slice.Filter(known, there), slices.DeleteFunc(slices.Clone(known), there)) {
		same := slices.IndexFunc(unmatched, func(a keydir.Seen) bool { return a.Name == k.Name && a.Cluster == k.Cluster })
		peer := slices.ContainsFunc(answering, func(a keydir.Seen) bool { return a.Cluster != "" && a.Cluster == k.Cluster && !a.Cache })
		switch {
		case same >= 0: // several servers without a cluster may have one name
			unmatched = slices.Delete(unmatched, same, same+1)
		case k.Cache || !peer && !there(k):
			away = append(away, k)
		}
	}
	return away
}

// checkNoneAway sets s.unproven if a server is away that would not catch up. Besides those that earlier runs have seen, it knows the
// clusters that gateways name.
func (s *Space) checkNoneAway() error {
	known, err := keydir.KnownTo(s.dir)
	if err != nil || s.sites[0].Servers == nil {
		return err
	}
	answering := s.answering(known.Seen)
	s.away = awayOf(known.Seen, answering, s.greeted)
	missing := map[string][]string{} // servers, by the name that broker forget takes
	for _, k := range s.away {
		name := cmp.Or(k.Cluster, k.Address, k.Name)
		if slices.ContainsFunc(answering, func(a keydir.Seen) bool { return a.Cluster != "" && a.Cluster == k.Cluster }) {
			name = k.Name
		}
		missing[name] = append(missing[name], k.Name)
	}
	for _, cluster := range cmp.Or(s.survey, &survey{}).gateways {
		answers := slices.ContainsFunc(answering, func(a keydir.Seen) bool { return a.Cluster == cluster })
		if !answers && !slices.Contains(known.Gone, cluster) && missing[cluster] == nil {
			missing[cluster] = []string{} // none of its servers is known by name
		}
	}
	if len(missing) == 0 {
		return nil
	}
	var names []string
	for _, name := range sorted.Keys(missing) {
		if servers := strings.Join(sorted.Set(missing[name]), ", "); servers != "" && servers != name {
			name += " (" + servers + ")"
		}
		names = append(names, name)
	}
	s.unproven = exit.Refused(fmt.Errorf("these servers are away, and will not get the change when they return: %s", strings.Join(names, "; ")),
		"run it again when they are back; if they are gone for good, run "+s.forgetCommand(sorted.Keys(missing)[0]))
	return nil
}

// noteSilent names the servers that broker config was run for, and that have never answered this release. They may not exist, so they are no
// reason to fail.
func (s *Space) noteSilent() error {
	known, err := keydir.KnownTo(s.dir)
	if err != nil || !s.linkedAll || s.unproven != nil {
		return err
	}
	configured := slice.Filter(known.Servers, func(at keydir.Server) bool { return at.By == byConfig })
	if len(configured) <= len(s.proof.Servers) || s.stated > 0 {
		return nil
	}
	for _, at := range configured {
		if s.greeted[at.Address] == "" && !slices.ContainsFunc(known.Seen, func(k keydir.Seen) bool { return k.Address == at.Address }) {
			fmt.Fprintf(s.env.Notes, "cotalctl: note: no server answers at %s; if one starts there, run this again, and otherwise %s\n",
				at.Address, s.forgetCommand(at.Address))
		}
	}
	return nil
}

// rememberSites records the servers that have answered, as far as a later run must miss them. A single cluster of full resolvers needs no
// record, so it can be replaced by another without a word.
func (s *Space) rememberSites() error {
	if !s.linkedAll || s.sites[0].Servers == nil {
		return nil
	}
	remember := func(k *keydir.Known) {
		answering := s.answering(k.Seen)
		seen := slices.Concat(answering, slice.Filter(s.away, func(a keydir.Seen) bool { return slices.Contains(k.Seen, a) }))
		several := slices.ContainsFunc(s.sites[1:], s.sites[0].apart) || slices.ContainsFunc(seen, func(a keydir.Seen) bool { return a.Cluster != seen[0].Cluster })
		if !several && !slices.ContainsFunc(s.away, func(a keydir.Seen) bool { return !a.Cache }) {
			seen = slice.Filter(seen, func(a keydir.Seen) bool { return a.Cache && a.Cluster != "" })
			for i := range seen {
				seen[i].Address = ""
			}
		}
		slices.SortFunc(seen, func(a, b keydir.Seen) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		if !slices.EqualFunc(seen, k.Seen, func(a, b keydir.Seen) bool { return a.Name == b.Name && a.Cluster == b.Cluster && a.Cache == b.Cache }) {
			k.Seen = seen // another way to the same servers is no reason to write
		}
		k.Gone = slices.DeleteFunc(slices.Clone(k.Gone), func(cluster string) bool {
			return slices.ContainsFunc(answering, func(a keydir.Seen) bool { return a.Cluster == cluster })
		})
	}
	known, err := keydir.KnownTo(s.dir)
	next := known
	remember(&next)
	if err != nil || fmt.Sprint(next) == fmt.Sprint(known) {
		return err
	}
	return s.update(func(accounts.Record) error { return keydir.EditKnown(s.dir, remember) })
}

// Forget removes a server, an address or a cluster from what a directory knows, and returns what it has removed. A name that is not on record
// is taken for a cluster that a gateway names.
func Forget(env *Env, dir, name string) (removed []string, err error) {
	d, err := keydir.OpenRecords(dir)
	if errors.Is(err, keydir.ErrNotMade) {
		return nil, NoDir(dir, keydir.ErrNotMade)
	} else if err != nil {
		return nil, err
	}
	name = address(connect.Redacted(name))
	err = env.writerOf(d, "", 0).Update(env.Context, func(accounts.Record) error {
		return keydir.EditKnown(d, func(k *keydir.Known) { removed = forget(k, name) })
	})
	return removed, err
}

func forget(k *keydir.Known, name string) (removed []string) {
	addresses, cluster := []string{name}, false
	k.Seen = slices.DeleteFunc(k.Seen, func(s keydir.Seen) bool {
		gone := name == s.Name || name == s.Cluster || name == s.Address
		if gone {
			removed, cluster = append(removed, "server "+s.Name), cluster || name == s.Cluster
		}
		if gone && (name != s.Name || s.Cluster == "" || s.Cluster == name) {
			addresses = append(addresses, s.Address)
		}
		return gone
	})
	k.Servers = slices.DeleteFunc(k.Servers, func(s keydir.Server) bool {
		gone := slices.Contains(addresses, s.Address)
		if gone {
			removed = append(removed, "address "+s.Address)
		}
		return gone
	})
	if cluster || len(removed) == 0 {
		k.Gone = sorted.Set(k.Gone, []string{name})
	}
	return sorted.Set(removed)
}
