//go:build integration

package cbqsd_test

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// §7: of two failing checks, the earlier one answers.
func TestConformSevenChecks(t *testing.T) {
	st := newSpecBroker(t, nil).stream(t)
	hour := specMS(time.Hour)
	faults := []struct {
		check int
		code  cbqs.Code
		edit  func(*cbqs.Grant)
	}{
		{1, cbqs.ChainInstanceMismatch, func(g *cbqs.Grant) { g.ChainInstanceID[0]++ }},
		{1, cbqs.StreamUnknownToBroker, func(g *cbqs.Grant) { g.StreamID[0]++ }},
		{2, cbqs.AuthorizationGenerationStale, func(g *cbqs.Grant) { g.AuthorizationGeneration++ }},
		{3, cbqs.InvalidGrant, func(*cbqs.Grant) {}}, // signed by another key, below
		{4, cbqs.GrantExpired, func(g *cbqs.Grant) { g.NotBeforeMS -= 2 * hour; g.ExpiresAtMS -= 2 * hour }},
		{5, cbqs.InvalidGrant, func(g *cbqs.Grant) { g.NotBeforeMS = g.ExpiresAtMS - 24*hour - 1 }},
		{5, cbqs.InvalidGrant, func(g *cbqs.Grant) { g.Lanes = cbqs.Scope{Kind: cbqs.Set, IDs: []uint64{0}} }},
		{6, cbqs.InvalidGrant, func(g *cbqs.Grant) { g.Verbs |= 1 << 8 }},
		{6, cbqs.VerbDenied, func(g *cbqs.Grant) { g.Verbs &^= cbqs.VerbAppend }},
		{6, cbqs.LaneScopeDenied, func(g *cbqs.Grant) { g.Lanes.Kind, g.Lanes.IDs = max(g.Lanes.Kind, cbqs.Exact), []uint64{1} }},
		{7, cbqs.MessageTooLarge, func(g *cbqs.Grant) { g.MaxMessageBytes = 1 }},
	}
	for i, first := range faults {
		c := st.broker.connect(t)
		for j, second := range faults[i:] {
			g, key := st.Grant(first.edit, second.edit)
			if j == 0 {
				g, key = st.Grant(first.edit)
			}
			if first.check == 3 || second.check == 3 {
				natstest.OK(t, g.Sign(key))
			}
			got := c.try(g, key)
			if got == 0 {
				got = c.open(g, key).code(&cbqs.Append{Payload: []byte("ab")})
			}
			if got != first.code && (second.check != 1 || got != second.code) { // CIP-39 does not order the two parts of check 1
				t.Errorf("checks %d and %d fail (rows %d, %d): got %v, want %v", first.check, second.check, i, i+j, got, first.code)
			}
		}
	}
	st.put(0, "ab")
}

func TestConformSessions(t *testing.T) {
	b := newSpecBroker(t, nil)
	b.run(t, "bounds of a grant", specGrantBounds)
	b.run(t, "bad proofs", specBadProofs)
	b.run(t, "a replayed proof", specReplayedProof)
	b.run(t, "a session of another connection", func(t *testing.T, st *specStream) {
		other := b.connect(t).open(st.grant, st.key)
		other.put(0, "own")
		other.id = st.id
		other.refused(cbqs.SessionNotOpen, &cbqs.Append{})
		other.id = other.prove(st.Grant()).SessionID // challenged, not proved
		other.refused(cbqs.SessionNotOpen, &cbqs.Append{})
		same(t, "sequence", 2, st.put(0, "next"))
	})
	b.run(t, "the height is the chain's", func(t *testing.T, st *specStream) {
		b.Chain.Advance(7)
		b.Refresh()
		same(t, "height", b.Chain.Height(), st.stranger().height)
	})
	for name, c := range map[string]struct {
		revoke func(*specStream)
		code   cbqs.Code
	}{
		"a new generation": {func(st *specStream) { st.Revoke() }, cbqs.AuthorizationGenerationStale},
		"a closed stream":  {func(st *specStream) { st.Close() }, cbqs.StreamNotActive},
		"a new admin key": {func(st *specStream) {
			st.Submit(&cbqs.UpdateStream{StreamID: st.ID, AdminKey: new(cbqs.KeyOf(cbqstest.NewKey()))})
		}, cbqs.AuthorizationGenerationStale},
	} {
		b.run(t, name, func(t *testing.T, st *specStream) {
			neighbour, pending := st.open(b.Stream(t).Grant()), st.prove(st.Grant())
			st.put(0, "before")
			c.revoke(st)
			specOneOf(t, "the first request", st.code(&cbqs.Append{}), c.code, cbqs.SessionNotOpen)
			st.refused(cbqs.SessionNotOpen, &cbqs.GetStreamSettings{})
			same(t, "a new session", c.code, st.try(st.grant, st.key))
			specOneOf(t, "a handshake that began before", specCode(st.complete(pending)), c.code, cbqs.InvalidProofOfPossession)
			neighbour.put(0, "another stream on the same connection")
		})
	}
	b.run(t, "the broker reads the chain by itself", func(t *testing.T, st *specStream) {
		b.SetParam("cbqs.snapshot_refresh_ms", 20)
		defer b.SetParam("cbqs.snapshot_refresh_ms", 2000)
		natstest.OK(t, b.Chain.Submit(st.Owner, &cbqs.CloseStream{StreamID: st.ID}).Err)
		st.ended(cbqs.StreamNotActive)
	})
	b.run(t, "a grant expires on time", func(t *testing.T, st *specStream) {
		s := st.stranger(func(g *cbqs.Grant) { g.ExpiresAtMS = g.NotBeforeMS + specMS(10*time.Minute) })
		b.Advance(9 * time.Minute)
		s.put(0, "in time")
		b.Advance(time.Minute + time.Millisecond) // no skew applies
		specOneOf(t, "too late", s.code(&cbqs.Append{}), cbqs.GrantExpired, cbqs.SessionNotOpen)
		s.ended(cbqs.GrantExpired)
	})
	b.run(t, "revocation ends subscriptions", func(t *testing.T, st *specStream) {
		cursor, group := st.subscribe(replayFrom(1)), st.subscribe(specJoin(st.group()))
		st.Revoke()
		next := st.stranger()
		next.take(next.subscribe(replayFrom(1)), next.put(0, "secret"))
		next.quiet(cursor)
		next.quiet(group)
	})
}

