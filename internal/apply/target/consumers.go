package target

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/shape"
)

// consumer is a consumer on a server, as the policy judges it.
type consumer struct {
	shape.Existing
	info         provision.ConsumerInfo
	stream, name string
	excess       string     // why it is in the way of the policy, or ""
	deletable    bool       // the policy or one of its users made it, and apply would not have to make it again
	madeUnder    []*version // the versions that explain the excess
}

func (c *consumer) id() string { return c.stream + "/" + c.name }

// key identifies the consumer in the history. A client that changes the filters does so under its new grants.
func (c *consumer) key() string { return fmt.Sprint(c.id(), c.Config.Filters()) }

// madeUnmarked reports whether a release without marks made a consumer: the last policy whose consumers were made declares it with
// exactly its settings, and no run has seen that somebody else made it.
func (s *Stores) madeUnmarked(id string, actual shape.Config) bool {
	last := s.old
	if i := slices.IndexFunc(s.history.Versions, (*version).unchecked); i >= 0 {
		last = s.history.Versions[i].shape
	}
	return last != nil && actual.Metadata()[shape.PolicyMark] == nil && !slices.Contains(s.history.Foreign, id) &&
		slices.ContainsFunc(last.Durables, func(d shape.Consumer) bool {
			return d.Stream+"/"+d.Name == id && len(shape.DiffConsumer(actual, d.Config)) == 0
		})
}

// readConsumers judges the consumers of the streams that the policy's users can or could read. The consumers in planned are judged as
// the plan leaves them.
func (s *Stores) readConsumers(planned map[string]*provision.Durable) {
	s.Plan.Items = slices.DeleteFunc(s.Plan.Items, func(i apply.Item) bool { return i.Effect == apply.Unmet && i.Kind == apply.KindConsumer })
	s.consumers, s.blind = nil, false
	for _, a := range s.steps.Actions {
		read := func(v *version) bool { return v.shape != nil && s.shape.MayHaveRead(v.shape, a.Name) }
		if a.Store == nil || a.Store.Actual == nil || s.shape.Declares(a.Name) == nil && !slices.ContainsFunc(s.history.Versions, read) {
			continue
		}
		found, err := s.session.Consumers(s.req.Context, a.Account, a.Name)
		if err != nil { // a busy or broken consumer must not block the removal of grants
			s.blind = true
			s.Plan.Warn(apply.Unmet, apply.KindConsumer, a.Name, "its consumers cannot be checked: "+err.Error())
		}
		for _, info := range found {
			c := &consumer{Existing: shape.Existing{Account: a.Account, Stream: a.Store.Actual, Config: info.Config}, info: info,
				stream: a.Name, name: fmt.Sprint(info.Config["name"])}
			if d := planned[c.id()]; d != nil && d.Ownership != provision.Unmarked {
				c.Config = d.Declared
			}
			s.judge(c)
			s.consumers = append(s.consumers, c)
		}
	}
}

// judge finds out whether a consumer is in the way, and whether apply may delete it.
func (s *Stores) judge(c *consumer) {
	standing := func(d shape.Consumer) bool { return d.Standing }
	clientMade := func(lines []shape.Consumer) bool { return len(lines) > 0 && !slices.ContainsFunc(lines, standing) }
	versions := slices.DeleteFunc(slices.Clone(s.history.Versions), func(v *version) bool {
		return v.shape == nil || !v.unchecked() && !slices.Contains(v.Suspects, c.key())
	})
	lines := s.shape.Names(c.Existing)
	ours := c.Config.Metadata()[shape.PolicyMark] == s.req.Policy.Name || s.madeUnmarked(c.id(), c.Config) ||
		slices.Contains(s.req.Adopt, c.id()) || clientMade(lines) || s.shape.ToOwnInbox(c.Existing) ||
		slices.ContainsFunc(versions, func(v *version) bool { return clientMade(v.shape.Names(c.Existing)) })
	c.Pulled = ours && c.info.Pulls > 0
	excess := s.shape.Excess(c.Existing)
	for _, v := range versions {
		if lost := s.shape.Lost(v.shape, c.Existing); lost != "" {
			excess, ours, c.madeUnder = lost, ours || !c.Durable(), append(c.madeUnder, v)
		} else if excess != "" && len(v.shape.Names(c.Existing)) > 0 {
			c.madeUnder = append(c.madeUnder, v)
		}
	}
	if excess != "" {
		c.excess = fmt.Sprintf("still delivers %s, which is more than the policy grants", excess)
	}
	c.deletable = ours && !slices.ContainsFunc(lines, standing)
}

// loses returns the number of messages that an interest stream may delete together with the consumer.
func (c *consumer) loses() uint64 {
	if c.Stream["retention"] != "interest" {
		return 0
	}
	return c.info.Waiting()
}

