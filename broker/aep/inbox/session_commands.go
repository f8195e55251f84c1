package inbox

import (
	"context"
	"slices"

	"github.com/go-json-experiment/json"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// order stops, pauses or resumes the run of a session. It waits for the agent's answer until ctx ends.
func (v *view) order(ctx context.Context, key, verb string, o Order) (Ack, error) {
	found := v.sessions(func(s *session) bool { return s.key == key && v.seesSession(s) })
	if len(found) == 0 {
		return Ack{}, errUnknown
	}
	s := &found[0]
	e, data := aep.Event{Type: "control." + verb, Session: s.session, ID: key}, map[string]string{}
	switch verb {
	case "stop":
		e.Type, e.Run, data["scope"] = "control.cancel", s.run, "run"
	case "pause", "resume":
	default:
		return Ack{}, errUnknown
	}
	command, err := v.command(o.ID, e, data)
	if err != nil {
		return Ack{}, err
	}
	head, err := v.c.Log.Head(ctx)
	if err != nil {
		return Ack{}, err
	}
	if err := v.send(ctx, command, s.owner); err != nil {
		return Ack{}, err
	}
	return v.awaitAck(ctx, ref{s.owner, s.session, command.ID}, head), nil
}

// awaitAck follows the log until the agent accepts or rejects a command.
func (v *view) awaitAck(ctx context.Context, command ref, after uint64) Ack {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(v.c.Stopping, cancel)()
	cursor := v.c.Log.Follow(after)
	defer cursor.Close()
	for {
		batch, err := cursor.Next(ctx)
		if err != nil {
			return Ack{State: "sent"}
		}
		for _, e := range batch {
			switch {
			case refOf(e, e.Cause) != command || !v.knows(e):
			case e.Type == "control.accepted":
				return Ack{State: "accepted"}
			case e.Type == "control.rejected":
				var data struct {
					Reason string `json:"reason"`
					Detail string `json:"detail"`
				}
				_ = json.Unmarshal(e.For(v, aep.Full).Data, &data) // a malformed payload is still a rejection
				return Ack{"rejected", knownReason(data.Reason), danger.Line(data.Detail, lineBytes)}
			}
		}
	}
}

// knownReason maps an unknown reason to "refused", so that no agent text gets into the field.
func knownReason(reason string) string {
	if slices.Contains([]string{"unsupported", "unauthorized", "busy", "invalid"}, reason) {
		return reason
	}
	return "refused"
}

// reaches reports whether an Order can reach a session's agent. An agent that uses hooks is reachable only while one of its requests waits.
func (v *view) reaches(at ref) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	s := v.state.sessions[at]
	if s == nil || !s.hook {
		return true
	}
	for r := range s.open {
		if r.waits(v.now) {
			return true
		}
	}
	return false
}
