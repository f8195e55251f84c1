package group_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// model is a naive implementation of §9.2 and its extensions: it keeps one cycle per record and scans all of them for each decision.
type model struct {
	config   cbqs.GroupConfig
	cycles   []*modelCycle
	missed   uint64 // sequences that retention has removed before the group saw them
	frontier uint64
}

type modelCycle struct {
	group.Record
	terminal                bool
	lease                   *group.Lease
	leases, attempts        uint16
	lent                    bool // the lease has cost no attempt yet
	acked, missed           bool
	forgotten, revived      bool
	issued, visible, expiry uint64
	restsUntil              uint64
}

func (m *model) late(at group.Moment, c *modelCycle) bool {
	return c.Sequence < at.Floor || !c.revived && at.NowMS >= c.CommittedAtMS+m.config.RecordDeadlineMS
}

func (m *model) sweep(at group.Moment) (counts group.Counts) {
	for _, c := range m.cycles {
		if c.lease != nil && at.NowMS >= c.expiry {
			c.lease = nil
		}
		if at.NowMS >= c.restsUntil {
			c.restsUntil = 0
		}
		begun := c.leases > 0 || c.revived
		if begun && m.late(at, c) || c.lease == nil && c.attempts >= m.config.MaxAttempts {
			c.terminal, c.lease = true, nil
		}
		if c.lease != nil {
			counts.Leased++
		}
		if begun && !c.terminal {
			counts.Tracked++
		}
	}
	return counts
}

func (m *model) lease(at group.Moment, holder cbqs.Key, lent bool) (*group.Lease, error) {
	if m.sweep(at).Leased >= int(m.config.MaxInFlight) {
		return nil, cbqs.Backpressure
	}
	others := func(c *modelCycle) bool { return c.lease == nil || c.lease.Holder != holder }
	if len(slices.DeleteFunc(slices.Clone(m.cycles), others)) >= int(min(m.config.MaxInFlightPerHolder, m.config.MaxInFlight)) {
		return nil, cbqs.HolderInFlightLimitExceeded
	}
	for _, c := range m.cycles {
		m.frontier = max(m.frontier, c.Sequence+1)
		if c.terminal = c.terminal || m.late(at, c); !c.terminal && c.lease == nil && c.restsUntil == 0 {
			c.lent = lent
			if !lent {
				c.attempts++
			}
			c.leases, c.issued, c.visible = c.leases+1, at.NowMS, at.NowMS+m.config.VisibilityTimeoutMS
			c.expiry, c.lease = c.visible, &group.Lease{Group: m.config.GroupID, Sequence: c.Sequence, Attempt: c.leases, Holder: holder}
			return c.lease, nil
		}
	}
	return nil, nil
}

func (c *modelCycle) charge() {
	if c.lent {
		c.attempts++
	}
	c.lent = false
}

func (m *model) cycle(sequence uint64) *modelCycle {
	return m.cycles[slices.IndexFunc(m.cycles, func(c *modelCycle) bool { return c.Sequence == sequence })]
}

func (m *model) act(at group.Moment, action string, l group.Lease, extendMS uint64) error {
	m.sweep(at)
	c := m.cycle(l.Sequence)
	switch {
	case c.Sequence < at.Floor:
		return cbqs.LeaseStale
	case c.terminal:
		return cbqs.DeliveryTerminal
	case c.lease == nil || *c.lease != l:
		return cbqs.LeaseStale
	case action == "extend" && at.NowMS+extendMS > c.issued+m.config.MaxVisibilityMS:
		return cbqs.DelayTooLarge
	case action == "extend":
		c.expiry = at.NowMS + extendMS
	case action == "hold":
		c.charge()
		c.issued, c.visible = at.NowMS, at.NowMS+m.config.VisibilityTimeoutMS
		c.expiry = c.visible
	case action == "nack":
		c.charge()
		c.lease, c.restsUntil = nil, c.visible
		c.terminal = c.attempts >= m.config.MaxAttempts
	default:
		c.lease, c.terminal = nil, true
		c.acked = action == "ack"
	}
	return nil
}

func (m *model) update(at group.Moment, config cbqs.GroupConfig) {
	m.sweep(at)
	for _, c := range m.cycles {
		c.terminal = c.terminal || config.RecordDeadlineMS > m.config.RecordDeadlineMS && m.late(at, c) ||
			c.lease == nil && c.attempts >= config.MaxAttempts
	}
	m.config = config
}

// step is one random event. N chooses a holder or a lease, or is an amount.
type step struct {
	Action string
	N      uint64
	Config cbqs.GroupConfig // used only by "update"
}

