//go:build integration

// Package needs compares what the contract says that cotalctl's processes need with their traffic in a real run.
//
// If a process starts to use another profile or row, state that under processes in matrix/cotal-v0.5/contract.yaml. If a stated row is not
// seen, give the process such work in workload_test.go. A row that its code cannot use is unused in the contract. One that
// this run cannot reach goes into unreached.
package needs

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// people are the profiles that no process may borrow.
var people = []string{"agent", "observer", "admin", "operator"}

// outside has the logins that owe nothing to the contract, so that no edit can take a grant from them.
var outside = []need{
	{"plane", "callout", ""}, // its permissions are fixed, although a profile has the same name
	{"plane", "cotalctl-rescue", ""},
	{"provisioner", "cotalctl-plan", ""},
	{"provisioner", "cotalctl-rescue", ""},
}

// largestFixture is the one login with a person's profile: doctor --active tries whether the server takes the longest CONNECT line. It may
// not publish or subscribe.
var largestFixture = need{"doctor", "agent", ""}

const (
	otherProfile = "the process uses the row only with another profile, and unused cannot say that"
	manyDurables = "only for a stream that reaches the server's default limit of consumers"
	leafNodes    = "only to measure an account's JWT before it crosses a leaf node connection"
	idleRole     = "the profile has a role, but no command logs in with it under this contract"
)

// unreached has the stated needs that the run does not show. Without rows, it means the whole profile.
var unreached = []struct{ process, profile, rows, why string }{
	{"doctor", "probe", "", idleRole},
	{"evictor", "evictor", "OWN-INBOX", otherProfile},
	{"plane", "auth-listener", "OWN-INBOX", otherProfile},
	{"plane", "doctor", "DOCTOR-CLAIMS", leafNodes},
	{"plane", "lifecycle-minter", "MAPPING-GET MAPPING-INFO", otherProfile},
	{"plane", "provisioner", "PROV-USAGE PROV-USAGE-AUTHORITY", manyDurables},
	{"plane", "read-mediator", "CONTRACT-READ", otherProfile},
	{"provisioner", "doctor", "DOCTOR-CLAIMS", leafNodes},
	{"provisioner", "inspector", "", "only to move a stream of an earlier release to interest retention"},
	{"provisioner", "provisioner", "PROV-USAGE PROV-USAGE-AUTHORITY", manyDurables},
	{"provisioner", "replica-scaler", "", "only to raise the replicas, in a cluster"},
	{"provisioner", "teardown", "", idleRole},
	{"services", "admission-mediator", "OBLIG-REJECT", "only if a target or a policy changes amid an admission"},
	{"services", "goal-writer", "COMMIT-FACTS COMMIT-MIGRATION COMMIT-RECORDS", otherProfile},
	{"services", "session-serve", "OWN-INBOX", otherProfile},
}

func TestProcessesUseWhatTheyState(t *testing.T) {
	t.Parallel()
	full := newSite(t, builtIn, "single", 0)
	full.runOutOfRoom()
	busy := newSite(t, builtIn, "split", bound)
	busy.work()

	c := busy.space.Contract
	readers := []*reader{newReader(full), newReader(busy)}
	used := map[need]string{}
	natstest.Await(t, func() string { // some work goes on in the background
		for _, r := range readers {
			maps.Copy(used, r.read())
		}
		if wrong := unexpected(c, used); len(wrong) > 0 {
			t.Fatal(strings.Join(append(wrong, unseen(c, used)...), "\n"))
		}
		return strings.Join(unseen(c, used), "\n")
	})
	for _, s := range []*site{full, busy} {
		accepted := must(s.server.Varz(nil))(t).TotalConnections
		seen := s.tap.traffic()
		if accepted > seen.connections {
			t.Errorf("the server has had %d connections, but the tap only %d", accepted, seen.connections)
		}
		equal(t, "permission violations", nil, seen.violations)
	}
	rows := slice.Filter(stated(c), func(n need) bool { return n.row != "" })
	left := len(slice.Filter(rows, listed))
	t.Logf("%d rows are stated, %d seen and %d listed", len(rows), len(rows)-left, left)
	t.Run("wrong statements", func(t *testing.T) { testWrongStatements(t, c, used) })
}

