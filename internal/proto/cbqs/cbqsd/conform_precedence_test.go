//go:build integration

package cbqsd_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// specRanks is the denial precedence of §14. It is written out again so that the test does not depend on the broker's table.
var specRanks = map[cbqs.Code]int{
	cbqs.UnknownMethod: 1, cbqs.MalformedFrame: 2, cbqs.SessionNotOpen: 3, cbqs.VerbDenied: 4, cbqs.LaneScopeDenied: 5, cbqs.GroupScopeDenied: 5,
	cbqs.LeaseNotYours: 6, cbqs.LeaseStale: 7, cbqs.DeliveryTerminal: 8, cbqs.AccountSuspended: 9,
	cbqs.LaneNotFound: 10, cbqs.GroupNotFound: 10, cbqs.CheckpointNotFound: 10,
}

// specFaults are the checks that a request should fail, each named by its code.
type specFaults []cbqs.Code

func (f specFaults) has(codes ...cbqs.Code) bool {
	return slices.ContainsFunc(codes, func(c cbqs.Code) bool { return slices.Contains(f, c) })
}

// allowed returns the codes that no other fault outranks.
func (f specFaults) allowed() []cbqs.Code {
	return slices.DeleteFunc(slices.Clone(f), func(c cbqs.Code) bool {
		return slices.ContainsFunc(f, func(o cbqs.Code) bool { return specRanks[o] != 0 && specRanks[o] < specRanks[c] })
	})
}

// possible reports whether one request can have the faults. A lane has one state, and a missing group has no config to differ from.
func (f specFaults) possible(method string) bool {
	return !(f.has(cbqs.LaneNotFound) && f.has(cbqs.LaneClosed, cbqs.LaneNotClosable)) &&
		!(method == "UpdateGroup" && f.has(cbqs.GroupNotFound) && f.has(cbqs.AccountSuspended))
}

func specPick[T any](f specFaults, code cbqs.Code, bad, good T) T {
	if f.has(code) {
		return bad
	}
	return good
}

// specScene is a stream in which each check can fail alone. Lane 1 is open and has the group, lane 2 is closed, and record 1 is evicted.
type specScene struct {
	*specStream
	config   cbqs.GroupConfig
	leases   map[[2]bool]cbqs.ID      // keyed by {stale, terminal}
	sessions map[[4]bool]*specSession // keyed by {no verb, another lane, another group, another holder}
	foreign  cbqs.ID                  // a subscription that belongs to none of these sessions
}

func newSpecScene(st *specStream) *specScene {
	s := &specScene{specStream: st, sessions: map[[4]bool]*specSession{}}
	st.lane()
	st.ok(&cbqs.CloseLane{LaneID: st.lane()})
	first := st.subscribe(specJoin(st.group()))
	reclaimed := st.lease(first, st.put(0, "1"))
	st.ok(&cbqs.Ack{Lease: reclaimed})
	st.keep(1)
	st.set(func(v *cbqs.StreamSettings) { v.RetainedBytesLimit, v.MaxMessageBytes = 1<<20, 8 })
	s.config = st.group(func(c *cbqs.GroupConfig) { c.LaneID, c.Start = 1, cbqs.At(2) })
	s.foreign = st.subscribe(specJoin(s.config))
	superseded := st.lease(s.foreign, st.put(1, "2"))
	st.broker.Advance(specVisibility)
	st.put(1, "3", "4")
	current, acked := st.lease(s.foreign, 2), st.lease(s.foreign, 3)
	st.ok(&cbqs.Ack{Lease: acked})
	s.leases = map[[2]bool]cbqs.ID{{}: current, {true, false}: superseded, {false, true}: acked, {true, true}: reclaimed}
	for n := range 16 {
		k := [4]bool{n&1 != 0, n&2 != 0, n&4 != 0, n&8 != 0}
		var edits []func(*cbqs.Grant)
		for i, edit := range []func(*cbqs.Grant){withVerbs(0), withLanes(7), withGroup(7)} {
			if k[i] {
				edits = append(edits, edit)
			}
		}
		if k[3] {
			s.sessions[k] = st.stranger(edits...)
		} else {
			s.sessions[k] = st.again(edits...)
		}
	}
	return s
}

type specMethod struct {
	name   string
	faults specFaults // in addition to the frame and session faults of every method
	body   func(specFaults) cbqs.RequestBody
}

