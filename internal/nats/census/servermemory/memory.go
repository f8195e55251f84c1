// Package servermemory is what a target stores about its servers. It is apart from package census, because reading it needs no broker.
package servermemory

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
	return slices.ContainsFunc(m.OwnLogins, func(pattern string) bool { return matches(pattern, leaf) || pattern == LastingName(leaf) })
}

func matches(pattern, name string) bool {
	matched, _ := path.Match(pattern, name) // a malformed pattern is a name
	return matched || pattern == name
}

// Unnamed stands for the servers without a configured name, which get another one at each start.
const Unnamed = "unnamed"

// LastingName returns the name under which a server is remembered.
func LastingName(name string) string {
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
