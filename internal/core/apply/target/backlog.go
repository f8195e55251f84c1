package target

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// backlog measures what a change does to the messages that wait in one stream.
type backlog struct {
	*Stores
	store         *provision.Store
	unchanged     bool // the run leaves the settings of the stream as they are
	account       string
	stream, label string
	existing      []*consumer
	before, after []apply.Consumer                     // the lines that name a consumer of the stream
	added         []apply.Consumer                     // those of after whose consumer before lacks
	rewound       []subject.Pattern                    // the filters of the consumers that go back to the oldest message
	reverted      func() time.Time                     // see [Stores.revertedAt]
	subjects      func() *subject.Table[held]          // nil if they are not known
	holdsAfter    func(uint64, []subject.Pattern) bool // see [provision.Session.MayHoldAfter]

	usedBefore, usedAfter map[string]bool      // the names of the consumers that listed users have
	madeBy                map[string]*consumer // a cache, by the name in a line
}

// linesOf returns the lines of a policy that name a consumer, by the account and the name of their stream. shape may be nil.
func (s *Stores) linesOf(policy *contract.Contract, shape *resources.Space) map[[2]string][]apply.Consumer {
	lines := map[[2]string][]apply.Consumer{}
	if shape == nil {
		return lines
	}
	named := slice.Filter(apply.Consumers(policy), func(c apply.Consumer) bool { return c.Name != "" })
	byStore := slice.Group(named, func(c apply.Consumer) string { return c.Resource })
	accounts := s.req.Policy.Topologies[0].Accounts
	for _, st := range shape.Streams {
		if st.Account == policy.Topologies[0].Accounts[0] && !slices.Contains(accounts, st.Account) { // it was renamed
			st.Account = accounts[0]
		}
		lines[[2]string{st.Account, st.Name}] = byStore[st.ID]
	}
	return lines
}

// measureBacklogs returns the items about messages that lose their reader or are delivered again.
func (s *Stores) measureBacklogs(ctx context.Context) (items []apply.Item) {
	refiltered := s.refiltered()
	if len(refiltered) == 0 && !s.edited() {
		return nil
	}
	before := s.appliedLines()
	after := s.linesOf(s.req.Policy, s.shape)
	usersBefore := usersOf(s.applied)
	usersAfter := usersOf(s.req.Policy)
	reverted := sync.OnceValue(s.revertedAt)
	existing := slice.Group(s.consumers, func(c *consumer) *provision.Store { return c.store })
	for _, a := range s.steps.Actions {
		if a.Store == nil || a.Store.Next() == nil {
			continue
		}
		at := [2]string{a.Account, a.Name}
		b := backlog{Stores: s, store: a.Store, label: s.shape.Label(a.Account, a.Name), existing: existing[a.Store], before: before[at], after: after[at]}
		b.reverted = reverted
		b.unchanged = a.Action == provision.Refuse && a.Store.Actual != nil
		b.account = a.Account
		b.stream = a.Name
		b.madeBy = map[string]*consumer{}
		b.added = without(b.after, b.before)
		b.subjects = sync.OnceValue(func() *subject.Table[held] { return tableOf(s.session.Subjects(ctx, a.Account, a.Name)) })
		b.holdsAfter = func(seq uint64, of []subject.Pattern) bool {
			return s.session.MayHoldAfter(ctx, a.Account, a.Name, seq, of)
		}
		b.usedBefore = used(b.before, usersBefore)
		b.usedAfter = used(b.after, usersAfter)
		for _, d := range refiltered[at] {
			items = append(items, b.widened(d)...)
		}
		for _, d := range refiltered[at] {
			items = append(items, b.ofNarrowing(d)...)
		}
		if s.edited() {
			items = slices.Concat(items, b.ofExisting(), b.ofMissing(), b.ofSessions(ctx))
			s.Plan.GrantsNeedStores = s.Plan.GrantsNeedStores || b.needsRetention(refiltered[at])
		}
	}
	return items
}

// refiltered returns the consumers whose filters the run has yet to change, by the account and the name of their stream.
func (s *Stores) refiltered() map[[2]string][]*provision.Durable {
	found := map[[2]string][]*provision.Durable{}
	for _, a := range s.steps.Actions {
		d := a.Durable
		changes := d != nil && (d.Narrows || d.Widens)
		if changes && !s.Plan.Applied {
			stream, _, _ := strings.Cut(a.Name, "/")
			at := [2]string{a.Account, stream}
			found[at] = append(found[at], d)
		}
	}
	return found
}

