//go:build integration && unix

package issuers

import (
	"maps"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file follows docs/cluster.md#revoking-during-a-split. Servers that take turns stand in for the two sides.

const minorityWarning = "a change on one side can undo a revocation on the other"

func splitChecks() []check {
	notInJWT := guarantee.On("its revocations are not in the account's JWT", byOperator, byConf, byPlane)
	return []check{
		{Name: "revocations on both sides of a split", Run: bothSidesRevoke, NotApplicable: notInJWT},
		{Name: "revocation on a minority", Run: minorityRevokes, NotApplicable: notInJWT},
	}
}

// only lets some servers run, and sends the next commands to them.
func (s *site) only(side []*node) {
	for _, n := range s.nodes {
		if !slices.Contains(side, n) {
			n.Stop()
		}
	}
	for _, n := range side {
		if !n.Running() {
			n.Server = natstest.Run(s.t, s.optionsOf(n))
		}
	}
	if len(side) > 1 {
		s.awaitReady(side)
	}
	s.through = side
}

// accountAt returns the JWT of the space's account, as a server has stored it.
func (h harness) accountAt(n *node) string {
	account := natstest.Must(directory{h.site}.keys().Account("shop", ""))(h.t).Public
	return natstest.Must(n.AccountResolver().Fetch(account))(h.t)
}

// dateAhead dates the account's JWT ahead of the clock, as quick runs do. The dates of its successors then show no passing time.
func (h harness) dateAhead(holders []*node) {
	keys := directory{h.site}.keys()
	unlock := natstest.Must(keys.Lock(h.t.Context()))(h.t)
	defer unlock()
	account := natstest.Must(keys.Account("shop", ""))(h.t)
	token := natstest.Must(keys.Redate(account, time.Now().Add(10*time.Minute)))(h.t)
	for _, n := range holders {
		natstest.OK(h.t, n.AccountResolver().Store(account.Public, token))
	}
}

// heal returns when all servers run, and have agreed on one JWT.
func (h harness) heal() {
	h.only(h.nodes)
	natstest.Until(h.t, "the same JWT on all servers", func() bool {
		return !slices.ContainsFunc(h.nodes, func(n *node) bool { return h.accountAt(n) != h.accountAt(h.near()) })
	})
}

// wantStillOut is for a JWT that the servers have got from each other. They store it before they enforce it.
func (h harness) wantStillOut(t *guarantee.T, p *person) {
	t.Helper()
	if len(natstest.Must(jwt.DecodeAccountClaims(h.accountAt(h.near())))(t).Revocations) == 0 {
		t.Violated("the servers have agreed on a JWT without revocations")
	}
	for _, n := range h.nodes {
		natstest.Until(t, n.place.Name+" to refuse "+p.id, func() bool { return h.logIn(n, p.held[0]) == nil })
	}
}

func (h harness) revokeOnMinority(t *guarantee.T, p *person) {
	t.Helper()
	h.timeout = shortWait
	result := h.run("revoke " + p.name + " --servers 1" + directory{h.site}.target())
	h.timeout = natstest.Patience
	if result.code != 3 || !result.says(minorityWarning) {
		t.Violated("a revocation on a minority exits with %d, want 3 and the warning", result.code)
	}
	if h.logIn(h.far(), p.held[0]) != nil {
		t.Errorf("%s logs in at the server that has answered", p.id)
	}
}

func bothSidesRevoke(t *guarantee.T, h harness) {
	h.start(setup{topology: inCluster})
	alice := h.admit("alice")
	bob := h.admit("bob")
	carol := h.admit("carol")
	other := h.admit(realID)
	h.enter(bob, h.nodes...)
	sessions := h.enter(alice, h.near())
	h.dateAhead(h.nodes)
	rig.CopyTree(t, h.path(h.dir), h.path("standby"))

	h.only(h.nodes[:2])
	first := h.mustRun("revoke " + alice.name + " --servers 2" + directory{h.site}.target())
	if first.says(minorityWarning) || connected(sessions[0].Conn) {
		t.Error("the majority's revocation warns, or has left alice connected")
	}

	h.only(h.nodes[2:])
	h.dir = "standby"
	for range 3 { // these JWTs are signed without a server, and the last is later than the majority's
		h.dateAhead(nil)
	}
	for _, p := range []*person{other, bob} { // however many runs there are, none may overtake the majority's
		h.revokeOnMinority(t, p)
	}
	h.heal()
	h.wantStillOut(t, alice)

	repeated := h.must(h.revoke(bob))
	h.wantOut(t, repeated, bob, nil)
	h.wantOut(t, repeated, alice, nil)
	h.enter(carol, h.nodes...)
}

// Without a change on the other side, the minority's JWT is the newest.
func minorityRevokes(t *guarantee.T, h harness) {
	h.start(setup{topology: inCluster})
	alice := h.admit("alice")
	carol := h.admit("carol")
	h.enter(alice, h.nodes...)
	h.only(h.nodes[2:])

	keys := func() map[string]jwt.Scope {
		stored := natstest.Must(directory{h.site}.keys().Account("shop", ""))(t)
		return stored.Claims.SigningKeys
	}
	before := slices.Sorted(maps.Keys(keys()))
	served := h.accountAt(h.far())
	h.timeout = shortWait
	if code := h.run("rotate signing-key --servers 1" + directory{h.site}.target()).code; code != 3 {
		t.Errorf("a rotation on a minority exits with %d, want 3", code)
	}
	if !slices.Equal(before, slices.Sorted(maps.Keys(keys()))) || h.accountAt(h.far()) != served {
		t.Error("a rotation on a minority has changed the account")
	}

	h.revokeOnMinority(t, alice)
	h.heal()
	h.wantStillOut(t, alice)
	h.enter(carol, h.nodes...)
	h.mustRun("rotate signing-key" + directory{h.site}.target())
}
