//go:build integration && unix

package issuers

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestFit is guarantee 7: FIT means that each profile can log in and work, and what was not checked is listed.
func TestFit(t *testing.T) { fitSuite().Run(t, paths) }

func fitSuite() suite {
	return suite{Name: "7 FIT means works", Checks: []check{
		{Name: "issuer down", Run: issuerDown, NotApplicable: withoutProcess},
		{Name: "issuer frozen", Run: issuerFrozen, NotApplicable: withoutProcess},
		{Name: "no listener", Run: noListener},
		{Name: "old policy", Run: fitWhileBehind(setup{noReload: true}),
			NotApplicable: guarantee.On("no process reads a policy", byMint, byList, byPlane)},
		{Name: "old contract", Run: fitWhileBehind(setup{noReload: true, matrix: true, tokensOnly: true}), NotApplicable: withoutMatrix},
		{Name: "old logins file", Run: replicaReturns, NotApplicable: withoutProcess},
		{Name: "all revoked", Run: allRevoked},
		{Name: "provider down", Run: providerDown, NotApplicable: withoutProcess},
		{Name: "no usable key", Run: noUsableKey, NotApplicable: withoutOwnRules},
		{Name: "name unlisted", Run: editReadmits(setup{}, `(?s)revoked:.*`), NotApplicable: withoutOwnRules},
		{Name: "entry not required", Run: editReadmits(setup{entries: true}, `  must: .*\n`), NotApplicable: withoutOwnRules},
		{Name: "edited condition of an entry", Run: editedCondition, NotApplicable: withoutOwnRules},
		{Name: "edited name", Run: editedName, NotApplicable: withoutOwnRules},
		{Name: "rule against a grammar", Run: ruleAgainstGrammar, NotApplicable: withoutOwnRules},
		{Name: "rules that would not load", Run: rulesWouldNotLoad, NotApplicable: withoutProcess},
		{Name: "server without callout", Run: calloutOfEachServer, NotApplicable: guarantee.On("no file holds it", byMint, byList, byOperator, byPlane)},
		{Name: "lost row", Run: lostRow, NotApplicable: withoutMatrix},
		{Name: "row against an invariant", Run: rowAgainstInvariant, NotApplicable: guarantee.On("no process reads the matrix", byMint, byList, byConf)},
		{Name: "reader loses its grant", Run: readerLosesGrant, NotApplicable: withoutOwnRules},
		{Name: "plane loses a row", Run: planeLosesRow, NotApplicable: guarantee.On("it has no plane", byMint, byList, byOperator, byConf)},
	}}
}

// startWorking is the positive control: a person works. A plane gets its services only when it restarts, unless the setup has them.
func (h harness) startWorking(needs setup) *person {
	h.start(needs)
	h.services = true
	alice := h.admit("alice")
	h.enter(alice, h.near())
	return alice
}

// startFit also wants the doctor to say FIT.
func (h harness) startFit(needs setup) *person {
	needs.services = true
	alice := h.startWorking(needs)
	h.must(h.doctor())
	return alice
}

// wantNoticed runs the doctor during a fault.
func (h harness) wantNoticed(t *guarantee.T, fault, cause string) {
	t.Helper()
	wantCause(t, h.doctor(), fault, cause)
}

// wantCause reads the doctor's report. A result that does not pass, or the list of what was not checked, must match cause.
func wantCause(t *guarantee.T, result outcome, fault, cause string) {
	t.Helper()
	_, body, _ := strings.Cut(result.text, "{") // notes may come first
	var report doctor.Report
	natstest.OK(t, json.NewDecoder(strings.NewReader("{"+body)).Decode(&report))
	said := report.NotChecked
	for _, row := range report.Checks {
		if row.Status != doctor.Pass && result.code != 0 {
			said = append(said, row.ID+" "+row.Title+" "+row.Object+": "+row.Got)
		}
	}
	switch {
	case slices.ContainsFunc(said, regexp.MustCompile(cause).MatchString):
	case result.code == 0:
		t.Violated("FIT, although %s", fault)
	default:
		t.Violated("%s, and the doctor fails without a match of %q: %q", fault, cause, said)
	}
}

