package assess_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/matrix"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// versions splits a text in which «old|next» marks each edit.
func versions(text string) (old, next string) {
	for text != "" {
		same, rest, _ := strings.Cut(text, "«")
		edit, rest, _ := strings.Cut(rest, "»")
		was, is, _ := strings.Cut(edit, "|")
		old += same + was
		next += same + is
		text = rest
	}
	return old, next
}

// changeOf returns the change of a policy with marked edits. Nothing has been seen on the servers.
func changeOf(t *testing.T, text string) assess.Change {
	t.Helper()
	parse := func(text string) *contract.Contract {
		c, err := matrix.ParsePolicy("policy.yaml", []byte("policy: shop\n"+text))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	old, next := versions(text)
	return must.Get(assess.BetweenPolicies(parse(old), parse(next)))
}

// Settings for withStream.
const (
	limits   = "retention: limits"
	interest = "retention: interest"
	queue    = "retention: workqueue"
)

// withStream returns a policy with a stream S, its writer, and further profiles.
func withStream(settings, profiles string) string {
	return "streams: {S: {subjects: s.>, " + settings + "}}\nprofiles: {feed: {publish: s.>}, " + profiles + "}\n"
}

type counts = map[subject.Pattern]uint64

// durable is a consumer on the server. Its filters have spaces between them.
type durable struct {
	name, filters          string
	done, unacked, pending uint64
}

func (d durable) consumer() assess.Consumer {
	filters := slice.Map(strings.Fields(d.filters), func(filter string) any { return filter })
	info := &jsplan.ConsumerInfo{Name: d.name, Pending: d.pending, Unacked: d.unacked}
	info.Config = resources.Config{"name": d.name, "durable_name": d.name, "filter_subjects": filters}
	info.AckFloor.Seq = d.done
	info.Delivered.Seq = d.done + d.unacked
	info.Delivered.Count = d.done + d.unacked
	info.Config["metadata"] = map[string]any{"_nats.ver": "2.15.3"}
	return assess.Consumer{ConsumerInfo: info, Ours: true}
}

// observed is a complete snapshot, in which the streams are as the old version declares them. The first has messages and durables.
// Each message has 100 bytes, and is from two to four hours old.
func observed(stored counts, durables ...durable) func(*assess.Change) {
	return func(c *assess.Change) {
		c.Stores = nil
		for _, st := range c.Old.Shape.Streams {
			store := &jsplan.Store{Ownership: jsplan.Dropped, Actual: st.Config, Now: now}
			if next := c.Next.Shape.Declares(st.Name); next != nil {
				store.Ownership = jsplan.Owned
				store.Declared = next.Config
				store.Changes = resources.Diff(st.Config, next.Config)
			}
			at := c.Old.Places()[st.ID]
			c.Stores = append(c.Stores, &assess.Store{Place: at, Store: store, Label: st.Name, ConsumersKnown: true})
			c.Listed = append(c.Listed, at.Account)
		}
		first := c.Stores[0]
		fill(first.Store, stored)
		first.Consumers = slice.Map(durables, durable.consumer)
		first.Steps = stepsOf(first, c.Next)
		c.Answers = map[assess.Question]assess.Answer{{Place: first.Place, About: assess.Counts}: {Counts: stored}}
	}
}

func fill(s *jsplan.Store, stored counts) {
	s.First = 1
	s.Subjects = uint64(len(stored))
	s.Oldest = now.Add(-4 * time.Hour)
	s.Newest = now.Add(-2 * time.Hour)
	s.Messages = 0
	for _, n := range stored {
		s.Messages += n
	}
	s.Last = s.Messages
	s.Bytes = 100 * s.Messages
}

// stepsOf creates or updates each durable that is provisioned with the store.
func stepsOf(store *assess.Store, next *assess.Version) map[string]*jsplan.Durable {
	steps := map[string]*jsplan.Durable{}
	for _, declared := range slice.Filter(next.Shape.Durables, func(d resources.Consumer) bool { return d.Stream == store.Stream }) {
		step := &jsplan.Durable{Declared: declared.Config, Next: declared.Config}
		for _, existing := range slice.Filter(store.Consumers, func(c assess.Consumer) bool { return c.Name == declared.Name }) {
			step.Actual = existing.ConsumerInfo
			step.CompareFilters(store.Store)
		}
		steps[declared.Name] = step
	}
	return steps
}

// seen builds a snapshot, step by step.
type seen []func(*assess.Change)

func (s seen) of(c assess.Change) assess.Change {
	for _, step := range s {
		step(&c)
	}
	return c
}

var streamS = travel.Place{Account: "main", Stream: "S"}

func uncounted(c *assess.Change) { clear(c.Answers) }
func offline(c *assess.Change)   { c.Offline = true }
func unlisted(c *assess.Change)  { c.Stores[0].ConsumersKnown = false }
func adopted(c *assess.Change)   { c.Stores[0].Ownership = jsplan.Adopted }

func at(moment assess.Moment) func(*assess.Change) {
	return func(c *assess.Change) { c.Moment = moment }
}

func answered(q assess.Question, a assess.Answer) func(*assess.Change) {
	return func(c *assess.Change) { c.Answers[q] = a }
}

// lines are items in the form "EFFECT NAME: TEXT [reaches or stops PROFILES]".
type lines []string

func lineOf(i apply.Item) string {
	text := i.Text
	if i.Measured != "" {
		text = i.Measured
	}
	if i.Reaches != "" {
		text += " [reaches " + i.Reaches + "]"
	}
	if i.Stops != "" {
		text += " [stops " + i.Stops + "]"
	}
	return fmt.Sprintf("%s %s: %s", i.Effect, i.Name, text)
}

// check compares in any order, since a plan sorts its items.
func (want lines) check(t *testing.T, items []apply.Item) {
	t.Helper()
	equal(t, slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(slice.Map(items, lineOf))))
}

func equal[T any](t *testing.T, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

type policyCase struct {
	name, policy string
	seen         seen
	want         lines
}

// harms takes every advice for helpful.
func harms(c assess.Change) []apply.Item {
	h := c.Harms()
	untried := slice.Filter(h.Open, func(q assess.Question) bool { return q.About == assess.Helps })
	for _, q := range untried {
		c.Answers[q] = assess.Answer{Helps: true}
	}
	if untried != nil {
		return harms(c)
	}
	return h.Items
}

func flows(c assess.Change) []apply.Item { return must.Get(c.Flows()) }

func runCases(t *testing.T, items func(assess.Change) []apply.Item, cases []policyCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { c.want.check(t, items(c.seen.of(changeOf(t, c.policy)))) })
	}
}
