package target

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
)

// Assess adds to a plan what a change does. It asks the servers for the figures that the snapshot lacks and that matter.
func Assess(ctx context.Context, plan *apply.Plan, change assess.Change, session *provision.Session) error {
	harms := measure(ctx, change, session)
	flows, err := change.Flows()
	plan.Add(append(harms.Items, flows...)...)
	plan.GrantsNeedStores = harms.GrantsNeedStores
	return err
}

// measure assesses a change again with the answers to its questions, until it has none.
func measure(ctx context.Context, change assess.Change, session *provision.Session) assess.Harms {
	if change.Answers == nil {
		change.Answers = map[assess.Question]assess.Answer{}
	}
	adviser := &adviser{change: change, session: session}
	for {
		harms := change.Harms()
		if len(harms.Open) == 0 {
			return harms
		}
		first := slices.Min(slice.Map(harms.Open, func(q assess.Question) assess.Topic { return q.About }))
		if first == assess.LagsAfterRetry {
			done := retry.Announce(ctx, "sources to report what they have yet to copy", assess.RetryInterval)
			_ = retry.Sleep(ctx, assess.RetryInterval) // the next request fails too if the context has ended
			done()
		}
		var open []assess.Question
		for _, q := range harms.Open {
			if _, known := change.Answers[q]; !known && q.About == first {
				change.Answers[q] = answer(ctx, q, session)
				open = append(open, q)
			}
		}
		switch first {
		case assess.FirstAfter:
			search(ctx, open, session, change.Answers)
		case assess.Helps:
			for _, advice := range adviser.helpful(ctx, slice.Map(open, func(q assess.Question) assess.Advice { return q.Advice }), harms.Items) {
				change.Answers[assess.Question{About: assess.Helps, Advice: advice}] = assess.Answer{Helps: true}
			}
		}
	}
}

// answer leaves out the topics whose questions are answered together.
func answer(ctx context.Context, q assess.Question, session *provision.Session) (a assess.Answer) {
	switch q.About {
	case assess.Counts:
		a.Counts = session.Subjects(ctx, q.Account, q.Stream)
	case assess.Holds:
		a.None = session.HoldsNone(ctx, q.Account, q.Stream, strings.Fields(q.Subjects)) ||
			session.HoldsOnly(ctx, q.Account, q.Stream, strings.Fields(q.Subjects), strings.Fields(q.Except))
	case assess.RollsUp:
		a.First = session.Rollup(ctx, q.Account, q.Stream)
		a.None = a.First == provision.NoMessage
	case assess.MessageIDs:
		a.IDs, a.None = provision.MessageIDs(ctx, session, q.Account, q.Stream, q.Through)
	case assess.LargerOfLastTwo:
		a.Size = provision.LargerOfLastTwo(ctx, session, q.Account, q.Stream, q.Through)
	case assess.LagsAfterRetry:
		a.Lags = provision.Lags(ctx, session, q.Account, q.Stream)
	case assess.FirstSince:
		a.First = session.FirstSince(ctx, q.Account, q.Stream, q.Since)
	}
	return a
}

// search answers questions about [assess.FirstAfter], with one connection for each stream.
func search(ctx context.Context, questions []assess.Question, session *provision.Session, answers map[assess.Question]assess.Answer) {
	for at, open := range slice.Group(questions, func(q assess.Question) travel.Place { return q.Place }) {
		searches := slice.Map(open, func(q assess.Question) provision.Search {
			return provision.Search{After: q.After, Subjects: strings.Fields(q.Subjects)}
		})
		for i, first := range provision.FirstAfter(ctx, session, at.Account, at.Stream, searches) {
			answers[open[i]] = assess.Answer{First: first, None: first == provision.NoMessage}
		}
	}
}