func (s *specScene) methods() []specMethod {
	const verb, lanes, groups, suspended = cbqs.VerbDenied, cbqs.LaneScopeDenied, cbqs.GroupScopeDenied, cbqs.AccountSuspended
	type F = specFaults
	type R = cbqs.RequestBody
	lane := func(f F) uint64 {
		return specPick(f, cbqs.LaneNotFound, 99, specPick(f, cbqs.LaneClosed, 2, specPick[uint64](f, cbqs.LaneNotClosable, 0, 1)))
	}
	group := func(f F) uint64 { return specPick(f, cbqs.GroupNotFound, 99, s.config.GroupID) }
	start := func(f F) cbqs.Start { return cbqs.At(specPick[uint64](f, cbqs.CursorTooOld, 1, 2)) }
	lease := func(f F) cbqs.ID { return s.leases[[2]bool{f.has(cbqs.LeaseStale), f.has(cbqs.DeliveryTerminal)}] }
	config := func(f F) cbqs.GroupConfig {
		c := s.config
		c.GroupID, c.LaneID, c.Start, c.MaxAttempts = group(f), lane(f), start(f), specPick(f, cbqs.GroupConfigInvalid, 0, c.MaxAttempts)
		c.RecordDeadlineMS++
		return c
	}
	settings, own := s.settings(), cbqstest.NewID()
	onLease := F{verb, lanes, groups, cbqs.LeaseNotYours, cbqs.LeaseStale, cbqs.DeliveryTerminal}
	subscription := func(f F) cbqs.ID { return specPick(f, cbqs.SubscriptionNotYours, s.foreign, own) }
	s.sessions[[4]bool{}].ok(&cbqs.OpenSubscription{SubscriptionID: own, Cursor: replayFrom(2).Cursor})
	return []specMethod{
		{"Append", F{verb, lanes, suspended, cbqs.LaneNotFound, cbqs.LaneClosed, cbqs.MessageTooLarge}, func(f F) R {
			return &cbqs.Append{LaneID: lane(f), Payload: make([]byte, specPick(f, cbqs.MessageTooLarge, 9, 8))}
		}},
		{"CreateLane", F{verb, cbqs.LaneScopeTooNarrow, suspended}, func(F) R { return &cbqs.CreateLane{} }},
		{"ListLanes", F{verb, cbqs.PageLimitInvalid}, func(f F) R {
			return &cbqs.ListLanes{Limit: specPick[uint32](f, cbqs.PageLimitInvalid, 0, 1)}
		}},
		{"CreateGroup", F{verb, lanes, cbqs.GroupScopeTooNarrow, suspended, cbqs.LaneNotFound, cbqs.GroupConfigInvalid, cbqs.CursorTooOld},
			func(f F) R { c := config(f); c.GroupID = 0; return &cbqs.CreateGroup{Config: c} }},
		{"UpdateGroup", F{verb, lanes, groups, suspended, cbqs.GroupNotFound, cbqs.GroupConfigInvalid},
			func(f F) R { return &cbqs.UpdateGroup{Config: config(f)} }},
		{"GetGroup", F{verb, lanes, groups, cbqs.GroupNotFound}, func(f F) R { return &cbqs.GetGroup{LaneID: 1, GroupID: group(f)} }},
		{"OpenSubscription, cursor", F{verb, lanes, cbqs.CursorTooOld}, func(f F) R { return specCursor(cbqs.ScopeOf(1), start(f)) }},
		{"OpenSubscription, group", F{verb, lanes, groups, cbqs.GroupNotFound}, func(f F) R { return specJoin(config(f)) }},
		{"Credit", F{cbqs.SubscriptionNotYours}, func(f F) R { return &cbqs.Credit{SubscriptionID: subscription(f)} }},
		{"GetCursorProgress", F{verb, cbqs.SubscriptionNotYours}, func(f F) R { return &cbqs.GetCursorProgress{SubscriptionID: subscription(f)} }},
		{"CloseSubscription", F{cbqs.SubscriptionNotYours}, func(f F) R { return &cbqs.CloseSubscription{SubscriptionID: subscription(f)} }},
		{"SetStreamSettings", F{verb, suspended, cbqs.SettingsInvalid}, func(f F) R {
			return &cbqs.SetStreamSettings{Settings: specPick(f, cbqs.SettingsInvalid, cbqs.StreamSettings{}, settings)}
		}},
		{"GetStreamSettings", F{verb}, func(F) R { return &cbqs.GetStreamSettings{} }},
		{"GetCheckpoint", F{verb, cbqs.CheckpointNotFound}, func(f F) R {
			return &cbqs.GetCheckpoint{CheckpointID: specPick(f, cbqs.CheckpointNotFound, &own, nil)}
		}},
		{"Extend", slices.Concat(onLease, F{suspended, cbqs.DelayTooLarge}), func(f F) R {
			return &cbqs.Extend{Lease: lease(f), ExtendMS: specPick(f, cbqs.DelayTooLarge, s.config.MaxVisibilityMS+1, specMS(specVisibility))}
		}},
		{"Ack", onLease, func(f F) R { return &cbqs.Ack{Lease: lease(f)} }},
		{"Nack", onLease, func(f F) R { return &cbqs.Nack{Lease: lease(f)} }},
		{"Reject", onLease, func(f F) R { return &cbqs.Reject{Lease: lease(f)} }},
		{"CloseLane", F{verb, lanes, cbqs.LaneNotFound, cbqs.LaneNotClosable}, func(f F) R { return &cbqs.CloseLane{LaneID: lane(f)} }},
		{"DeleteGroup", F{verb, lanes, groups, cbqs.GroupNotFound}, func(f F) R { return &cbqs.DeleteGroup{LaneID: 1, GroupID: group(f)} }},
	}
}