// usersOf returns the listed users by profile. c may be nil.
func usersOf(c *contract.Contract) map[string][]contract.User {
	return slice.Group(cmp.Or(c, &contract.Contract{}).Users, func(u contract.User) string { return u.Profile })
}

func used(lines []apply.Consumer, users map[string][]contract.User) map[string]bool {
	names := map[string]bool{}
	for _, line := range lines {
		for _, u := range users[line.Profile] {
			names[line.NameFor(u.Values)] = true
		}
	}
	return names
}

func without(lines, others []apply.Consumer) []apply.Consumer {
	named := slice.Group(others, func(c apply.Consumer) string { return c.Name })
	return slice.Filter(lines, func(c apply.Consumer) bool { return named[c.Name] == nil })
}

func reachOf(lines []apply.Consumer) []subject.Pattern {
	return slices.Concat(slice.Map(lines, apply.Consumer.Reach)...)
}

// retention returns that of the stream after the run. A run that revokes a user applies the grants even beside a refused stream.
func (b backlog) retention() any {
	if b.unchanged {
		return b.store.Actual["retention"]
	}
	return b.store.Next()["retention"]
}

// needsRetention reports whether the new grants would do more harm if the run skipped the change of the stream's retention.
func (b backlog) needsRetention(refiltered []*provision.Durable) bool {
	if b.store.Actual == nil || b.retention() == b.store.Actual["retention"] {
		return false
	}
	harms := func(b backlog) int {
		items := b.ofExisting()
		for _, d := range refiltered {
			items = append(items, b.ofNarrowing(d)...)
		}
		return len(slice.Filter(items, func(i apply.Item) bool { return i.OfGrants && i.Effect == apply.Deletes }))
	}
	skipped := b
	skipped.unchanged = true
	return harms(skipped) > harms(b)
}

// made returns the consumer of a line, or nil if nobody has created it yet.
func (b backlog) made(line apply.Consumer) *consumer {
	made, known := b.madeBy[line.Name]
	if !known {
		made = slice.Find(b.existing, func(c *consumer) bool { return line.Names(c.name) })
		b.madeBy[line.Name] = made
	}
	return made
}

// item returns the item for some messages of a consumer, or none if there are none. format gets them, with and without their number.
func (b backlog) item(consumer string, effect apply.Effect, n provision.Amount, noun, format string) []apply.Item {
	if n.N == 0 {
		return nil
	}
	measured := strings.Replace(fmt.Sprintf(format, n.Of(noun)), "message lose their", "message loses its", 1)
	return []apply.Item{{Mark: apply.Look, Kind: apply.KindConsumer, Name: b.label + "/" + consumer, Effect: effect, Messages: &n.N,
		Text: fmt.Sprintf(format, noun+"s"), Measured: measured}}
}

func ofGrants(items ...apply.Item) []apply.Item {
	for i := range items {
		items[i].OfGrants = true
	}
	return items
}

const (
	waitingMessage = "waiting message"
	storedMessage  = "stored message"
	unackedMessage = "unacknowledged message"
	loseReader     = "%s lose their reader"
	leavesToHeir   = "leaves %s to a new consumer"
)

// ofNarrowing is about a consumer from which apply takes subjects.
func (b backlog) ofNarrowing(d *provision.Durable) []apply.Item {
	if !d.Narrows {
		return nil
	}
	items := b.narrowed(d.Actual, d.Declared.Filters(), apply.Deletes)
	if d.Returns && b.retention() == "interest" { // if apply skipped the step, the client could take it with its new grant
		items = ofGrants(items...)
	}
	return append(items, b.handedOver(d.Actual, d.Declared.Filters())...)
}