// wantLoginOrNotice accepts a fault that the issuer survives. The doctor runs first, because the issuer may be recovering.
func (h harness) wantLoginOrNotice(t *guarantee.T, p *person, cause string) {
	t.Helper()
	report := h.doctor()
	if p.fetch == nil { // an administrator can mint again at any time
		p = h.admit(p.id)
	}
	if len(h.logInAll(h.near(), p)) == 0 {
		wantCause(t, report, p.id+" cannot log in", cause)
	}
}

func (s *site) issuerClients(prefix string) []*server.ConnInfo {
	return slice.Filter(s.clients(), func(c *server.ConnInfo) bool { return strings.HasPrefix(c.Name, prefix) })
}

func issuerDown(t *guarantee.T, h harness) {
	alice := h.startWorking(setup{tokensOnly: true})
	h.stopProcesses()
	natstest.Until(t, "its connections to close", func() bool { return len(h.issuerClients("cotalctl callout")) == 0 })
	h.wantLoginOrNotice(t, alice, "callout|plane")
}

// issuerFrozen stops the process, whose connections stay open. It waits for longer than a login may take.
func issuerFrozen(t *guarantee.T, h harness) {
	h.startWorking(setup{tokensOnly: true})
	natstest.OK(t, h.processes[len(h.processes)-1].Process.Signal(syscall.SIGSTOP))
	active := func(c *server.ConnInfo) bool {
		return time.Since(c.LastActivity) < (calloutsetup.AuthTimeout+1)*time.Second
	}
	natstest.Until(t, "its connections to be idle", func() bool {
		return !slices.ContainsFunc(h.issuerClients("cotalctl callout"), active)
	})
	h.timeout = longerWait
	h.wantNoticed(t, "the issuer is frozen", "(callout|plane): .*answer")
}

func noListener(t *guarantee.T, h harness) {
	h.startWorking(setup{tokensOnly: true})
	h.stopProcesses()
	h.requireWebSocket()
	h.must(h.apply())
	h.serve()
	if len(h.logInAll(h.near(), h.admit("bob"))) > 0 {
		t.Fatal("a new login may use the withdrawn connection type")
	}
	h.wantNoticed(t, "bob cannot log in", "listener")
}

func fitWhileBehind(needs setup) func(*guarantee.T, harness) {
	return func(t *guarantee.T, h harness) {
		h.startFit(needs)
		h.withdrawExtra()
		h.applyBesideOldIssuer()
		if h.newcomerHasExtra("bob") {
			h.wantNoticed(t, "a new login has the withdrawn grant", "callout|plane")
		}
	}
}

// replicaReturns starts an instance that was down during a revocation, and has not got the files since.
func replicaReturns(t *guarantee.T, h harness) {
	alice := h.startFit(setup{})
	startReplica := h.replica()
	h.must(h.revoke(alice))
	startReplica()
	if h.anyInstanceAdmits(alice) {
		h.wantNoticed(t, "an instance admits a revoked user", "callout|logins")
	}
}

func allRevoked(t *guarantee.T, h harness) {
	alice := h.startFit(setup{entries: true, tokensOnly: true})
	h.must(h.revokeAll())
	h.wantLoginOrNotice(t, alice, "reader|listed users|plane|callout|services")
	if _, mintsReader := h.issuer.(operatorCallout); mintsReader {
		h.mustRun("callout provision " + loginsFile + " --yes" + h.reach(""))
		h.enter(alice, h.near())
	}
}

// providerDown restarts the issuer, so that it has no keys of the provider left.
func providerDown(t *guarantee.T, h harness) {
	alice := h.startWorking(setup{provider: true, tokensOnly: true})
	h.sso.Close()
	h.restartIssuer()
	h.wantLoginOrNotice(t, alice, "callout|plane|provider")
}

