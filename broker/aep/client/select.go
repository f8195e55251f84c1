package client

import (
	"cmp"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// Selection filters events from another source, such as a file, as an endpoint would filter them for a Request. It keeps their order.
type Selection struct {
	request Request
	filter  aep.Filter
	seen    Seen
	from    map[string]aep.Position
	reached map[string]bool // sessions that have reached their From position; only then do events without a seq pass
}

// Select returns the Selection for a request. It fails if the request's filter is invalid.
func Select(request Request) (*Selection, error) {
	filter, err := aep.ParseFilter([]byte(cmp.Or(request.Filter, "{}")))
	if err != nil {
		return nil, err
	}
	s := &Selection{request: request, filter: filter, from: map[string]aep.Position{}, reached: map[string]bool{}}
	for _, p := range request.From {
		if known, ok := s.from[p.Session]; !ok || p.Compare(known) < 0 {
			s.from[p.Session], s.reached[p.Session] = p, p.Epoch == 0 && p.Seq < 0
		}
	}
	return s, nil
}

// Take returns e, reduced to the capture level that the request allows, or nil if e is filtered out or a duplicate.
func (s *Selection) Take(e *aep.Event) *aep.Event {
	if !s.follows(e) || !s.filter.Match(e) || !s.seen.First(e) {
		return nil
	}
	if s.request.Ceiling != nil {
		return e.Cut(*s.request.Ceiling)
	}
	return e
}

func (s *Selection) follows(e *aep.Event) bool {
	from, named := s.from[e.Session]
	switch {
	case !named:
		return s.request.All || !s.request.ReplayOnly
	case !e.Sequenced:
		return s.reached[e.Session]
	}
	order := e.Position().Compare(from)
	s.reached[e.Session] = s.reached[e.Session] || order >= 0
	return order > 0
}