// ask sends a request that has the given faults. For AccountSuspended the caller must suspend the stream.
func (s *specScene) ask(m specMethod, f specFaults) cbqs.Code {
	session := s.sessions[[4]bool{f.has(cbqs.VerbDenied), f.has(cbqs.LaneScopeDenied, cbqs.LaneScopeTooNarrow),
		f.has(cbqs.GroupScopeDenied, cbqs.GroupScopeTooNarrow), f.has(cbqs.LeaseNotYours)}]
	request := &cbqs.Request{RequestID: cbqstest.NewID(), SessionID: specPick(f, cbqs.SessionNotOpen, cbqs.ID{}, session.id), Body: m.body(f)}
	frame := natstest.Must(cbqs.EncodeClient(request))(s.t)
	frame[0] = specPick(f, cbqs.UnsupportedVersion, 1, frame[0])
	frame[66] = specPick(f, cbqs.UnknownMethod, 200, frame[66])
	if f.has(cbqs.MalformedFrame) {
		frame = append(frame, 0)
	}
	s.raw.SendBytes(frame)
	return specCode(s.answer(request.RequestID))
}

// cases returns each pair of faults, or else each fault alone.
func (m specMethod) cases(pairs bool) (out []specFaults) {
	all := slices.Concat(specFaults{cbqs.UnsupportedVersion, cbqs.UnknownMethod, cbqs.MalformedFrame, cbqs.SessionNotOpen}, m.faults)
	for i, a := range all {
		if !pairs {
			out = append(out, specFaults{a})
		}
		for _, b := range all[i+1:] {
			if pair := (specFaults{a, b}); pairs && pair.possible(m.name) {
				out = append(out, pair)
			}
		}
	}
	return out
}

// play sends the cases of every method, and then each method without a fault. It returns the cases.
func (s *specScene) play(pairs bool) (played []specFaults) {
	methods := s.methods()
	same(s.t, "methods, with OpenSubscription twice", len(cbqs.Methods())+1, len(methods))
	for _, suspended := range []bool{false, true} {
		if suspended {
			s.Suspend()
		}
		for _, m := range methods {
			for _, f := range m.cases(pairs) {
				if f.has(cbqs.AccountSuspended) == suspended {
					specOneOf(s.t, fmt.Sprint(m.name, " failing ", f), s.ask(m, f), f.allowed()...)
					played = append(played, f)
				}
			}
		}
	}
	s.Revive()
	next := uint64(4) // record 5 is the control for Append
	for _, m := range methods {
		same(s.t, m.name+" without a fault", 0, s.ask(m, nil))
		if m.name == "Ack" || m.name == "Nack" {
			s.leases[[2]bool{}] = s.lease(s.foreign, next)
			next++
		}
	}
	return played
}

// §14: every method, with every pair of the checks that it can fail.
func TestConformPrecedence(t *testing.T) {
	pairs := newSpecScene(newSpecBroker(t, nil).stream(t)).play(true)
	all, ordered := len(pairs), len(slices.DeleteFunc(pairs, func(f specFaults) bool { return len(f.allowed()) == 2 }))
	if t.Logf("%d pairs, of which the text orders %d", all, ordered); ordered == 0 {
		t.Error("no pair has an order")
	}
}
