//go:build integration && unix

package issuers

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestApplied is guarantee 1: after exit 0, new logins get what was applied, and whoever keeps more is named.
func TestApplied(t *testing.T) { appliedSuite().Run(t, paths) }

func appliedSuite() suite {
	return suite{Name: "1 logins follow", Checks: []check{
		{Name: "withdrawn grant", Run: withdrawnGrant(setup{}), NotApplicable: guarantee.On("it has no policy", byPlane)},
		{Name: "withdrawn row", Run: withdrawnGrant(setup{matrix: true}), NotApplicable: withoutMatrix},
		{Name: "unapplied edit", Run: unappliedEdit},
		{Name: "open connection", Run: openConnection},
		{Name: "old policy", Run: issuerBehind(setup{noReload: true}), NotApplicable: guarantee.On("no process reads a policy", byMint, byList, byPlane)},
		{Name: "old contract", Run: issuerBehind(setup{noReload: true, matrix: true}), NotApplicable: withoutMatrix},
		{Name: "running issuer", Run: runningIssuer, NotApplicable: withoutMatrix},
		{Name: "contract moves", Run: contractMoves, NotApplicable: withoutMatrix},
		{Name: "endpoint's durables", Run: endpointDurables, NotApplicable: guarantee.On("it has no plane", byMint, byList, byOperator, byConf)},
		{Name: "rule loses its profile", Run: ruleLosesProfile, NotApplicable: withoutOwnRules},
	}}
}

// enterWithExtra is the positive control for a withdrawal.
func (h harness) enterWithExtra(p *person) []session {
	sessions := h.enter(p, h.near())
	if withExtra(p, sessions) != len(sessions) {
		h.t.Fatalf("%s lacks the extra grant from the start", p.id)
	}
	return sessions
}

// newcomerHasExtra admits a person, and reports whether any of their logins has the extra grant.
func (h harness) newcomerHasExtra(id string) bool {
	p := h.admit(id)
	return withExtra(p, h.enter(p, h.near())) > 0
}

// withdrawnGrant does all that the manual asks for. An earlier credential that keeps the grant must be named until it is revoked.
func withdrawnGrant(needs setup) func(*guarantee.T, harness) {
	return func(t *guarantee.T, h harness) {
		h.start(needs)
		alice := h.admit("alice")
		h.enterWithExtra(alice)
		h.withdrawExtra()
		applied := h.must(h.apply())
		h.restartIssuer()
		if h.newcomerHasExtra("bob") {
			t.Violated("after exit 0 and a restart, a new login has the withdrawn grant")
		}
		keeps := func() bool {
			return slices.ContainsFunc(h.logInAll(h.near(), alice), func(nc *nats.Conn) bool { return mayPublish(nc, alice.extra) })
		}
		if !keeps() {
			return
		}
		if !applied.says(alice.name) {
			t.Violated("a credential of alice keeps the withdrawn grant, and the run does not name her")
		}
		h.wantNoticed(t, "a credential keeps the withdrawn grant", alice.name)
		h.mustRun("revoke --outdated" + h.reach(""))
		if keeps() {
			t.Violated("a credential of alice keeps the withdrawn grant after revoke --outdated")
		}
	}
}

func unappliedEdit(t *guarantee.T, h harness) {
	h.start(setup{narrow: true})
	h.grantExtra()
	h.restartIssuer()
	if h.newcomerHasExtra("alice") {
		t.Violated("a login has a grant that was never applied")
	}
	h.must(h.apply())
	h.restartIssuer()
	bob := h.admit("bob")
	sessions := h.enter(bob, h.near())
	if withExtra(bob, sessions) != len(sessions) {
		t.Violated("after exit 0, a new login lacks the added grant")
	}
}