// narrowed is about a consumer that gets other filters. A new consumer for just the other subjects takes their messages over.
func (b backlog) narrowed(c *provision.ConsumerInfo, filters []subject.Pattern, effect apply.Effect) []apply.Item {
	lost := b.unread(c, filters)
	if lost.N == 0 || c.Pending == 0 && b.retention() == "limits" { // unacknowledged messages come again under any filter
		return nil
	}
	if lost.Bound && !b.holdsAfter(c.AckFloor.Seq, b.families(c.Config.Filters(), filters)) { // only messages of the other subjects wait
		return nil
	}
	interest := b.retention() == "interest"
	if b.restores(c, interest) {
		effect = apply.Note
	}
	if b.history.hasLeft(instance{b.account, b.stream + "/" + c.Name, c.Created}) {
		if !interest {
			return b.item(c.Name, apply.Note, lost, storedMessage, "the new filter passes over %s from the time without a reader")
		}
		lost.Bound = true // another consumer may want some
		return b.item(c.Name, effect, lost, "message", "the new filter deletes %s from the time without a reader")
	}
	heirs := slice.Filter(b.added, func(line apply.Consumer) bool {
		inTime := line.Standing || !interest
		if made := b.made(line); made != nil {
			inTime = made.info.Pending >= b.stored(line.Reach(), nil).N
		}
		return b.blind == nil && inTime && !subject.AnyOverlap(line.Reach(), filters)
	})
	rest := b.unread(c, slices.Concat(reachOf(heirs), b.rewound, filters))
	rest.Bound = rest.Bound || c.Unacked > 0
	switch {
	case rest.N == 0 && len(heirs) == 0: // see handedOver
		return nil
	case rest.N == 0:
		items := b.item(c.Name, apply.Note, lost, waitingMessage, leavesToHeir)
		if b.retention() == "workqueue" {
			items = append(items, b.twice(c, lost)...)
		}
		return items
	case interest:
		return b.item(c.Name, effect, rest, waitingMessage, "the narrower filter deletes %s, unless another consumer wants them")
	default:
		return b.item(c.Name, effect, rest, waitingMessage, "with the narrower filter, "+loseReader)
	}
}

func (b backlog) ofExisting() (items []apply.Item) {
	for _, c := range b.existing {
		names := func(line apply.Consumer) bool { return line.Names(c.name) }
		was, is := slice.Filter(b.before, names), slice.Filter(b.after, names)
		switch {
		case len(was)+len(is) == 0, len(is) == 0 && b.keepsReader(c):
		case len(is) == 0:
			items = append(items, ofGrants(b.abandoned(c, was)...)...)
			items = append(items, ofGrants(b.handedOver(&c.info, nil)...)...)
		case b.usedBefore[c.name] && !b.usedAfter[c.name] && b.req.Policy.Users != nil:
			items = append(items, b.item(c.name, apply.Note, b.unread(&c.info, nil), waitingMessage, loseReader+" until it has a user again")...)
		}
		clientDecides := len(is) > 0 && !is[0].Standing && !c.planned
		if clientDecides && !b.Plan.Applied {
			items = append(items, ofGrants(b.ofClient(&c.info, reachOf(was), reachOf(is))...)...)
		}
	}
	return items
}

// ofClient is about a consumer whose client will change the filter, if at all.
func (b backlog) ofClient(c *provision.ConsumerInfo, was, is []subject.Pattern) []apply.Item {
	if slices.Equal(was, is) {
		return nil
	}
	effect := apply.Note
	if b.retention() == "interest" {
		effect = apply.Deletes
	}
	earlier := append(was, c.Config.Filters()...)
	items := append(b.narrowed(c, is, effect), b.passedOver(c, is, earlier)...)
	if b.retention() == "workqueue" && resources.Uncovered(is, earlier) != "" {
		items = append(items, apply.Item{Mark: apply.Look, Kind: apply.KindConsumer, Name: b.label + "/" + c.Name, Effect: apply.Note,
			Text: "it can lose messages of its new subjects until its client sets the filter; with create: false, apply does that now"})
	}
	return items
}

