package cbqs_test

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// attempt is a request under a grant that is not signed yet.
type attempt struct {
	*cbqs.Grant
	snapshot *cbqs.Snapshot
	settings cbqs.StreamSettings
}

func set(ids ...u64) cbqs.Scope { return cbqs.Scope{Kind: cbqs.Set, IDs: ids} }

func check(edits ...func(*attempt)) error {
	a := attempt{snapshot: snapshot(), settings: cbqs.DefaultParams().Settings()}
	grant(func(g *cbqs.Grant) {
		a.Grant = g
		for _, edit := range edits {
			edit(&a)
		}
	})
	return a.Check(a.snapshot, now, a.settings, &cbqs.Append{LaneID: 1, Payload: make([]byte, 10)})
}

// TestSevenChecks has the failures in the order of §7. Each answers alone, and together with any later one.
func TestSevenChecks(t *testing.T) {
	hasCode(t, "good", 0, check())
	failures := []struct {
		check int
		want  cbqs.Code
		edit  func(*attempt)
	}{
		{1, cbqs.ChainInstanceMismatch, func(a *attempt) { a.ChainInstanceID[0]++ }},
		{1, cbqs.InvalidGrant, func(a *attempt) { a.StreamID[0]++ }},
		{2, cbqs.AuthorizationGenerationStale, func(a *attempt) { a.AuthorizationGeneration++ }},
		{3, cbqs.InvalidGrant, func(a *attempt) { a.snapshot.Stream.AdminKey = cbqs.KeyOf(stranger) }},
		{4, cbqs.GrantExpired, func(a *attempt) { a.ExpiresAtMS = now - 1 }},
		{5, cbqs.InvalidGrant, func(a *attempt) { a.snapshot.Params.MaxGrantTTLMS = 1 }},
		{5, cbqs.InvalidGrant, func(a *attempt) { a.Lanes = set(1) }},
		{6, cbqs.InvalidGrant, func(a *attempt) { a.Verbs |= 1 << 8 }},
		{6, cbqs.VerbDenied, func(a *attempt) { a.Verbs &^= cbqs.VerbAppend }},
		{6, cbqs.LaneScopeDenied, func(a *attempt) { a.Lanes = cbqs.ScopeOf(2) }},
		{7, cbqs.MessageTooLarge, func(a *attempt) { a.MaxMessageBytes = 9 }},
		{7, cbqs.MessageTooLarge, func(a *attempt) { a.settings.MaxMessageBytes = 9 }},
	}
	for i, first := range failures {
		for j, later := range failures[i:] {
			err := check(later.edit, first.edit)
			if cbqs.CodeOf(err) != first.want || !strings.Contains(err.Error(), fmt.Sprint("check ", first.check)) {
				t.Errorf("failures %d and %d: got %v, want %v in check %d", i, i+j, err, first.want, first.check)
			}
		}
	}
}

func TestOnlyASignedGrantLearnsTheState(t *testing.T) {
	for want, edit := range map[cbqs.Code]func(*cbqs.Snapshot){
		cbqs.StreamNotActive:  func(s *cbqs.Snapshot) { s.Stream.Status, s.Account = cbqs.Closed, nil },
		cbqs.AccountSuspended: func(s *cbqs.Snapshot) { s.Account.Suspended = true },
	} {
		s, open := snapshot(), &cbqs.OpenSession{Grant: *grant()}
		edit(s)
		_, err := cbqs.NewHandshake(open, s, now, id(1), id(2))
		hasCode(t, "signed", want, err)
		open.Grant.Signature[0]++
		_, err = cbqs.NewHandshake(open, s, now, id(1), id(2))
		hasCode(t, "not signed", cbqs.InvalidGrant, err)
	}
}

