//go:build integration && unix

package changes

import (
	"errors"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/spaces"
)

// This file has the ways to agree to a harm that only some paths have.

// siteWithHarm has four orders, and a design that would keep three.
func siteWithHarm(t *testing.T, path changePath) *site {
	s := newSite(t, path)
	s.deployWithBacklog()
	s.streams["ORDERS"]["max_msgs"] = 3
	s.commit()
	return s
}

func (s *site) wantOrders(want uint64) {
	s.Helper()
	if got := s.stores()["ORDERS"].State.Msgs; got != want {
		s.Fatalf("the stream has %d messages, want %d", got, want)
	}
}

func TestOfferedConsentHasNoPassword(t *testing.T) {
	t.Parallel()
	s := siteWithHarm(t, confPath{})
	login := strings.Replace(s.url(), "//", "//sys:pw@", 1)
	for _, server := range [][]string{{"--server", login}, {"--server=" + login}} {
		run := s.run(s.path.command(), s.path.target(), s.path.delivery(), s.path.patience(s.wait), server).want(3)
		rig.WantMatch(t, run.stdout, `[ =]URL --force-only ORDERS:`, true)
		rig.WantMatch(t, run.stdout+run.stderr, `:pw`, false)
	}
}

func TestBatchNeedsForce(t *testing.T) {
	t.Parallel()
	s := siteWithHarm(t, contractPath{})
	batch := func(keys string) outcome {
		s.write("lines.jsonl", `{"command": "provision space", "space": "shop", "contract": "contract"`+keys+"}\n")
		return s.run([]string{"batch", "lines.jsonl"}, s.path.target(), s.connection())
	}
	rig.WantMatch(t, batch("").want(3).stdout, `"status":"refused".*deletes 1 message \(it holds 4 messages\)`, true)
	s.wantOrders(4)
	batch(`, "force": true`).want(0)
	s.wantOrders(3)
}

// The same limit needs consent in the contract, and none as a flag. Only the size deletes here, because --max-age is at least an hour.
func TestLimitFlagsAreConsent(t *testing.T) {
	t.Parallel()
	s := newSite(t, contractPath{})
	s.streams["ORDERS"]["max_age"] = "30d"
	s.streams["ORDERS"]["max_bytes"] = 32 << 20
	s.deploy()
	js := s.path.stranger(s)
	for range 17 {
		natstest.Must(js.Publish("orders.large", make([]byte, 1_000_000)))(t)
	}
	s.streams["ORDERS"]["max_bytes"] = 16 << 20
	rig.WantMatch(t, s.change().want(3).stdout, `max_bytes deletes about 1 message .*\[needs --force\]`, true)
	s.wantOrders(17)

	s.streams["ORDERS"]["max_bytes"] = 32 << 20
	run := s.change("--max-bytes", "16MiB", "--max-age", "1h").want(0)
	rig.WantMatch(t, run.stdout, `max_bytes deletes about 1 message `, true)
	rig.WantMatch(t, run.stdout, `max_age deletes nothing now`, true)
	s.wantOrders(16)
}

// libraryCall makes the change of a site with package spaces.
type libraryCall func(dir *spaces.Dir, force bool, only ...string) (*spaces.Result, error)

func TestConsentToProvision(t *testing.T) {
	t.Parallel()
	s := siteWithHarm(t, contractPath{})
	s.checkLibraryConsent(func(dir *spaces.Dir, force bool, only ...string) (*spaces.Result, error) {
		return dir.Provision(t.Context(), "shop", spaces.Provisioning{Contract: s.file("contract"), Force: force, ForceOnly: only})
	})
}

func TestConsentToApply(t *testing.T) {
	t.Parallel()
	s := siteWithHarm(t, dirPath{})
	s.checkLibraryConsent(func(dir *spaces.Dir, force bool, only ...string) (*spaces.Result, error) {
		return dir.Apply(t.Context(), spaces.Policy{File: s.file("policy.yaml"), Out: s.file("delivered"), Force: force, ForceOnly: only})
	})
}

func (s *site) checkLibraryConsent(call libraryCall) {
	dir := natstest.Must(spaces.Open(spaces.Config{Dir: s.file("prod.cotal"), Server: s.url(), Timeout: s.wait}))(s)
	refusedWord := func(only ...string) string {
		s.Helper()
		result, err := call(dir, false, only...)
		if !errors.Is(err, spaces.ErrRefused) || result == nil {
			s.Fatalf("got %v and %v, want a plan and its refusal", result, err)
		}
		harmful := slice.Filter(result.Changes, func(c spaces.Change) bool { return c.NeedsForce })
		if len(harmful) != 1 {
			s.Fatalf("got %+v, want one harm", result.Changes)
		}
		return harmful[0].Consent
	}
	word := refusedWord()
	s.wantOrders(4)
	natstest.Must(call(dir, false, word))(s)
	s.wantOrders(3)

	s.streams["ORDERS"]["max_msgs"] = 2
	s.commit()
	refusedWord(word)
	s.wantOrders(3)
	natstest.Must(call(dir, true))(s)
	s.wantOrders(2)
}