func testWrongStatements(t *testing.T, right *contract.Contract, used map[need]string) {
	profiles := right.Processes["evictor"]
	unused := right.Unused["evictor"]
	for _, test := range []struct {
		name             string
		profiles, unused []string
		want             []string
	}{
		{"a profile is missing", []string{"evictor", "membership-observer"}, unused,
			[]string{"not stated: evictor connection-evictor", "not stated: evictor connection-evictor EVICT", "not stated: evictor connection-evictor OWN-INBOX"}},
		{"a profile too many", append([]string{"probe"}, profiles...), unused, []string{"not seen: evictor probe", "not seen: evictor probe OWN-INBOX"}},
		{"a used row is called unused", profiles, append([]string{"EVICT"}, unused...), []string{"not stated: evictor connection-evictor EVICT"}},
		{"an unused row is called needed", profiles, nil, []string{"not seen: evictor membership-observer OBSERVER-EVENTS"}},
	} {
		c := *right
		c.Processes = maps.Clone(c.Processes)
		c.Processes["evictor"] = test.profiles
		c.Unused = maps.Clone(c.Unused)
		c.Unused["evictor"] = test.unused
		var got []string
		for _, line := range slices.Concat(unexpected(&c, used), unseen(&c, used)) {
			finding, _, _ := strings.Cut(line, " (")
			got = append(got, finding)
		}
		equal(t, test.name, test.want, got)
	}
}

func TestStatementsNameWhatExists(t *testing.T) {
	c := needs.BuiltIn(builtIn)
	for _, profile := range people {
		equal(t, "the processes that log in as "+profile, "", strings.Join(needs.Processes(c, profile, ""), " "))
	}
	needed := stated(c)
	for _, u := range unreached {
		for row := range strings.SplitSeq(u.rows, " ") {
			if n := (need{u.process, u.profile, row}); !slices.Contains(needed, n) {
				t.Errorf("listed, but not stated: %s (%s)", n, u.why)
			}
		}
	}
	whole := *c
	whole.Unused = nil
	granted := stated(&whole)
	for process, rows := range c.Unused {
		for _, row := range rows {
			if !slices.ContainsFunc(granted, func(n need) bool { return n.process == process && n.row == row }) {
				t.Errorf("no profile of the %s has the unused row %s", process, row)
			}
		}
	}
}

// stated returns each login and row that a contract says a process needs.
func stated(c *contract.Contract) (all []need) {
	for _, profile := range sorted.Keys(c.Profiles) {
		rows := []string{""}
		for row := range c.RowsOf(profile) {
			if !row.Deny {
				rows = append(rows, row.ID)
			}
		}
		for _, row := range rows {
			for _, process := range needs.Processes(c, profile, row) {
				all = append(all, need{process, profile, row})
			}
		}
	}
	return all
}

func listed(n need) bool {
	for _, u := range unreached {
		if u.process == n.process && u.profile == n.profile && (u.rows == "" || slices.Contains(strings.Fields(u.rows), n.row)) {
			return true
		}
	}
	return false
}

// unexpected returns what a run should not have used.
func unexpected(c *contract.Contract, used map[need]string) (lines []string) {
	all := stated(c)
	for n, example := range used {
		what := n.String() + " (" + example + ")"
		switch {
		case n == largestFixture || slices.Contains(outside, need{n.process, n.profile, ""}):
		case slices.Contains(people, n.profile):
			lines = append(lines, "a person's profile: "+what)
		case !slices.Contains(all, n):
			lines = append(lines, "not stated: "+what)
		case listed(n):
			lines = append(lines, "listed, but seen: "+what)
		}
	}
	return sorted.Set(lines)
}

// unseen returns what a run should have used too.
func unseen(c *contract.Contract, used map[need]string) (lines []string) {
	for _, n := range stated(c) {
		if used[n] == "" && !listed(n) {
			lines = append(lines, "not seen: "+n.String())
		}
	}
	return sorted.Set(lines)
}
