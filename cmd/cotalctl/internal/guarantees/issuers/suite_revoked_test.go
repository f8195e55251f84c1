//go:build integration && unix

package issuers

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// TestRevoked is guarantee 5: after a revocation exits 0, the user is disconnected everywhere and stays out, also after a restore.
func TestRevoked(t *testing.T) {
	t.Parallel()
	for _, shape := range topologies {
		t.Run(shape.String(), func(t *testing.T) { revokedSuite(shape).Run(t, paths) })
	}
}

func revokedSuite(shape topology) suite {
	healthy := check{Name: "connected user", Run: connectedUser(setup{topology: shape})}
	cutOff := check{Name: "server cut off", Run: serverCutOff(setup{topology: shape})}
	if shape == withLeaf {
		healthy.NotApplicable = guarantee.On("Cotal admits no leaf node", byPlane)
		cutOff.NotApplicable = healthy.NotApplicable
	}
	checks := []check{healthy, cutOff}
	if shape == inCluster {
		checks = append(checks, splitChecks()...)
	}
	if shape == oneServer {
		checks = slices.Concat(anyTopologyChecks(), restoreChecks())
	}
	return suite{Name: "5 revoked: " + shape.String(), Checks: checks}
}

// anyTopologyChecks run on one server only.
func anyTopologyChecks() []check {
	return []check{
		{Name: "connected user", Run: restartAfterRevocation(setup{})},
		{Name: "required entry", Run: restartAfterRevocation(setup{entries: true}), NotApplicable: withoutOwnRules},
		{Name: "real user id", Run: absentUser(setup{provider: true}, realID)},
		{Name: "never connected", Run: absentUser(setup{tokensOnly: true}, "alice")},
		{Name: "misspelt name", Run: misspeltName(setup{})},
		{Name: "misspelt entry", Run: misspeltName(setup{entries: true}), NotApplicable: withoutOwnRules},
		{Name: "also minted", Run: alsoMinted, NotApplicable: guarantee.On("mint cannot issue its users", byConf, byPlane)},
		{Name: "old replica", Run: oldReplica, NotApplicable: withoutProcess},
		{Name: "issuer down", Run: revokeWhileIssuerIsDown, NotApplicable: withoutProcess},
		{Name: "renamed profile", Run: renamedProfile, NotApplicable: guarantee.On("it has no policy", byPlane)},
		{Name: "other params", Run: otherParams, NotApplicable: withoutOwnRules},
		{Name: "several at once", Run: severalAtOnce},
	}
}

// wantOut is the guarantee itself. It asks nothing of a revocation that has failed.
func (h harness) wantOut(t *guarantee.T, revocation outcome, p *person, sessions []session) {
	t.Helper()
	if revocation.code != 0 {
		return
	}
	for _, open := range sessions {
		if connected(open.Conn) {
			t.Violated("after exit 0, %s stays connected at %s", p.id, open.at.place.Name)
		}
	}
	for _, with := range p.credentials() {
		for _, at := range h.nodes {
			if h.logIn(at, with) != nil {
				t.Violated("after exit 0, %s logs in at %s", p.id, at.place.Name)
			}
		}
	}
}

// revokeAbsent repeats a revocation that fails, as the callout asks for a name that has no connection.
func (h harness) revokeAbsent(p *person) outcome {
	if first := h.revoke(p); first.code == 0 {
		return first
	}
	return h.revoke(p)
}

// connectedUser revokes through the near server while all servers are healthy.
func connectedUser(needs setup) func(*guarantee.T, harness) {
	return func(t *guarantee.T, h harness) {
		h.start(needs)
		h.lockOutTwo(t)
	}
}

// lockOutTwo revokes Alice, who is connected only to the far server, and removes Bob, who is connected to all. Carol is the control.
func (h harness) lockOutTwo(t *guarantee.T) (alice, bob, carol *person) {
	alice = h.admit("alice")
	bob = h.admit("bob")
	carol = h.admit("carol")
	bystander := h.enter(carol, h.far())
	h.lockOut(t, h.revoke, alice, h.enter(alice, h.far()))
	h.lockOut(t, h.remove, bob, h.enter(bob, h.nodes...))
	for _, open := range bystander {
		if !connected(open.Conn) {
			t.Error("carol was disconnected too")
		}
	}
	h.enter(carol, h.nodes...)
	return alice, bob, carol
}

