package diff

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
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
	for n := 2; slices.Contains(s.namesakes[group], which); n++ {
		which = fmt.Sprintf("%s #%d", described, n)
	}
	s.namesakes[group] = append(s.namesakes[group], which)
	return namesake{group, which}
}

// counterpart returns the party of another side that stands for the same thing, or nil. A thing without namesakes may move or be renamed.
func (s *Side) counterpart(p *party, other *Side) *party {
	id := p.identity
	theirs := other.namesakes[id.group]
	if len(s.namesakes[id.group]) == 1 && len(theirs) == 1 {
		id.which = theirs[0]
	}
	return other.byID[id]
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