// abandoned is about a consumer that loses its last lines.
func (b backlog) abandoned(c *consumer, lines []apply.Consumer) []apply.Item {
	effect := apply.Deletes
	if !c.ours && !b.usedBefore[c.name] { // the line may only have protected another program's durable
		effect = apply.Note
	}
	if b.restores(&c.info, false) {
		effect = apply.Note
	}
	heirs := slice.Filter(b.added, func(heir apply.Consumer) bool {
		replaces := func(line apply.Consumer) bool {
			renamed := b.req.Policy.Profiles[line.Profile] == nil && b.applied.Profiles[heir.Profile] == nil
			return renamed || line.Profile == heir.Profile
		}
		return subject.AnyOverlap(heir.Reach(), c.Config.Filters()) && (b.retention() == "workqueue" || slices.ContainsFunc(lines, replaces))
	})
	items := b.item(c.name, effect, b.unread(&c.info, append(reachOf(heirs), b.rewound...)), waitingMessage, loseReader)
	if len(heirs) > 0 && b.retention() == "workqueue" {
		return append(items, b.twice(&c.info, b.stored(reachOf(heirs), nil))...)
	}
	if len(heirs) == 0 || c.info.Delivered.Count == 0 {
		return items
	}
	heir, again := heirs[0], b.stored(c.Config.Filters(), nil)
	if made := b.made(heir); made != nil && made.info.AckFloor.Seq >= c.info.AckFloor.Seq {
		return items
	}
	again.N -= min(again.N, c.info.Pending+c.info.Unacked)
	mayHaveSkipped := c.Config.Filters()[0] != ">" || again.N+c.info.Unacked != c.info.Delivered.Count // under an earlier filter
	again.Bound = again.Bound || mayHaveSkipped || b.made(heir) != nil || resources.Uncovered(c.Config.Filters(), heir.Reach()) != ""
	return append(items, b.item(c.name, effect, again, "processed message", heir.Name+" takes its place and gets %s again; "+b.toKeep(lines[0], heir))...)
}

// toKeep says how a new line can go on with the consumer of an old one.
func (b backlog) toKeep(old, heir apply.Consumer) string {
	word, _, _ := strings.Cut(old.Name, "__")
	first := apply.FirstName(b.applied, old.Profile)
	if word == first && word != heir.Profile {
		return "to keep the position, give profile " + heir.Profile + " was: " + word + ", or its line consumer: " + old.Name
	}
	return "to keep the position, write consumer: " + old.Name
}

// moves reports whether the profile of a removed line gets another one.
func (b backlog) moves(line apply.Consumer) bool {
	return slices.ContainsFunc(b.diff[line.Profile], func(i apply.Item) bool { return i.Mark == apply.Add && i.Key == "consume" })
}

// ofMissing is about the lines whose consumer does not exist.
func (b backlog) ofMissing() (items []apply.Item) {
	if b.blind != nil || b.Plan.Applied {
		return nil
	}
	for _, line := range without(b.before, b.after) {
		if b.made(line) != nil || b.shape.KeepsReading(line.Profile, b.stream) {
			continue
		}
		effect, readers := apply.Note, reachOf(b.added)
		queue := b.retention() == "workqueue"
		if queue {
			readers = reachOf(b.after)
		}
		if (queue || b.moves(line)) && !b.asBefore() { // otherwise nobody may have needed the line
			effect = apply.Deletes
		}
		lost := b.stored(line.Reach(), readers)
		items = append(items, ofGrants(b.item(line.Name, effect, lost, waitingMessage, "does not exist yet: "+loseReader)...)...)
		if lost.N == 0 && !queue {
			all := b.stored(line.Reach(), nil)
			items = append(items, ofGrants(b.item(line.Name, apply.Note, all, waitingMessage, "does not exist yet: "+leavesToHeir)...)...)
		}
	}
	items = append(items, b.ofMissingNarrowed()...)
	for _, line := range b.added {
		if b.made(line) != nil || line.Standing && b.store.Ownership == provision.Unmarked {
			continue
		}
		comesLate := b.retention() == "interest" && !line.Standing
		stored := b.stored(line.Reach(), nil)
		stored.Bound = stored.Bound || comesLate
		items = append(items, b.item(line.Name, apply.Note, stored, storedMessage, "is new, and begins with %s")...)
		if comesLate {
			items = append(items, apply.Item{Mark: apply.Look, Kind: apply.KindConsumer, Name: b.label + "/" + line.Name, Effect: apply.Note,
				Text: "the stream keeps no message for it until its client creates it; with create: false, apply does that now"})
		}
	}
	return items
}

// ofMissingNarrowed is about the lines that stay, and lose subjects before anybody has created their consumer.
func (b backlog) ofMissingNarrowed() (items []apply.Item) {
	name := func(line apply.Consumer) string { return line.Name }
	before := slice.Group(b.before, name)
	after := slice.Group(b.after, name)
	for _, consumer := range sorted.Keys(after) {
		if b.made(after[consumer][0]) != nil {
			continue
		}
		lost := b.stored(reachOf(before[consumer]), reachOf(after[consumer]))
		lost.Bound = true // another consumer may take some over
		items = append(items, b.item(consumer, apply.Note, lost, waitingMessage, "does not exist yet: with the narrower filter, "+loseReader)...)
	}
	return ofGrants(items...)
}