func specGrantBounds(t *testing.T, st *specStream) {
	now, day := uint64(st.broker.Now().UnixMilli()), specMS(24*time.Hour)
	window := func(from, to uint64) func(*cbqs.Grant) {
		return func(g *cbqs.Grant) { g.NotBeforeMS, g.ExpiresAtMS = from, to }
	}
	set := func(ids ...uint64) func(*cbqs.Grant) {
		return func(g *cbqs.Grant) { g.Lanes = cbqs.Scope{Kind: cbqs.Set, IDs: ids} }
	}
	for name, c := range map[string]struct {
		edit func(*cbqs.Grant)
		want cbqs.Code
	}{
		"early, within the skew":     {window(now+59_000, now+day), 0},
		"too early":                  {window(now+600_000, now+day), cbqs.GrantExpired},
		"expired, within the skew":   {window(now-day, now-1), cbqs.GrantExpired},
		"the longest lifetime":       {window(now, now+day), 0},
		"1 ms more":                  {window(now, now+day+1), cbqs.InvalidGrant},
		"all of time":                {window(0, math.MaxUint64), cbqs.InvalidGrant},
		"no lifetime":                {window(now+59_000, now+59_000), cbqs.InvalidGrant},
		"it ends before it begins":   {window(now+59_001, now+59_000), cbqs.InvalidGrant},
		"a set of two":               {set(1, 2), 0},
		"an empty set":               {set(), cbqs.InvalidGrant},
		"a set that is not sorted":   {set(2, 1), cbqs.InvalidGrant},
		"a set with an id twice":     {set(1, 1), cbqs.InvalidGrant},
		"bit 5":                      {withVerbs(1 << 5), 0},
		"no verb":                    {withVerbs(0), 0},
		"bit 15":                     {withVerbs(1<<15 | 1), cbqs.InvalidGrant},
		"a generation of the future": {func(g *cbqs.Grant) { g.AuthorizationGeneration = math.MaxUint64 }, cbqs.AuthorizationGenerationStale},
	} {
		same(t, name, c.want, st.try(st.Grant(c.edit)))
	}
}

