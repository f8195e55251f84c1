package group_test

import (
	"errors"
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var valid = cbqs.GroupConfig{GroupID: 1, Start: cbqs.At(1), VisibilityTimeoutMS: 10, MaxVisibilityMS: 20, MaxInFlight: 4,
	MaxInFlightPerHolder: 4, MaxAttempts: 2, RecordDeadlineMS: 100}

func TestConfigRules(t *testing.T) {
	type config = cbqs.GroupConfig
	ceilings := cbqs.GroupCeilings{MaxVisibilityMS: 20, MaxAttempts: 2, MaxInFlight: 4}
	field := func(err error) string {
		if refusal, ok := errors.AsType[*cbqs.Error](err); ok && refusal.Code == cbqs.GroupConfigInvalid {
			return string(refusal.Details)
		} else if err != nil {
			return err.Error()
		}
		return ""
	}
	for i, c := range []struct {
		edit           func(*config)
		create, update string // the field that is refused
	}{
		{func(*config) {}, "", ""},
		{func(c *config) { c.GroupID = 2 }, "group_id", "group_id"},
		{func(c *config) { c.LaneID = 1 }, "", "lane_id"},
		{func(c *config) { c.Start = cbqs.Start{} }, "", "start"},
		{func(c *config) { c.VisibilityTimeoutMS = 0 }, "visibility_timeout_ms", "visibility_timeout_ms"},
		{func(c *config) { c.VisibilityTimeoutMS = 21 }, "visibility_timeout_ms", "visibility_timeout_ms"},
		{func(c *config) { c.MaxVisibilityMS = 0 }, "max_visibility_ms", "max_visibility_ms"},
		{func(c *config) { c.MaxVisibilityMS = 21 }, "max_visibility_ms", "max_visibility_ms"},
		{func(c *config) { c.MaxInFlight = 0 }, "max_in_flight", "max_in_flight"},
		{func(c *config) { c.MaxInFlight = 5 }, "max_in_flight", "max_in_flight"},
		{func(c *config) { c.MaxInFlight = 3 }, "max_in_flight_per_holder", ""},
		{func(c *config) { c.MaxInFlightPerHolder = 0 }, "max_in_flight_per_holder", "max_in_flight_per_holder"},
		{func(c *config) { c.MaxInFlightPerHolder = 3 }, "", "max_in_flight_per_holder"},
		{func(c *config) { c.MaxAttempts = 0 }, "max_attempts", "max_attempts"},
		{func(c *config) { c.MaxAttempts = 3 }, "max_attempts", "max_attempts"},
		{func(c *config) { c.RecordDeadlineMS = 0 }, "record_deadline_ms", "record_deadline_ms"},
		{func(c *config) { c.RecordDeadlineMS = 101 }, "record_deadline_ms", "record_deadline_ms"},
	} {
		create, update := valid, valid
		create.GroupID = 0
		c.edit(&create)
		c.edit(&update)
		got := []string{field(group.CheckNew(create, ceilings, 100)), field(group.New(valid, 0).CheckUpdate(update, ceilings, 100))}
		if diff := cmp.Diff([]string{c.create, c.update}, got); diff != "" {
			t.Errorf("case %d (-want +got):\n%s", i, diff)
		}
	}
}

func TestHandles(t *testing.T) {
	lease := group.Lease{Group: 1<<48 - 1, Sequence: math.MaxUint64, Attempt: 100, Holder: cbqs.Key{1}}
	handle, handles := group.NewHandles(group.Secret{1, 63: 1}).Seal(lease), group.NewHandles(group.Secret{1, 63: 1})
	if got, err := handles.Open(handle, lease.Holder); got != lease || err != nil {
		t.Errorf("its holder got %+v and %v, want %+v", got, err, lease)
	}
	if got, err := handles.Open(handle, cbqs.Key{2}); got != (group.Lease{Group: lease.Group}) || !errors.Is(err, cbqs.LeaseNotYours) {
		t.Errorf("another holder got %+v and %v, want the group and LeaseNotYours", got, err)
	}
	if _, err := group.NewHandles(group.Secret{1, 63: 2}).Open(handle, lease.Holder); !errors.Is(err, cbqs.LeaseStale) {
		t.Errorf("another stream got %v, want LeaseStale", err)
	}
	for bit := range 8 * len(handle) {
		changed := handle
		changed[bit/8] ^= 1 << (bit % 8)
		if got, err := handles.Open(changed, lease.Holder); got != (group.Lease{}) || !errors.Is(err, cbqs.LeaseStale) {
			t.Errorf("with bit %d changed got %+v and %v, want LeaseStale", bit, got, err)
		}
	}
}

func TestExtendDoesNotOverflow(t *testing.T) {
	g, at := group.New(valid, 0), group.Moment{NowMS: 50, Floor: 1}
	lease := g.Lease(at, group.Record{Sequence: 1}, cbqs.Key{})
	if err := g.Extend(at, lease, math.MaxUint64); !errors.Is(err, cbqs.DelayTooLarge) {
		t.Errorf("got %v, want DelayTooLarge", err)
	}
	if err := g.Extend(at, lease, valid.MaxVisibilityMS); err != nil {
		t.Error(err)
	}
	if due, _ := g.Due(); due != 70 {
		t.Errorf("the lease is due at %d, want 70", due)
	}
}

func TestLargeStateHasPartsWithinItsBounds(t *testing.T) {
	const cycles, big = 2000, 1 << 63
	g, at := group.New(valid, big), group.Moment{NowMS: big, Floor: 1}
	for i := range uint64(cycles) {
		g.Lease(at, group.Record{Sequence: big + i, Stored: big, CommittedAtMS: big}, cbqs.Key{})
	}
	replayed, parts, size := new(group.Group), g.State(), 0
	for _, part := range parts {
		if size += len(part); replayed.Apply(part) != nil {
			t.Fatal("a part does not apply")
		}
	}
	if limit := group.MaxGroupBytes + cycles*group.MaxCycleBytes; len(parts) < 2 || size > limit || replayed.Counts().Leased != cycles {
		t.Errorf("got %d parts of %d bytes and %+v, want several of at most %d and %d leases", len(parts), size, replayed.Counts(), limit, cycles)
	}
}

func TestApplyRefuses(t *testing.T) {
	g := group.New(valid, 0)
	created := g.Changes()
	g.Lease(group.Moment{NowMS: 1, Floor: 1}, group.Record{Sequence: 1}, cbqs.Key{})
	leased := g.Changes()
	for name, changes := range map[string][]byte{
		"a lease before the group": leased,
		"a lease one byte short":   append(created[:len(created):len(created)], leased[:len(leased)-1]...),
		"an unknown tag":           append(created[:len(created):len(created)], 99),
		"the end of no cycle":      append(created[:len(created):len(created)], 4, 1),
	} {
		if err := new(group.Group).Apply(changes); !errors.Is(err, group.ErrChanges) {
			t.Errorf("%s: got %v, want ErrChanges", name, err)
		}
	}
	if err := new(group.Group).Apply(append(created, leased...)); err != nil {
		t.Error(err)
	}
}

func FuzzApply(f *testing.F) {
	g := group.New(valid, 0)
	at := group.Moment{NowMS: 1, Floor: 1}
	g.Nack(at, g.Lease(at, group.Record{Sequence: 1}, cbqs.Key{}))
	f.Add(g.Changes())
	f.Fuzz(func(t *testing.T, changes []byte) {
		if g := new(group.Group); g.Apply(changes) == nil {
			g.Sweep(group.Moment{NowMS: math.MaxUint64, Floor: math.MaxUint64})
			if g.Counts() != (group.Counts{}) {
				t.Errorf("got %+v at the end of time, want no cycles", g.Counts())
			}
		}
	})
}