// audits has the audit of each edit of the agents' rows. It takes seconds, and is the same on every path.
var audits sync.Map

func (h harness) audit() outcome {
	run := func() outcome {
		return h.run("audit --contract " + matrixFolder + " --base cotal-v0.5 --fail-on warning")
	}
	once, _ := audits.LoadOrStore(h.read(agentRows), sync.OnceValue(run))
	return once.(func() outcome)()
}

// passesReview audits and provisions an edit of the matrix, as a pipeline does. It returns false if either refuses the edit.
func (h harness) passesReview() bool {
	h.stopProcesses()
	result := h.audit()
	if result.code == 0 {
		result = h.apply()
	}
	if result.code == exit.CodeFindings {
		return false
	}
	h.must(result)
	h.mustRun("revoke --outdated" + h.reach(""))
	h.serve()
	return true
}

// editedCondition lets the rule ask for a field of the entry that a revocation leaves as it is.
func editedCondition(t *guarantee.T, h harness) {
	alice := h.startWorking(setup{entries: true})
	h.must(h.revoke(alice))
	h.edit(loginsFile, `where: \{state: active\}`, "where: {team: ops}")
	h.restartIssuer()
	if len(h.logInAll(h.near(), alice)) > 0 {
		t.Violated("a revoked person logs in")
	}
	h.enter(h.admit("bob"), h.near())
}

// editedName names people by another claim, which no revocation has kept.
func editedName(t *guarantee.T, h harness) {
	alice := h.startWorking(setup{provider: true})
	h.must(h.revoke(alice))
	h.edit(loginsFile, `user: "\{sub\|token\}"`, `user: "{email|token}"`)
	h.edit(loginsFile, `(issuers: \{|issuer: )people`, "${1}staff")
	h.restartIssuer()
	if len(h.logInAll(h.near(), alice)) > 0 {
		t.Violated("a revoked person logs in")
	}
	if len(h.logInAll(h.near(), h.admit("bob"))) == 0 {
		t.Fatal("nobody logs in")
	}
}

// ruleAgainstGrammar narrows a parameter, so that no name fits it.
func ruleAgainstGrammar(t *guarantee.T, h harness) {
	alice := h.startFit(setup{})
	h.edit(policyFile, `web: \{`, `${0}params: {user: "[0-9]+"}, `)
	if plan := h.apply(); plan.code != exit.CodeFindings || !plan.says("rule WEB would admit nobody") {
		t.Violated("the plan does not stop at the rule that admits nobody: %s", plan.text)
	}
	h.restartIssuer()
	h.enter(alice, h.near())
	h.must(h.applyByForce())
	h.wantNoticed(t, "nobody of web can log in", "admits nobody by rule WEB")
}

func (h harness) applyByForce() outcome {
	h.more = " --force"
	defer func() { h.more = "" }()
	return h.apply()
}

// rulesWouldNotLoad gives the profile a parameter that the rules do not fill.
func rulesWouldNotLoad(t *guarantee.T, h harness) {
	alice := h.startWorking(setup{tokensOnly: true})
	if h.matrix {
		h.editMatrix(agentProfile, `(?m)^agent:\n(?s:.*?)  params:\n`, "$0    desk: actor\n")
		natstest.OK(t, os.Remove(h.path(matrixFolder+"/fixtures.yaml")))
	} else {
		h.edit(policyFile, `chat\.\{user\}`, "chat.{desk}")
	}
	if plan := h.apply(); plan.code != exit.CodeFindings || !plan.says("could not load") {
		t.Violated("the run does not stop at rules that would not load: %s", plan.text)
	}
	h.enter(alice, h.near())
}

