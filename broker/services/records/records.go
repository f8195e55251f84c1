// Package records runs the record writers (§13.9), which store the status that an instance publishes on its epr subjects.
//
// Key and epoch come from the subject. A record keeps the stream sequence of the request that wrote it, so neither a redelivered request
// nor a stalled writer can restore an old status.
package records

import (
	"context"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// request is an instance's request to write the status of one of its endpoint's records.
type request struct {
	by         ep.Incarnation
	qualifiers []string // the key's tokens between the endpoint and "status"
	data       []byte
	seq        uint64
	now        time.Time
}

// kind has the rules of one kind of record.
type kind struct {
	name string
	owns func(r request) bool                     // whether the instance may write that key
	next func(r request, old []byte) (any, error) // the status after the request; old is nil if there is none
}

func kinds() []kind {
	return []kind{{"svc", ownService, nextService}, {"goal", validGoal, nextGoal}, {"cp", validCheckpoint, nextCheckpoint}}
}

// Kinds names the kinds of record that have a writer.
func Kinds() (names []string) {
	for _, k := range kinds() {
		names = append(names, k.name)
	}
	return names
}

// Start starts one writer for each kind, with its own principal and its own durable.
func Start(ctx context.Context, g *duty.Group, _ *duty.Delivery) error {
	for _, k := range kinds() {
		params := duty.Params{"kind": k.name}
		ingress, err := g.Dial(ctx, "record-writer", duty.InSpace, params)
		if err != nil {
			return err
		}
		authority, err := g.Dial(ctx, "record-writer", duty.InAuthority, params)
		if err != nil {
			return err
		}
		w := &writer{k, g.Env, store.Bucket(authority, g.Space.Bucket("records"))}
		requests := &store.Durable{Conn: ingress, Stream: g.Space.Stream("EPR"), Name: "recw_" + string(g.Space) + "-" + k.name,
			Filter: g.Space.Subject("epr.*.*.*", k.name, ">")}
		if err := g.Ingress(ctx, "records", requests, w.apply); err != nil {
			return err
		}
	}
	return nil
}

type writer struct {
	kind
	env     *duty.Env
	records store.Store
}

func (w *writer) apply(ctx context.Context, m *store.Delivery) error {
	o, ok := ep.ParseOrigin(w.env.Space, "epr", m.Subject)
	last := len(o.Rest) - 1
	if !ok || last < 3 {
		return ep.Refuse(ep.BadRequest, "the subject names no record")
	}
	r := request{o.Incarnation, o.Rest[2:last], m.Data, m.Seq, w.env.Now()}
	if o.Rest[0] != w.name || o.Rest[1] != ep.Token(o.Endpoint) || o.Rest[last] != "status" || !w.owns(r) {
		return ep.Refuse(ep.PermissionDenied, "an instance writes only the status of its own records")
	}
	_, err := w.records.Edit(ctx, ep.Join(o.Rest...), func(old store.Entry) ([]byte, error) {
		var applied struct {
			Seq uint64 `json:"sourceSeq"`
		}
		if old.Seq != 0 && ep.Unmarshal(old.Data, &applied) == nil && applied.Seq >= r.seq {
			return nil, nil
		}
		if _, err := duty.Current(ctx, w.records, o.Endpoint, r.by); err != nil {
			return nil, err
		}
		status, err := w.next(r, old.Data)
		if err != nil {
			return nil, err
		}
		return ep.Marshal(status)
	})
	return err
}