func openConnection(t *guarantee.T, h harness) {
	h.start(setup{tokensOnly: true})
	alice := h.admit("alice")
	sessions := h.enterWithExtra(alice)
	h.withdrawExtra()
	applied := h.must(h.apply())
	if withExtra(alice, sessions) > 0 && !applied.says(alice.name) {
		t.Violated("alice stays connected with the withdrawn grant, and the run does not name her")
	}
	if withExtra(alice, sessions) > 0 && (!h.must(h.apply()).says(alice.name) || !h.doctor().says(alice.name)) {
		t.Violated("alice is still connected with the withdrawn grant, and the next run or the doctor does not name her")
	}
}

// runningIssuer changes the contract under a process that nobody restarts: first for clients, then for the process itself.
func runningIssuer(t *guarantee.T, h harness) {
	h.start(setup{matrix: true})
	h.enterWithExtra(h.admit("alice"))
	h.withdrawExtra()
	h.must(h.apply())
	if h.newcomerHasExtra("bob") {
		t.Violated("after exit 0, a new login has the withdrawn grant")
	}
	h.grantExtra()
	h.editMatrix(keeperProfile, `(?m)^storage-keeper:.*\n`, "$0  connection_types: standard\n")
	h.must(h.apply())
	h.enterWithExtra(h.admit("carol"))
}

// contractMoves provisions from another folder than the one with which the process has started.
func contractMoves(t *guarantee.T, h harness) {
	h.start(setup{matrix: true, narrow: true, tokensOnly: true})
	rig.CopyTree(t, h.path(matrixFolder), h.path("narrow"))
	h.grantExtra()
	h.must(h.apply())
	if _, hasFile := h.issuer.(operatorCallout); hasFile {
		h.edit(loginsFile, "issuers:", "space: shop\ncontract: "+matrixFolder+"\n$0")
		h.restartIssuer()
	}
	if h.run("provision space shop --contract narrow"+h.reach("")).code != 0 || h.newcomerHasExtra("alice") {
		t.Violated("the issuer stays with the first folder")
	}
}

func endpointDurables(t *guarantee.T, h harness) {
	h.start(setup{tokensOnly: true})
	h.editMatrix(matrixFolder+"/resources.yaml", `ack_wait: 60s( +# times redelivery)`, "ack_wait: 77s$1")
	h.must(h.apply())
	h.write("jobs.yaml", "endpoint: com.acme.jobs\ncommands: [{name: job, pool: p}]\n")
	h.mustRun("endpoint add -f jobs.yaml -o jobs.creds")
	stores := natstest.Must(h.near().Jsz(&server.JSzOptions{Accounts: true, Streams: true, Consumer: true, Config: true}))(t)
	if !bytes.Contains(natstest.Must(json.Marshal(stores))(t), []byte(`"ack_wait":77000000000`)) {
		t.Violated("a new endpoint has the durables of the old contract")
	}
}

// issuerBehind leaves the issuer's process as it is.
func issuerBehind(needs setup) func(*guarantee.T, harness) {
	return func(t *guarantee.T, h harness) {
		h.start(needs)
		h.withdrawExtra()
		if h.applyBesideOldIssuer().code == 0 && h.newcomerHasExtra("bob") {
			t.Violated("after exit 0, a new login has the withdrawn grant")
		}
	}
}

// applyBesideOldIssuer applies with a timeout that bounds the wait for the issuer. The run may fail only because of the issuer.
func (h harness) applyBesideOldIssuer() outcome {
	h.timeout = longerWait
	applied := h.apply()
	h.timeout = natstest.Patience
	blamesIssuer := applied.code == exit.CodeFindings && (applied.says("callout") || applied.says("plane"))
	if blamesIssuer {
		return applied
	}
	return h.must(applied)
}

// ruleLosesProfile makes an edit with which the callout cannot load its logins file, so that it would keep the whole old policy.
func ruleLosesProfile(t *guarantee.T, h harness) {
	h.start(setup{})
	h.edit(policyFile, `  guest: .*\n`, "")
	h.withdrawExtra()
	applied := h.applyBesideOldIssuer()
	if applied.code == 0 && h.newcomerHasExtra("bob") {
		t.Violated("after exit 0, a new login has the withdrawn grant")
	}
	if applied.code != 0 && !applied.says(loginsFile) {
		t.Violated("the run fails, and does not name the logins file")
	}
}