// ObserveConsumers lists the consumers of a store, unless they are known. If that fails, they stay unknown.
func ObserveConsumers(ctx context.Context, store *assess.Store, session *provision.Session) {
	if store.ConsumersKnown {
		return
	}
	found, err := session.ObserveConsumers(ctx, store.Account, store.Stream)
	store.ConsumersKnown = err == nil
	found = slices.DeleteFunc(found, func(c jsplan.ConsumerInfo) bool { return c.IsOfCopy() })
	store.Consumers = slice.Map(found, func(c jsplan.ConsumerInfo) assess.Consumer { return assess.Consumer{ConsumerInfo: &c, Ours: true} })
}

// observed returns the change, with the stores and consumers as they were last read.
func (s *Stores) observed(ctx context.Context, moment assess.Moment) assess.Change {
	change := s.change
	change.Moment = moment
	change.Stores = StoresOf(s.steps, s.shape)
	s.made.Mark(change.Stores, s.steps)
	change.Offline = s.req.Offline
	if !s.req.Offline || s.Exist() { // a space directory can read its own stores
		change.Listed = slice.Filter(s.steps.Listed, func(account string) bool { return !slices.Contains(s.Unseen, account) })
	}
	existing := slice.Group(s.consumers, (*consumer).place)
	for _, store := range change.Stores {
		_, name := apply.StoreName(store.Stream)
		store.Deleted = store.Ownership == jsplan.Dropped && slices.Contains(s.req.Delete, name)
		store.ConsumersKnown = store.ConsumersKnown || s.listed[store.Place]
		for _, c := range existing[store.Place] {
			store.Consumers = append(store.Consumers, assess.Consumer{ConsumerInfo: &c.info, Ours: c.ours || c.older,
				Left: s.history.hasLeft(c.instance()), Deleted: slices.Contains(s.req.Delete, c.id())})
		}
		if store.Stream == assess.MQTTQueue && moment != assess.Done && change.NarrowsTopics(store.Account) {
			ObserveConsumers(ctx, store, s.session)
		}
	}
	return change
}

// AssessUnseen assesses the change without any store, unless Compare has succeeded. offline means that there is no server to ask.
func (s *Stores) AssessUnseen(offline bool) error {
	if s.compared || s.req.Interim {
		return nil
	}
	change := s.change
	change.Offline = offline
	return Assess(s.req.Context, s.Plan, change, nil)
}

// noteLatecomers reports the messages that lose their reader, although the plan has seen none.
func (s *Stores) noteLatecomers() {
	harms := measure(s.req.Context, s.observed(s.req.Context, assess.Done), s.session)
	for _, item := range apply.Since(s.Plan.Items, harms.Items) {
		item.Effect = apply.Note
		s.Plan.Add(item)
	}
}

// revertedAt returns when the change was made that this run takes back. It is zero if it takes none back, or the log does not tell.
func (s *Stores) revertedAt() (at time.Time) {
	if !s.state.Reverts(s.req.Policy) {
		return at
	}
	log, _ := changelog.Read(s.state.Path(""))
	for _, e := range slices.Backward(log.Entries) {
		switch e.Policy {
		case "":
		case changelog.Text(s.history.applied):
			at = e.At()
		default:
			return at
		}
	}
	return time.Time{}
}

// StoresOf returns the stores of a plan, with the steps that the servers can take. Their consumers are not known yet.
func StoresOf(plan *provision.Plan, shape *resources.Space) (all []*assess.Store) {
	byPlace := map[travel.Place]*assess.Store{}
	for _, a := range slices.Concat(plan.Others, plan.Actions) {
		stream, consumer, _ := strings.Cut(a.Name, "/")
		at := travel.Place{Account: a.Account, Stream: stream}
		switch {
		case a.Store != nil:
			s := &assess.Store{Place: at, Store: a.Store, Label: shape.Label(a.Account, stream), ConsumersKnown: a.Store.Consumers == 0}
			if a.Action == provision.Refuse {
				s = s.Untouched()
			}
			s.Steps = map[string]*jsplan.Durable{}
			byPlace[at] = s
			all = append(all, s)
		case a.Durable != nil && (a.Action == provision.Create || a.Action == provision.Update):
			byPlace[at].Steps[consumer] = a.Durable
		}
	}
	return all
}