var configs = rapid.Custom(func(t *rapid.T) cbqs.GroupConfig {
	visibility := rapid.Uint64Range(1, 30).Draw(t, "visibility")
	return cbqs.GroupConfig{GroupID: 7, LaneID: 3, Start: cbqs.At(1), MaxInFlightPerHolder: 3,
		VisibilityTimeoutMS: visibility, MaxVisibilityMS: visibility + rapid.Uint64Range(0, 30).Draw(t, "more"),
		MaxInFlight:      rapid.SampledFrom([]uint32{5, 8, 2, 1}).Draw(t, "in flight"),
		MaxAttempts:      rapid.SampledFrom([]uint16{3, 2, 5, 1}).Draw(t, "attempts"),
		RecordDeadlineMS: rapid.SampledFrom([]uint64{300, 60, 5000, 15}).Draw(t, "deadline")}
})

var runs = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) step {
	s := step{N: rapid.Uint64Range(0, 40).Draw(t, "n"), Action: rapid.SampledFrom([]string{
		"lease", "append", "wait", "nack", "ack", "extend", "lease", "append", "update", "restart", "reject", "back", "compact", "floor",
		"lend", "hold", "redeliver", "lend", "forget", "miss",
	}).Draw(t, "action")}
	if s.Action == "update" {
		s.Config = configs.Draw(t, "config")
	}
	return s
}), 160, 260)

// comparison runs a group beside the model. Setting fault misuses the group on purpose, to show that the comparison detects it.
type comparison struct {
	fault                 string
	model                 model
	group                 *group.Group
	at                    group.Moment
	latestMS, unwrittenMS uint64
	head                  uint64
	issued                []group.Lease
	journal               [][]byte
	seen                  map[string]int
}

func run(steps []step, fault string, seen map[string]int) error {
	config := configs.Example(int(steps[0].N))
	tr := &comparison{fault: fault, model: model{config: config, frontier: 1}, group: group.New(config, 0),
		at: group.Moment{NowMS: 100_000, Floor: 1}, head: 1, seen: seen}
	tr.journal = [][]byte{tr.group.Changes()}
	for i, s := range steps {
		err := tr.do(s)
		if changes := tr.group.Changes(); changes != nil && fault != "forgets "+s.Action {
			tr.journal, tr.unwrittenMS = append(tr.journal, changes), 0
		}
		tr.unwrittenMS = max(tr.unwrittenMS, tr.at.NowMS)
		if err == nil && (s.N%4 != 0 || s.Action == "restart") { // comparing sweeps, so skip it at times to test that each decision sweeps by itself
			err = tr.compareCounts()
		}
		if err != nil {
			return fmt.Errorf("step %d, %s %d: %w", i, s.Action, s.N, err)
		}
	}
	return nil
}

func (tr *comparison) compareCounts() error {
	tr.group.Sweep(tr.at)
	if want, got := tr.model.sweep(tr.at), tr.group.Counts(); got != want {
		return fmt.Errorf("got the counts %+v, want %+v", got, want)
	}
	return tr.compareGivenUp()
}

func (tr *comparison) do(s step) error {
	tr.latestMS = max(tr.latestMS, tr.at.NowMS)
	switch s.Action {
	case "append":
		for range s.N%4 + 1 {
			r := group.Record{Sequence: tr.head, Stored: 10 * tr.head, CommittedAtMS: tr.latestMS}
			tr.model.cycles, tr.head = append(tr.model.cycles, &modelCycle{Record: r}), tr.head+1+s.N%2 // other lanes leave gaps
		}
	case "wait":
		tr.at.NowMS += s.N
	case "back":
		tr.at.NowMS -= s.N
	case "floor":
		tr.at.Floor = min(tr.at.Floor+s.N%8, tr.head)
	case "update":
		tr.model.update(tr.at, s.Config)
		tr.group.Update(tr.at, s.Config, tr.head)
	case "compact":
		tr.journal = tr.group.State()
	case "restart":
		return tr.restart()
	case "lease", "lend":
		return tr.lease(cbqs.Key{byte(s.N % 3)}, s.Action == "lend")
	case "redeliver":
		return tr.redeliver(cbqs.Run{First: s.N / 2, Last: s.N * 3})
	case "forget":
		tr.forget(int(s.N%3) + 1)
	case "miss":
		tr.miss()
	default:
		return tr.act(s)
	}
	return nil
}

// restart replays the journal. Expiries are not journalled, so it first advances to the latest time seen since the last write.
func (tr *comparison) restart() error {
	replayed := new(group.Group)
	for _, changes := range tr.journal {
		if err := replayed.Apply(changes); err != nil {
			return err
		}
	}
	tr.at.NowMS = max(tr.at.NowMS, tr.unwrittenMS)
	replayed.Sweep(tr.at)
	tr.group.Sweep(tr.at)
	want, got := tr.group.State(), replayed.State()
	if tr.group = replayed; !slices.EqualFunc(want, got, slices.Equal) {
		return fmt.Errorf("the replay differs (-want +got):\n%s", cmp.Diff(want, got))
	}
	return nil
}

