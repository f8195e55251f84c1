package eventlog

import (
	"context"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// routedOwners maps each attention.routed of a batch to the party that stored the request it refers to. If there is no such request, or the
// writer may not publish in its session, the event is omitted and so goes to the writer's own session.
func (l *Log) routedOwners(ctx context.Context, w Writer, events []*aep.Event) (map[*aep.Event]string, error) {
	var sessions map[string]map[string][]*aep.Event // keyed by session, then by request id
	for _, e := range events {
		if e.Type != "attention.routed" {
			continue
		}
		if sessions == nil {
			sessions = map[string]map[string][]*aep.Event{}
		}
		if sessions[e.Session] == nil {
			sessions[e.Session] = map[string][]*aep.Event{}
		}
		sessions[e.Session][e.Subject] = append(sessions[e.Session][e.Subject], e)
	}
	if sessions == nil {
		return nil, nil
	}
	owners := map[*aep.Event]string{}
	for session, routed := range sessions {
		for request, err := range l.Scan(ctx, Query{Session: session, Types: "attention.requested"}) {
			if err != nil {
				return nil, err
			}
			for _, e := range routed[request.ID] {
				if subject, err := l.space.Subject(e, request.Owner, w.Party()); err == nil && owners[e] == "" && w.MayPublish(subject) {
					owners[e] = request.Owner
				}
			}
		}
	}
	return owners, nil
}
