//go:build integration

package cbqsd_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// specUnseen lists the codes that TestConformCodes does not provoke, with the reason.
var specUnseen = map[cbqs.Code]string{
	cbqs.Backpressure:                "no frame asks for a lease, so a subscription waits; TestNative gets the code",
	cbqs.HolderInFlightLimitExceeded: "as Backpressure",
	cbqs.SettingsRejected:            "this provider serves all valid settings",
	cbqs.SlowConsumer:                "it needs a peer that stops reading, as in TestSocketSlowConsumer",
}

// §14: each code answers a request that has one fault, and the request succeeds without it.
func TestConformCodes(t *testing.T) {
	b := newSpecBroker(t, nil)
	seen := slices.Concat(newSpecScene(b.stream(t)).play(false)...)
	st := b.stream(t)
	open := func(edit ...func(*cbqs.Grant)) cbqs.Code { return b.connect(t).try(st.Grant(edit...)) }
	session := func() cbqs.Code { return open() }
	do := func(body func() cbqs.RequestBody) func() cbqs.Code {
		return func() cbqs.Code { return st.code(body()) }
	}
	lane := do(func() cbqs.RequestBody { return &cbqs.CreateLane{} })
	provoke := func(want cbqs.Code, control, got cbqs.Code) {
		t.Helper()
		same(t, "the control and the refusal", []cbqs.Code{0, want}, []cbqs.Code{control, got})
		seen = append(seen, got)
	}
	after := func(want cbqs.Code, probe func() cbqs.Code, change func()) {
		t.Helper()
		control := probe()
		change()
		provoke(want, control, probe())
	}
	frozen := func(want cbqs.Code, param string, probe func() cbqs.Code) {
		t.Helper()
		after(want, probe, func() { b.SetParam("cbqs."+param, 0) })
		b.SetParam("cbqs."+param, 64)
	}
	provoke(cbqs.ChainInstanceMismatch, open(), open(func(g *cbqs.Grant) { g.ChainInstanceID[0]++ }))
	provoke(cbqs.StreamUnknownToBroker, open(), open(func(g *cbqs.Grant) { g.StreamID[0]++ }))
	provoke(cbqs.AuthorizationGenerationStale, open(), open(func(g *cbqs.Grant) { g.AuthorizationGeneration++ }))
	provoke(cbqs.GrantExpired, open(), open(func(g *cbqs.Grant) { g.NotBeforeMS, g.ExpiresAtMS = 1, 2 }))
	provoke(cbqs.InvalidGrant, open(), open(withVerbs(1<<8)))
	proof := st.prove(st.Grant())
	after(cbqs.InvalidProofOfPossession, func() cbqs.Code { return specCode(st.complete(proof)) }, func() {})
	frozen(cbqs.SessionLimitExceeded, "max_sessions_per_connection", session)
	frozen(cbqs.SubscriptionLimitExceeded, "max_subscriptions_per_connection", do(func() cbqs.RequestBody { return replayFrom(1) }))
	frozen(cbqs.GroupLimitExceeded, "max_groups_per_stream", do(func() cbqs.RequestBody { return &cbqs.CreateGroup{Config: specConfig()} }))
	frozen(cbqs.LaneLimitExceeded, "max_lanes_per_stream", lane)
	frozen(cbqs.RateLimited, "max_lane_creates_per_min", lane)

	c := b.connect(t)
	control := c.try(st.Grant())
	c.raw.SendBytes(append([]byte{cbqs.Version, 3}, make([]byte, cbqs.MaxFrameBytes-1)...))
	provoke(cbqs.FrameTooLarge, control, specCode(c.raw.Next()))

	// A broker that lacks the provider's current key can sign no valid receipt.
	after(cbqs.Internal, do(func() cbqs.RequestBody { return &cbqs.Append{} }), func() { st.rotate(cbqstest.NewKey()) })
	after(cbqs.ChainStateStale, session, func() { b.Silence(true); b.Advance(50 * time.Minute) })
	b.Silence(false)
	after(cbqs.StreamNotActive, session, st.Close)

	for code := cbqs.Code(3900); code < 4000; code++ {
		if why, listed := specUnseen[code]; code.Known() && listed == slices.Contains(seen, code) {
			t.Errorf("%v: listed as unseen is %t, and so is seen", code, listed)
		} else if listed {
			t.Logf("%v is not seen: %s", code, why)
		}
	}
}