func specBadProofs(t *testing.T, st *specStream) {
	for name, edit := range map[string]func(*cbqs.Proof){
		"chain":     func(p *cbqs.Proof) { p.ChainInstanceID[0]++ },
		"stream":    func(p *cbqs.Proof) { p.StreamID[0]++ },
		"grant":     func(p *cbqs.Proof) { p.GrantID[0]++ },
		"challenge": func(p *cbqs.Proof) { p.Challenge[0]++ },
		"signer":    nil,
	} {
		good := st.prove(st.grant, st.key)
		bad, signer := good, st.Admin
		if edit != nil {
			edit(&bad)
			signer = st.key
		}
		bad.Signature = cbqs.Sign(signer, cbqs.Hash(bad.SigningBytes()))
		same(t, "another "+name, cbqs.InvalidProofOfPossession, specCode(st.complete(bad)))
		same(t, "the good proof after another "+name, cbqs.InvalidProofOfPossession, specCode(st.complete(good)))
	}

	// The neutral point as the key and as R, with S = 0, satisfies the equation for every message.
	weak, _ := st.Grant(func(g *cbqs.Grant) { g.HolderKey = cbqs.Key{1} })
	c := specAs[*cbqs.SessionChallenge](t, st.present(weak))
	forged := cbqs.Proof{ChainInstanceID: weak.ChainInstanceID, StreamID: st.ID, GrantID: natstest.Must(weak.ID())(t), SessionID: c.SessionID,
		Challenge: c.Challenge, Signature: cbqs.Signature{1}}
	same(t, "a holder key of small order", cbqs.InvalidProofOfPossession, specCode(st.complete(forged)))

	late := st.prove(st.Grant())
	st.broker.Advance(61 * time.Second)
	same(t, "a late proof", cbqs.InvalidProofOfPossession, specCode(st.complete(late)))
	st.put(0, "the connection and its session live on")

	st.Submit(&cbqs.UpdateStream{StreamID: st.ID, AdminKey: &weak.HolderKey})
	g, key := st.Grant()
	g.Signature = forged.Signature
	same(t, "an admin key of small order", cbqs.InvalidGrant, st.try(g, key))
}

func specReplayedProof(t *testing.T, st *specStream) {
	other := st.broker.connect(t)
	proof, second := st.prove(st.grant, st.key), other.prove(st.grant, st.key)
	if proof.SessionID == second.SessionID || proof.Challenge == second.Challenge || proof.Challenge == proof.SessionID {
		t.Errorf("values repeat in %+v and %+v", proof, second)
	}
	same(t, "on another connection", cbqs.InvalidProofOfPossession, specCode(other.complete(proof)))
	opened := specAs[*cbqs.SessionOpened](t, st.complete(proof))
	same(t, "the session", proof.SessionID, opened.SessionID)
	same(t, "a second time", cbqs.InvalidProofOfPossession, specCode(st.complete(proof)))
	st.id = opened.SessionID
	st.put(0, "the replay has not closed the session")
}

// §3, §7 and §17 while the chain is silent for a day.
func TestConformSilentChain(t *testing.T) {
	b := newSpecBroker(t, map[string]uint64{"max_grant_ttl_ms": specMS(48 * time.Hour)})
	st := b.stream(t)
	long := func(g *cbqs.Grant) { g.ExpiresAtMS += specMS(40 * time.Hour) }
	s := st.stranger(long)
	short, cursor := st.subscribe(replayFrom(1)), s.subscribe(replayFrom(1))
	st.take(short, s.put(0, "one"))
	specProbe(t, b, "/statusz", http.StatusOK, `"degraded":false`)

	b.Silence(true)
	st.Revoke()
	same(t, "a session while the snapshot is young", 0, s.try(s.grant, s.key))
	b.Advance(24 * time.Hour)
	same(t, "a session after a day", cbqs.ChainStateStale, s.try(s.grant, s.key))

	s.put(0, "two")
	s.take(cursor, 1)
	s.take(cursor, 2)
	s.ok(&cbqs.Ack{Lease: s.lease(s.subscribe(specJoin(s.group(func(c *cbqs.GroupConfig) { c.Start = cbqs.At(2) }))), 2)})
	same(t, "the height of a receipt", s.height, s.receipt(nil).SnapshotHeight)

	s.quiet(short) // this session's grant has expired, and it has sent nothing since
	specOneOf(t, "a request after the expiry", st.code(&cbqs.Append{}), cbqs.GrantExpired, cbqs.SessionNotOpen)
	st.refused(cbqs.SessionNotOpen, &cbqs.Credit{SubscriptionID: short, Bytes: 1})

	specProbe(t, b, "/readyz", http.StatusOK, "")
	specProbe(t, b, "/statusz", http.StatusOK, `"degraded":true`)
	specProbe(t, b, "/metrics", http.StatusOK, "snapshot_age")

	b.Silence(false)
	specOneOf(t, "a request after the refresh", s.code(&cbqs.Append{}), cbqs.AuthorizationGenerationStale, cbqs.SessionNotOpen)
	same(t, "sequence", 3, st.stranger().put(0, "three"))
}

// specProbe waits until a probe returns the status and a body that contains want, ignoring spaces.
func specProbe(t *testing.T, b *specBroker, path string, status int, want string) {
	t.Helper()
	natstest.Await(t, func() string {
		code, body := get(t, b.HTTP, b.server.URL+path)
		if code == status && strings.Contains(strings.ReplaceAll(body, " ", ""), want) {
			return ""
		}
		return fmt.Sprintf("%s: got %d %s, want %d with %s", path, code, body, status, want)
	})
}