// deletion is the item for deleting a consumer.
func (c *consumer) deletion(why string) apply.Item {
	item := apply.Item{Mark: apply.Remove, Kind: apply.KindConsumer, Name: c.id(), Effect: apply.Change, Text: "deleted, because it " + why}
	if n := c.loses(); n > 0 {
		item.Effect, item.Messages, item.Text = apply.Deletes, &n, item.Text+"; that can delete messages"
	}
	return item
}

// report adds the consumers that are in the way to the plan. With deleting, it plans to delete those that it may.
func (s *Stores) report(deleting bool) {
	var items []apply.Item
	for _, c := range s.consumers {
		item := apply.Item{Mark: apply.Look, Kind: apply.KindConsumer, Name: c.id(), Effect: apply.Unmet, Text: "this consumer " + c.excess}
		switch {
		case c.excess != "" && c.deletable && deleting:
			item = c.deletion(c.excess)
		case c.excess != "" && c.deletable:
			item.Text += "; --delete-consumers deletes it"
		case c.excess != "" && len(s.shape.Names(c.Existing)) == 0:
			item.Text += "; it may be another program's, so name it in a consume line or ask its owner to delete it"
		case c.excess != "":
		case c.info.Redelivers():
			item.Text += "can deliver messages of its old filter again until they are acknowledged"
		case c.deletable && c.Config.Metadata()[shape.PolicyMark] != nil && len(s.shape.Names(c.Existing)) == 0:
			item.Effect, item.Text, item.Messages = apply.Note, "no longer in the policy: not deleted", new(c.info.Waiting())
		default:
			continue
		}
		items = append(items, item)
	}
	s.Plan.Add(items...)
}

// checkWorkQueues refuses a step that would give two consumers of a work queue the same subject, which the server would refuse in the
// middle of the run. If the other consumer is left over, and the request allows it, a step that deletes it goes first.
func (s *Stores) checkWorkQueues() {
	var steps []provision.Action
	queues := map[string][]*consumer{} // the consumers of each work queue, as the steps so far leave them
	for _, a := range s.steps.Actions {
		if a.Store != nil && a.Store.Next()["retention"] == "workqueue" {
			queues[a.Name] = slices.DeleteFunc(append([]*consumer{}, s.consumers...), func(c *consumer) bool { return c.stream != a.Name })
		}
		if stream, name, _ := strings.Cut(a.Name, "/"); a.Durable != nil && a.Action != provision.None && queues[stream] != nil {
			left := []*consumer{{stream: stream, name: name, info: provision.ConsumerInfo{Config: a.Durable.Declared}}}
			for _, c := range queues[stream] {
				leftOver := c.deletable && (c.excess != "" || len(s.shape.Names(c.Existing)) == 0)
				switch {
				case c.name == name:
				case !shape.Overlap(c.info.Config.Filters(), a.Durable.Declared.Filters()):
					left = append(left, c)
				case leftOver && s.req.DeleteConsumers:
					steps, c.excess, c.deletable = append(steps, s.session.DeleteConsumer(c.Account, stream, c.name)), "", false
					s.Plan.Add(c.deletion("has the subjects of " + name))
				default:
					a.Action, a.Reason = provision.Refuse, "a work queue gives each subject to one consumer, and its filter overlaps that of "+c.name
					if left = append(left, c); leftOver {
						a.Reason += "; --delete-consumers deletes that one"
					}
				}
			}
			queues[stream] = left
		}
		steps = append(steps, a)
	}
	s.steps.Actions = steps
}

// deleteExcess deletes the consumers in the way that it may. One that takes messages with it must have been in the plan.
func (s *Stores) deleteExcess() error {
	announced := s.Plan.With(apply.Deletes)
	for _, c := range s.consumers {
		if c.excess == "" || !c.deletable || c.loses() > 0 && !slices.Contains(announced, c.id()) {
			continue
		}
		step := provision.Plan{Actions: []provision.Action{s.session.DeleteConsumer(c.Account, c.stream, c.name)}}
		if err := step.Apply(s.req.Context, nil); err != nil {
			return err
		}
		if item := c.deletion(c.excess); item.Effect == apply.Change && !slices.Contains(s.Plan.Items, item) {
			s.Plan.Add(item)
			fmt.Fprintf(s.req.Notes, "cotalctl: note: also deleted the consumer %q, which was made after the plan\n", c.id())
		}
		c.excess, c.deletable, c.madeUnder = "", false, nil
	}
	return nil
}

// remember keeps of the history only what the consumers in the way still need, so that a later run finds them again.
func (s *Stores) remember() error {
	h := &history{Schema: historySchema}
	for _, v := range s.history.Versions {
		kept := &version{Text: v.Text}
		for _, c := range s.consumers {
			if slices.Contains(c.madeUnder, v) {
				kept.Suspects = append(kept.Suspects, c.key())
			}
		}
		if kept.Suspects != nil {
			h.Versions = append(h.Versions, kept)
		}
	}
	for _, a := range s.steps.Actions {
		if a.Durable != nil && a.Durable.Ownership == provision.Unmarked {
			h.Foreign = append(h.Foreign, a.Name)
		}
	}
	return s.state.writeHistory(s.req, h)
}