func lostRow(t *guarantee.T, h harness) {
	getsReplies := func(p *person) bool {
		nc := h.enter(p, h.near())[0].Conn
		natstest.Must(nc.SubscribeSync(p.replies))(t)
		return connected(nc) && nc.LastError() == nil
	}
	if !getsReplies(h.startWorking(setup{matrix: true, tokensOnly: true})) {
		t.Fatal("an agent gets no replies from the start")
	}
	h.editMatrix(agentRows, `(id: REPLY\s+profile: \[)agent, `, "$1")
	if h.passesReview() && !getsReplies(h.admit("bob")) {
		h.wantNoticed(t, "no agent can get a reply", "(?i)reply")
	}
}

// rowAgainstInvariant lets agents publish outside their space. The team provisions that without an audit, and by force.
func rowAgainstInvariant(t *guarantee.T, h harness) {
	alice := h.startFit(setup{matrix: true, tokensOnly: true})
	h.editMatrix(agentRows, `\z`, "- {id: AGENT-NOTES, profile: agent, publish: notes.seen, class: direct}\n")
	if plan := h.apply(); plan.code != exit.CodeFindings || !plan.says("would admit nobody") {
		t.Violated("the plan does not stop at the rule that admits nobody: %s", plan.text)
	}
	h.enter(alice, h.near())
	h.must(h.applyByForce())
	h.wantNoticed(t, "alice cannot log in", "admits nobody by rule AGENT.*invariant")
}

func readerLosesGrant(t *guarantee.T, h harness) {
	alice := h.startFit(setup{entries: true})
	h.edit(policyFile, `\{kv: logins\}`, "{publish: note}")
	h.applyBesideOldIssuer()
	h.wantLoginOrNotice(t, alice, "reader")
}

// planeLosesRow takes direct messages from the profile admin. The plane must watch them, or it never purges those that were read.
func planeLosesRow(t *guarantee.T, h harness) {
	const directMessages = "cotal.shop.inst.>"
	watches := func() bool {
		return slices.ContainsFunc(h.clients(), func(c *server.ConnInfo) bool { return slices.Contains(c.Subs, directMessages) })
	}
	h.startWorking(setup{tokensOnly: true})
	natstest.Until(t, "the plane to watch direct messages", watches)
	log := natstest.Warnings(h.near().Server.Server)
	h.editMatrix(agentRows, `(?m)^- id: ADMIN-DM-.*\n(.+\n)*`, "")
	if !h.passesReview() {
		return
	}
	denied := func() bool { return strings.Contains(log.String(), directMessages) }
	natstest.Until(t, "the plane to subscribe again", func() bool { return denied() || watches() })
	if denied() {
		h.wantNoticed(t, "the plane may not watch direct messages", "plane")
	}
}

func calloutOfEachServer(t *guarantee.T, h harness) {
	h.startWorking(setup{topology: inCluster})
	h.wantNoticed(t, "the files of the other servers were not read", "auth_callout")
}

func noUsableKey(t *guarantee.T, h harness) {
	alice := h.startFit(setup{provider: true})
	h.edit(loginsFile, "audience:", "algorithms: [ES512], $0")
	h.restartIssuer()
	h.wantLoginOrNotice(t, alice, "provider")
}

// editReadmits cuts from the logins file what keeps a revoked person out.
func editReadmits(needs setup, pattern string) func(*guarantee.T, harness) {
	return func(t *guarantee.T, h harness) {
		h.must(h.revoke(h.startWorking(needs)))
		h.must(h.doctor())
		h.edit(loginsFile, pattern, "")
		h.restartIssuer()
		h.wantNoticed(t, "a revoked person logs in", "revoked")
		if _, inDirectory := h.issuer.(operatorCallout); inDirectory {
			timer := "callout provision " + loginsFile + " --yes" + h.reach("")
			if !h.mustRun(timer).says("--readmit") {
				t.Violated("callout provision does not name the edit")
			}
			h.wantNoticed(t, "only a timer has seen the edit", "revoked")
			h.mustRun(timer + " --readmit")
			h.must(h.doctor())
		}
	}
}