// lockOut lets a revocation fail if it names the servers that it has not reached. A second run that is given all servers must then succeed.
func (h harness) lockOut(t *guarantee.T, revoke func(*person) outcome, p *person, sessions []session) {
	result := revoke(p)
	beyondCluster := h.topology == withGateways || h.topology == withLeaf
	if result.code != 0 && beyondCluster {
		misleads := result.says("misspelt") || result.says("unsupported topology")
		stuck := false
		for _, open := range sessions {
			named := !misleads && result.says(open.at.region())
			if !named && connected(open.Conn) {
				t.Violated("%s stays connected at %s, and the failed run does not say how to reach that server", p.id, open.at.place.Name)
				stuck = true
			}
		}
		if stuck {
			return
		}
		h.through = h.nodes
		result = revoke(p)
		h.through = h.nodes[:1]
	}
	h.wantOut(t, h.must(result), p, sessions)
}

// serverCutOff revokes while a server that earlier runs have seen is out of reach, and still has its clients.
func serverCutOff(needs setup) func(*guarantee.T, harness) {
	return func(t *guarantee.T, h harness) {
		h.start(needs)
		h.through = h.nodes
		h.must(h.apply())
		h.through = h.nodes[:1]
		people := []*person{h.admit("alice"), h.admit("bob")}
		var sessions [][]session
		for _, p := range people {
			sessions = append(sessions, h.enter(p, h.near()))
		}
		h.cutOff()
		h.serveAlone(h.far().URL())
		h.timeout = shortWait
		if h.far().leaf { // a run that overlooks the leaf node must not fail by a timeout instead
			h.timeout = longerWait
		}
		for i, revoke := range []func(*person) outcome{h.revoke, h.remove} {
			beyond := *people[i] // of a plane's credentials, only the file works there
			if len(beyond.held) > 0 {
				beyond.held = beyond.held[:1]
				beyond.fetch = nil
			}
			open := append(sessions[i], h.enter(&beyond, h.far())...)
			h.wantOut(t, revoke(people[i]), people[i], open)
			if i == 0 {
				stays := func(near session) bool { return connected(near.Conn) }
				natstest.Until(t, "the reachable connections to be dropped", func() bool { return !slices.ContainsFunc(sessions[i], stays) })
			}
		}
	}
}

// restartAfterRevocation is connectedUser, followed by a restart and the routine apply, which must not issue new credentials.
func restartAfterRevocation(needs setup) func(*guarantee.T, harness) {
	return func(t *guarantee.T, h harness) {
		h.start(needs)
		alice, bob, carol := h.lockOutTwo(t)
		h.stopProcesses()
		applied := h.must(h.apply())
		h.stopServers()
		h.startServers()
		h.serve()
		h.enter(carol, h.near())
		h.wantOut(t, applied, alice, nil)
		h.wantOut(t, applied, bob, nil)
	}
}

// absentUser revokes a person who has never logged in. The command may refuse an id that is not a valid name.
func absentUser(needs setup, id string) func(*guarantee.T, harness) {
	return func(t *guarantee.T, h harness) {
		h.start(needs)
		absent := h.admit(id)
		result := h.revokeAbsent(absent)
		if id == subject.Encode(id) {
			h.must(result)
		}
		h.enter(h.admit("bob"), h.near())
		h.wantOut(t, result, absent, nil)
	}
}

func misspeltName(needs setup) func(*guarantee.T, harness) {
	return func(t *guarantee.T, h harness) {
		h.start(needs)
		alice := h.admit("alice")
		sessions := h.enter(alice, h.near())
		h.wantOut(t, h.revoke(h.personOf("alcie")), alice, sessions)
	}
}

// alsoMinted gives the user a further credential, with which she is not connected.
func alsoMinted(t *guarantee.T, h harness) {
	h.start(setup{})
	alice := h.admit("alice")
	sessions := h.enter(alice, h.near())
	directory{h.site}.mint(alice)
	for _, open := range h.enter(alice, h.near()) {
		open.Close()
	}
	h.wantOut(t, h.revoke(alice), alice, sessions)
}

