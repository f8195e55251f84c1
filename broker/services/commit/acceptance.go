package commit

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func (e *endpoint) now() int64 { return e.Now().UnixMilli() }

func (e *endpoint) work(d *ep.Decision) ep.Work { return d.Work(e.Space, e.name) }

// acceptance reads the decision about a submission, and refuses unless the submission was accepted.
func (e *endpoint) acceptance(ctx context.Context, caller ep.Caller, id string) (*ep.Decision, error) {
	w := ep.Work{Space: e.Space, Endpoint: e.name, Caller: caller, ID: id}
	if !w.Valid() {
		return nil, ep.Refuse(ep.BadRequest, "caller or id is malformed")
	}
	stored, err := e.facts.Get(ctx, w.Fact("dec"))
	if err != nil {
		return nil, err
	} else if stored.Seq == 0 {
		return nil, ep.Refuse(ep.NotFound, "%s has no decision about %s of %s", e.name, id, caller.ID)
	}
	d, err := ep.ParseDecision(e.Space, e.name, stored.Key, stored.Data)
	if err != nil {
		return nil, damaged(stored.Key, err)
	} else if d.Decision != ep.Accepted {
		return nil, ep.Refuse(ep.NotFound, "%s has rejected %s of %s", e.name, id, caller.ID)
	}
	return d, nil
}

// retiring reports whether the acceptance's target is no longer active. It ignores the mapping's revision (§13.4).
func (e *endpoint) retiring(ctx context.Context, d *ep.Decision) (bool, error) {
	if d.Target == nil {
		return false, nil
	}
	m, err := duty.Mapping(ctx, e.records, d.Target.Caller().ID)
	return err == nil && m.Current(d.Target.Caller().Target()) != nil, err
}

// leftToRetirement reports whether the request is about unexecuted work whose target is retiring. The retirement records the end of such
// work.
func (e *endpoint) leftToRetirement(ctx context.Context, r *request) (bool, error) {
	if r.Error == nil || r.Error.Outcome != ep.NotExecuted {
		return false, nil
	}
	return e.retiring(ctx, r.d)
}

// outcome validates the data or the error of a request, and returns the data in canonical form.
func (e *endpoint) outcome(r *request) (json.RawMessage, error) {
	failure, _ := ep.Marshal(r.Error) // cannot fail: it was just decoded from JSON
	data := r.Data
	if r.Error != nil && (data != nil || !r.Error.Code.Valid()) {
		return nil, ep.Refuse(ep.BadRequest, "an outcome must be either data or an error with a code from the catalog")
	} else if data != nil {
		var err error
		if data, err = ep.Canonical(data); err != nil {
			return nil, ep.Refuse(ep.BadRequest, "data: %v", err)
		}
	}
	if size, room := len(data)+len(failure), int(e.facts.Conn.MaxPayload())-ep.FactRoom; size > room {
		return nil, ep.Refuse(ep.ResourceExhausted, "the outcome has %d bytes; the limit is %d", size, room)
	}
	if c := e.contract.Commands[r.d.Request.Op.Command]; r.Error == nil && c != nil && c.OutputDigest == r.d.ContractDigests.Output {
		if err := c.Output.Validate(data); err != nil {
			return nil, ep.Refuse(ep.BadRequest, "data: %v", err)
		}
	}
	return data, nil
}

// follow copies a goal's terminal state into its status record. It runs before every answer that lets the instance acknowledge, so a crash
// between the fact and this write is repaired. The write must be idempotent.
func (e *endpoint) follow(ctx context.Context, d *ep.Decision, end ep.Settled) (ep.Settled, error) {
	if end.Result == nil {
		return end, nil
	}
	_, err := edit(ctx, e.records, d.Goal(e.Space, e.name).Key("goal", "status"), func(status *ep.GoalStatus) error {
		*status = ep.GoalStatus{State: end.Result.State}
		return nil
	})
	if err == nil && e.goals != nil {
		err = e.goals.Remove(ctx, d.Goal(e.Space, e.name))
	}
	return end, err
}

// claimName reserves a name for accepted work, or releases a name that the work has reserved (§13.7 epname).
func (e *endpoint) claimName(ctx context.Context, r *request) (none ep.Settled, err error) {
	if !ep.ValidID(r.Name) {
		return none, ep.Refuse(ep.BadRequest, "the name must be 1 to 64 characters from A-Z a-z 0-9 _ -")
	}
	own := ep.NameClaim{V: 1, Caller: r.d.Caller, ID: r.d.ID}
	_, err = edit(ctx, e.records, ep.Join("epname", ep.Token(e.name), r.Name), func(c *ep.NameClaim) error {
		switch {
		case r.Step == ep.StepUnname && *c == own:
			*c = ep.NameClaim{V: 1}
		case r.Step == ep.StepUnname:
		case c.ID != "" && *c != own:
			return ep.Refuse(ep.AlreadyExists, "the name %s is taken", r.Name)
		default:
			*c = own
		}
		return nil
	})
	return none, err
}

// migrate stores the manifest of a migration under the next generation (§13.7 epmig). A repeated request gets the stored one.
func (e *endpoint) migrate(ctx context.Context, r *request) (answer ep.Settled, err error) {
	inventory, err := ep.Canonical(r.Data)
	if err != nil || !ep.ValidID(r.ID) {
		return answer, ep.Refuse(ep.BadRequest, "a migration needs an inventory, and an id of 1 to 64 characters from A-Z a-z 0-9 _ -")
	}
	_, err = e.records.Edit(ctx, ep.Join("epmig", ep.Token(e.name)), func(stored store.Entry) ([]byte, error) {
		answer.Manifest = new(ep.Manifest)
		switch err := decode(stored, answer.Manifest); {
		case err != nil:
			return nil, err
		case answer.Manifest.ID != r.ID:
			answer.Manifest = &ep.Manifest{V: 1, ID: r.ID, Generation: answer.Manifest.Generation + 1, Inventory: inventory}
			return ep.MarshalCanonical(answer.Manifest)
		case !bytes.Equal(answer.Manifest.Inventory, inventory):
			return nil, ep.Refuse(ep.Conflict, "the migration %s has another inventory", r.ID)
		}
		return nil, nil
	})
	return answer, err
}
