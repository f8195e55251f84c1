// Package goalindex keeps the records goalidx (§13.7), one for each goal that has no result yet. The canonicalizer adds one before it binds
// the goal, and the commit service removes it with the result. [Index.Sweep] removes those that a kill or a retirement has left.
package goalindex

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const sweepPause = 10 * time.Second

// Index has the open goals of one endpoint.
type Index struct {
	Found func(ep.Work) // if set, Sweep calls it for the goals that are open in its first round

	space          ep.Space
	endpoint       string
	records, facts store.Store

	added chan struct{}
	after uint64                 // the last revision that Sweep has listed
	open  map[string]store.Entry // by key
}

// Open returns nil if the endpoint has no action.
func Open(ctx context.Context, g *duty.Group, e *duty.Endpoint) (*Index, error) {
	if e.Contract.Commands[ep.CancelGoal] == nil {
		return nil, nil
	}
	nc, err := g.Dial(ctx, "goal-writer", duty.InAuthority, duty.Params{"endpoint": e.Endpoint})
	return &Index{space: g.Space, endpoint: e.Endpoint, records: store.Bucket(nc, g.Space.Bucket("records")),
		facts: store.Stream(nc, g.Space.Stream("EPF")), added: make(chan struct{}, 1), open: map[string]store.Entry{}}, err
}

// Add stores the entry of a goal that is about to be bound. It replaces that of a submission that was rejected before its bind.
func (x *Index) Add(ctx context.Context, d *ep.Decision) error {
	defer wake.Up(x.added)
	goal := d.Goal(x.space, x.endpoint)
	data, err := ep.Marshal(ep.OpenGoal{V: 1, Caller: d.Caller, GoalID: goal.ID, ID: d.ID, Fingerprint: d.Fingerprint, Command: d.Request.Op.Command})
	for over := uint64(0); err == nil; {
		if _, err := x.records.Update(ctx, goal.Key("goalidx"), data, over); !errors.Is(err, store.ErrLost) {
			return err
		}
		if bound, err := x.facts.Get(ctx, goal.Fact("goal", "bind")); err != nil || bound.Seq != 0 {
			return err
		}
		var old store.Entry
		if old, err = x.records.Get(ctx, goal.Key("goalidx")); errors.Is(err, store.ErrMarker) {
			err = nil
		}
		over = old.Seq
	}
	return err
}

// Remove deletes the entry of a goal that has a result, if it has one.
func (x *Index) Remove(ctx context.Context, goal ep.Work) error {
	e, err := x.records.Get(ctx, goal.Key("goalidx"))
	if errors.Is(err, store.ErrMarker) {
		return nil
	} else if err != nil || e.Seq == 0 {
		return err
	}
	return x.remove(ctx, e)
}

// remove deletes an entry unless it has changed.
func (x *Index) remove(ctx context.Context, e store.Entry) error {
	_, err := x.records.UpdateWith(ctx, e.Key, nil, e.Seq, nats.Header{"KV-Operation": {"DEL"}})
	if errors.Is(err, store.ErrLost) {
		return nil
	}
	return err
}

// Sweep runs until ctx ends or a request fails. It asks nothing while no goal is open.
func (x *Index) Sweep(ctx context.Context) error {
	for {
		if err := x.round(ctx); err != nil {
			return err
		}
		x.Found = nil
		if len(x.open) == 0 {
			select {
			case <-x.added:
			case <-ctx.Done():
			}
		}
		if err := retry.Sleep(ctx, sweepPause); err != nil {
			return err
		}
	}
}

func (x *Index) round(ctx context.Context) error {
	for e, err := range x.records.List(ctx, ep.Join("goalidx", ep.Token(x.endpoint), ">"), x.after) {
		if e.Seq == 0 {
			return err
		} else if x.after, x.open[e.Key] = e.Seq, e; err != nil {
			delete(x.open, e.Key)
		}
	}
	for key, e := range x.open {
		over, err := x.isOver(ctx, e)
		if over {
			if err = x.remove(ctx, e); err == nil {
				delete(x.open, key)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isOver reports whether an entry's goal has a result, or its submission was not accepted. A damaged entry is over too.
func (x *Index) isOver(ctx context.Context, e store.Entry) (bool, error) {
	var open ep.OpenGoal
	if ep.Unmarshal(e.Data, &open) != nil || !open.Caller.Valid() || !ep.ValidID(open.GoalID) || !ep.ValidID(open.ID) {
		return true, nil
	}
	work := ep.Work{Space: x.space, Endpoint: x.endpoint, Caller: open.Caller, ID: open.GoalID}
	if result, err := x.facts.Get(ctx, work.Fact("goal", "result")); err != nil || result.Seq != 0 {
		return err == nil, err
	}
	work.ID = open.ID
	stored, err := x.facts.Get(ctx, work.Fact("dec"))
	if err != nil || stored.Seq == 0 {
		return false, err
	}
	d, damaged := ep.ParseDecision(x.space, x.endpoint, stored.Key, stored.Data)
	over := damaged != nil || d.Decision != ep.Accepted || d.Fingerprint != open.Fingerprint
	if !over && x.Found != nil {
		x.Found(d.Goal(x.space, x.endpoint))
	}
	return over, nil
}