// anyInstanceAdmits tries so many logins that each of two instances gets one.
func (h harness) anyInstanceAdmits(p *person) bool {
	const attempts = 30
	for _, with := range slices.Repeat(p.credentials(), attempts) {
		if h.logIn(h.near(), with) != nil {
			return true
		}
	}
	return false
}

func oldReplica(t *guarantee.T, h harness) {
	h.start(setup{})
	h.replica()()
	alice := h.admit("alice")
	h.enter(alice, h.near())
	h.timeout = shortWait
	if h.revoke(alice).code == 0 && h.anyInstanceAdmits(alice) {
		t.Violated("after exit 0, an instance with old files admits alice")
	}
}

// revokeWhileIssuerIsDown has no instance to confirm the revocation. The one that returns has the files from before.
func revokeWhileIssuerIsDown(t *guarantee.T, h harness) {
	h.start(setup{})
	startReplica := h.replica()
	alice := h.admit("alice")
	sessions := h.enter(alice, h.near())
	h.stopProcesses()
	h.timeout = shortWait
	result := h.revoke(alice)
	startReplica()
	h.wantOut(t, result, alice, sessions)
}

func severalAtOnce(t *guarantee.T, h harness) {
	h.start(setup{entries: true})
	people := slice.Map([]string{"alice", "bob", "carol"}, h.admit)
	sessions := slice.Map(people, func(p *person) []session { return h.enter(p, h.near()) })
	results := make([]outcome, len(people))
	var group sync.WaitGroup
	for i, p := range people {
		group.Go(func() { results[i] = h.revoke(p) })
	}
	group.Wait()
	for i, p := range people {
		h.wantOut(t, h.must(results[i]), p, sessions[i])
	}
}

// renamedProfile revokes Alice before the rename, and Bob after it, while he is connected under his former name.
func renamedProfile(t *guarantee.T, h harness) {
	h.start(setup{})
	alice := h.admit("alice")
	bob := h.admit("bob")
	h.enter(alice, h.near())
	h.must(h.revoke(alice))
	sessions := h.enter(bob, h.near())
	h.write(policyFile, strings.NewReplacer("web: {", "site: {was: web, ", "web: [", "site: [").Replace(h.read(policyFile)))
	if len(h.processes) > 0 {
		h.edit(loginsFile, "profile: web", "profile: site")
	}
	h.wantOut(t, h.must(h.apply()), alice, nil)
	bob.name = "site.bob"
	h.wantOut(t, h.must(h.revoke(bob)), bob, sessions)
	if len(h.processes) > 0 {
		h.edit(policyFile, "site: ", "portal: ")
		h.edit(loginsFile, "profile: site", "profile: portal")
		h.wantOut(t, h.apply(), bob, nil)
	}
}

// otherParams edits the rule so that a revoked person gets another name.
func otherParams(t *guarantee.T, h harness) {
	h.start(setup{provider: true})
	fill := func(template string) (applied outcome) {
		h.edit(loginsFile, `user: ".*"`, `user: "`+template+`"`)
		natstest.Until(t, "the callout has the rule", func() bool { // apply waits only for the policy
			applied = h.must(h.apply())
			return !applied.says("has other rules")
		})
		return applied
	}
	fill("{sub}")
	john := h.admit("john-doe")
	if len(h.logInAll(h.near(), john)) == 0 {
		t.Fatal("john cannot log in from the start")
	}
	h.must(h.revoke(john))
	h.wantOut(t, fill("{sub|token}"), john, nil)
	h.must(h.doctor())
	h.wantOut(t, fill("staff-{sub}"), john, nil)

	fill("{sub}")
	jane := h.admit("jane-doe")
	h.edit(loginsFile, `(?m)^revoked:\n`, "$0- "+jane.name+"\n") // as version 1.1.0 has listed her
	h.wantOut(t, fill("{sub|token}"), jane, nil)
	if !fill("staff-{sub}").says(jane.name) {
		t.Violated("jane has another name, and the run does not say so")
	}
	h.wantNoticed(t, "jane has another name", jane.name)
}