func (tr *comparison) lease(holder cbqs.Key, lent bool) error {
	want, wantErr := tr.model.lease(tr.at, holder, lent)
	got, err := tr.leaseOfGroup(holder, lent)
	if want != nil && got != nil && tr.model.cycle(want.Sequence).revived {
		want.Attempt = got.Attempt // any number will do that leaves the earlier leases stale
	}
	if cbqs.CodeOf(err) != cbqs.CodeOf(wantErr) || (want == nil) != (got == nil) || want != nil && *want != *got {
		return fmt.Errorf("got %+v and %v, want %+v and %v", got, err, want, wantErr)
	}
	if tr.see("lease", err); got == nil {
		return nil
	}
	for _, earlier := range tr.issued {
		if earlier.Sequence == got.Sequence && (earlier.Attempt >= got.Attempt || tr.group.Check(tr.at, earlier) == nil) {
			return fmt.Errorf("record %d is leased twice", got.Sequence)
		}
	}
	if tr.issued = append(tr.issued, *got); got.Attempt > 1 {
		tr.see("retry", nil)
	}
	return nil
}

func (tr *comparison) leaseOfGroup(holder cbqs.Key, lent bool) (*group.Lease, error) {
	g := tr.group
	lease := g.Lease
	if lent && tr.fault != "charges a lent record" {
		lease = g.Lend
	}
	if err := g.Room(tr.at, holder); err != nil && tr.fault != "ignores the limits" {
		return nil, err
	}
	if r, ok := g.Retry(tr.at); ok && tr.fault != "never retries" {
		return new(lease(tr.at, r, holder)), nil
	}
	for _, c := range tr.model.cycles {
		if frontier, _ := g.Frontier(); c.Sequence >= frontier && !g.Skip(tr.at, c.Record) {
			return new(lease(tr.at, c.Record, holder)), nil
		}
	}
	return nil, nil
}

func (tr *comparison) act(s step) (err error) {
	if len(tr.issued) == 0 {
		return nil
	}
	g, l := tr.group, tr.issued[len(tr.issued)-1-int(s.N%6)%len(tr.issued)]
	want := tr.model.act(tr.at, s.Action, l, s.N)
	g.Sweep(tr.at)
	before := g.Counts().Leased
	switch s.Action {
	case "extend":
		err = g.Extend(tr.at, l, s.N)
	case "hold":
		err = g.Hold(tr.at, l)
	case "ack":
		err = g.Ack(tr.at, l)
	case "reject":
		err = g.Reject(tr.at, l)
	case "nack":
		if err = g.Check(tr.at, l); tr.fault != "keeps a nacked slot" {
			err = g.Nack(tr.at, l)
		}
	}
	if tr.see(s.Action, err); cbqs.CodeOf(err) != cbqs.CodeOf(want) {
		return fmt.Errorf("got %v for %+v, want %v", err, l, want)
	}
	if err == nil && s.Action != "extend" && s.Action != "hold" && g.Counts().Leased != before-1 {
		return fmt.Errorf("the slot of record %d is not free at once", l.Sequence)
	}
	return nil
}

func (tr *comparison) see(action string, err error) {
	if err != nil {
		action = cbqs.CodeOf(err).Error()
	}
	tr.seen[action]++
}

func TestModel(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for seed := range 300 {
		if err := run(runs.Example(seed), "", seen); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	// Nine actions and a retry, and the refusals Backpressure, HolderInFlightLimitExceeded, LeaseStale, DeliveryTerminal, DelayTooLarge.
	t.Log(seen)
	if len(seen) != 15 {
		t.Errorf("the runs had %d kinds of outcome, want 15", len(seen))
	}
}

func TestModelNoticesFaults(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{
		"keeps a nacked slot", "ignores the limits", "never retries", "forgets ack", "forgets extend", "forgets update",
		"charges a lent record", "forgets hold", "forgets redeliver", "forgets forget", "forgets miss",
	} {
		seed := 0
		for seed < 300 && run(runs.Example(seed), fault, map[string]int{}) == nil {
			seed++
		}
		if seed == 300 {
			t.Errorf("the model does not notice a group that %s", fault)
		}
	}
}

// FuzzModel searches beyond the seeds of TestModel.
func FuzzModel(f *testing.F) {
	f.Fuzz(rapid.MakeFuzz(func(t *rapid.T) {
		if err := run(runs.Draw(t, "steps"), "", map[string]int{}); err != nil {
			t.Fatal(err)
		}
	}))
}