func TestGrantBounds(t *testing.T) {
	const day = 86_400_000
	for _, c := range []struct {
		from, until u64
		want        cbqs.Code
	}{
		{0, now, 0}, {0, now - 1, cbqs.GrantExpired},
		{now + 60_000, day, 0}, {now + 60_001, day, cbqs.GrantExpired},
		{0, day, 0}, {0, day + 1, cbqs.InvalidGrant},
		{now, now, cbqs.InvalidGrant}, {now + 1, now, cbqs.InvalidGrant},
		{0, math.MaxUint64, cbqs.InvalidGrant}, {math.MaxUint64, math.MaxUint64, cbqs.GrantExpired},
	} {
		hasCode(t, fmt.Sprint(c.from, " to ", c.until), c.want, check(func(a *attempt) { a.NotBeforeMS, a.ExpiresAtMS = c.from, c.until }))
	}
	hasCode(t, "a good set", 0, check(func(a *attempt) { a.Lanes = cbqs.ScopeOf(2, 1, 2) }))
	for _, lanes := range []cbqs.Scope{set(), set(1), set(2, 1), set(1, 1)} {
		var read cbqs.Grant
		hasCode(t, "decode", 0, cbqs.Decode(must.Get(cbqs.Encode(grant(func(g *cbqs.Grant) { g.Lanes = lanes }))), &read))
		hasCode(t, fmt.Sprint(lanes), cbqs.InvalidGrant, read.Verify(snapshot(), now))
	}
	g := grant()
	g.MaxMessageBytes++
	hasCode(t, "changed after signing", cbqs.InvalidGrant, g.Verify(snapshot(), now))
	for stream, want := range map[u64]u64{999: 999, 1001: 1000} {
		_, rate := g.Limits(cbqs.StreamSettings{MaxAppendBytesPerSec: stream})
		same(t, "rate", want, rate)
	}
}

func cursor(lanes cbqs.Scope, start cbqs.Start) cbqs.RequestBody {
	return &cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: lanes, Start: start}}
}

func group(lane, group u64) cbqs.RequestBody {
	return &cbqs.OpenSubscription{Group: &cbqs.GroupSource{LaneID: lane, GroupID: group}}
}

func TestVerbs(t *testing.T) {
	needs := map[cbqs.RequestBody]cbqs.Verbs{
		cursor(cbqs.AnyScope(), cbqs.Start{}): cbqs.VerbConsume | cbqs.VerbReplay,
		cursor(cbqs.AnyScope(), cbqs.At(0)):   cbqs.VerbReplay,
		group(1, 1):                           cbqs.VerbConsume,
	}
	for _, s := range samples() {
		if r, ok := s.value.(*cbqs.Request); ok {
			if m, _ := cbqs.MethodOf(r.Body); m.Name != "OpenSubscription" {
				needs[r.Body] = m.Verbs
			}
		}
	}
	// No published table has the extensions.
	needs[&cbqs.GetBacklog{}] = cbqs.VerbConsume | cbqs.VerbGroupAdmin
	needs[&cbqs.ListGivenUp{}] = cbqs.VerbConsume | cbqs.VerbGroupAdmin
	needs[&cbqs.Redeliver{}] = cbqs.VerbGroupAdmin
	needs[&cbqs.DeferAttempts{}] = cbqs.VerbAcknowledge
	needs[&cbqs.GiveBack{}] = cbqs.VerbAcknowledge
	needs[&cbqs.Hold{}] = cbqs.VerbAcknowledge
	same(t, "requests", 33, len(needs))
	g := grant()
	for body, verbs := range needs {
		for bit := range 8 {
			want := cbqs.VerbDenied
			if g.Verbs = 1 << bit; verbs == 0 || verbs&g.Verbs != 0 {
				want = 0
			}
			hasCode(t, fmt.Sprintf("%T with bit %d", body, bit), want, g.Authorize(body))
		}
	}
	hasCode(t, "no body", cbqs.UnknownMethod, g.Authorize(nil))
}

