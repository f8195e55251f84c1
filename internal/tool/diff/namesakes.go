package diff

import (
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
)

// namesake tells apart the things that would otherwise share an identity, such as the servers of one file, or a stream's descriptions for
// staging and production. If they were added up, the wider one would hide a gain in the other.
type namesake struct {
	group string // what they have in common
	which string
}

// addNamesake returns the next member of a group. parts describe it; if an earlier member has the same, it gets a number.
func (s *Side) addNamesake(group string, parts ...string) namesake {
	described := strings.Join(slice.Filter(parts, func(part string) bool { return part != "" }), " ")
	which := described
	for n := 2; s.namesakes[group][which]; n++ {
		which = fmt.Sprintf("%s #%d", described, n)
	}
	if s.namesakes[group] == nil {
		s.namesakes[group] = map[string]bool{}
	}
	s.namesakes[group][which] = true
	return namesake{group, which}
}

// counterpart returns the party of another side that stands for the same thing, or nil. One member of a group may have moved or been
// renamed.
func (s *Side) counterpart(p *party, other *Side) *party {
	id := p.identity
	if id.group == "" || other.namesakes[id.group][id.which] {
		return other.byID[id]
	}
	gone := other.onlyHere(id.group, s)
	if len(gone) != 1 || len(s.onlyHere(id.group, other)) != 1 {
		return nil
	}
	id.which = gone[0]
	return other.byID[id]
}

// onlyHere returns the members of a group that another side lacks.
func (s *Side) onlyHere(group string, other *Side) []string {
	return slice.Filter(sorted.Keys(s.namesakes[group]), func(which string) bool { return !other.namesakes[group][which] })
}

// place is where a server stands in a side.
type place struct {
	file string
	namesake
	shown string // the file, and as much as tells the server from the others in it
}

func (at place) identity(kind, name, account string) identity {
	return identity{file: at.file, kind: kind, name: name, account: account, namesake: at.namesake}
}

// placeServers fills s.places.
func (s *Side) placeServers(servers []*inventory.Server) {
	inFile := slice.Group(servers, func(server *inventory.Server) string { return server.At.File })
	for _, server := range servers {
		file := s.relative(server.At.File)
		at := place{file: file, namesake: s.addNamesake("servers of "+file, server.Name, server.Workload, server.Resource)}
		neighbors := inFile[server.At.File]
		switch named := slice.Filter(neighbors, func(other *inventory.Server) bool { return other.Name == server.Name }); {
		case len(neighbors) == 1:
			at.shown = file
		case len(named) == 1:
			at.shown = strings.TrimSpace(file + " " + server.Name)
		default:
			at.shown = strings.TrimSpace(file + " " + at.which)
		}
		s.places[server] = at
	}
}

// labelNamesakes says in the label of each stream or consumer that is described more than once which description it is.
func (s *Side) labelNamesakes() {
	for _, p := range s.parties {
		stored := p.kind == "stream" || p.kind == "consumer"
		if stored && len(s.namesakes[p.group]) > 1 {
			p.label += " in " + p.which
		}
	}
}