func TestScopes(t *testing.T) {
	g := grant(func(g *cbqs.Grant) { g.Lanes, g.Groups = cbqs.ScopeOf(1, 2), cbqs.ScopeOf(7) })
	cases := map[cbqs.RequestBody]cbqs.Code{
		&cbqs.Append{LaneID: 2}:                                0,
		&cbqs.Append{LaneID: 0}:                                cbqs.LaneScopeDenied,
		&cbqs.CloseLane{LaneID: 1}:                             0,
		&cbqs.CloseLane{LaneID: 3}:                             cbqs.LaneScopeDenied,
		&cbqs.CreateLane{}:                                     cbqs.LaneScopeTooNarrow,
		&cbqs.CreateGroup{Config: cbqs.GroupConfig{LaneID: 1}}: cbqs.GroupScopeTooNarrow,
		cursor(cbqs.ScopeOf(1, 2), cbqs.At(1)):                 0,
		cursor(cbqs.ScopeOf(2, 3), cbqs.At(1)):                 cbqs.LaneScopeDenied,
		cursor(cbqs.AnyScope(), cbqs.At(1)):                    cbqs.LaneScopeDenied,
	}
	for at, want := range map[[2]u64]cbqs.Code{{1, 7}: 0, {3, 7}: cbqs.LaneScopeDenied, {1, 8}: cbqs.GroupScopeDenied} {
		cases[group(at[0], at[1])] = want
		cases[&cbqs.GetGroup{LaneID: at[0], GroupID: at[1]}] = want
		cases[&cbqs.GetBacklog{LaneID: at[0], GroupID: at[1]}] = want
		cases[&cbqs.ListGivenUp{LaneID: at[0], GroupID: at[1]}] = want
		cases[&cbqs.Redeliver{LaneID: at[0], GroupID: at[1]}] = want
		cases[&cbqs.DeleteGroup{LaneID: at[0], GroupID: at[1]}] = want
		cases[&cbqs.UpdateGroup{Config: cbqs.GroupConfig{LaneID: at[0], GroupID: at[1]}}] = want
	}
	for body, want := range cases {
		hasCode(t, fmt.Sprintf("%#v", body), want, g.Authorize(body))
	}
	g.Groups = cbqs.AnyScope()
	for lane, want := range map[u64]cbqs.Code{1: 0, 3: cbqs.LaneScopeDenied} {
		hasCode(t, "CreateGroup", want, g.Authorize(&cbqs.CreateGroup{Config: cbqs.GroupConfig{LaneID: lane}}))
	}
}

func handshake(g *cbqs.Grant) (*cbqs.Handshake, cbqs.Proof) {
	h := must.Get(cbqs.NewHandshake(&cbqs.OpenSession{Grant: *g}, snapshot(), now, id(1), id(2)))
	return h, must.Get(g.Prove(holder, &h.Challenge))
}

func TestProof(t *testing.T) {
	g, s := grant(), snapshot()
	h, good := handshake(g)
	same(t, "session", id(1), must.Get(h.Complete(&good, s, now+9_999)).ID)
	refused := func(name string, h *cbqs.Handshake, p cbqs.Proof, at u64) {
		_, err := h.Complete(&p, s, at)
		hasCode(t, name, cbqs.InvalidProofOfPossession, err)
	}
	refused("replayed", h, good, now)
	h, _ = handshake(g)
	refused("late", h, good, now+10_000)
	for i := range 6 {
		h, p := handshake(g)
		signer := stranger
		if i < 5 {
			signer = holder
			[]*cbqs.ID{&p.ChainInstanceID, &p.StreamID, &p.GrantID, &p.SessionID, &p.Challenge}[i][0]++
		}
		p.Signature = cbqs.Sign(signer, cbqs.Hash(p.SigningBytes()))
		refused(fmt.Sprint("wrong field ", i), h, p, now)
		refused("a good proof after a bad one", h, good, now)
	}
	_, err := g.Prove(stranger, &h.Challenge)
	hasCode(t, "the key of another holder", cbqs.InvalidProofOfPossession, err)
	_, err = cbqs.NewHandshake(&cbqs.OpenSession{Grant: *g}, s, g.ExpiresAtMS+1, id(1), id(2))
	hasCode(t, "a bad grant gets no challenge", cbqs.GrantExpired, err)
}

func TestSessionEnds(t *testing.T) {
	g := grant()
	h, p := handshake(g)
	session := must.Get(h.Complete(&p, snapshot(), now))
	hasCode(t, "at the expiry", 0, session.Check(snapshot(), g.ExpiresAtMS))
	hasCode(t, "after it, with no refresh", cbqs.GrantExpired, session.Check(snapshot(), g.ExpiresAtMS+1))
	for want, edit := range map[cbqs.Code]func(*cbqs.Snapshot){
		0:                                 func(s *cbqs.Snapshot) { s.Account.Suspended = true },
		cbqs.StreamNotActive:              func(s *cbqs.Snapshot) { s.Stream.Status = cbqs.Closed },
		cbqs.AuthorizationGenerationStale: func(s *cbqs.Snapshot) { s.Stream.AuthorizationGeneration++ },
		cbqs.InvalidGrant:                 func(s *cbqs.Snapshot) { s.Stream.AdminKey = cbqs.KeyOf(stranger) },
	} {
		s := snapshot()
		edit(s)
		hasCode(t, "after a refresh", want, session.Check(s, now))
		h, p := handshake(g)
		_, err := h.Complete(&p, s, now)
		hasCode(t, "during the handshake", cmp.Or(want, cbqs.AccountSuspended), err)
	}
}
