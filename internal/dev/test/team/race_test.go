//go:build integration && clients && linux

package team_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

const startsAgainNote = "has changed the state or is changing it; this one starts again after it"

// handedOut has every credential that a job has written into a clone, and says whether the server must refuse it.
type handedOut struct {
	*team
	all []*handedCredential
}

type handedCredential struct {
	user    string // without "web."
	text    []byte
	revoked bool
}

// collect adds the new credentials in a clone, whatever their files are called.
func (h *handedOut) collect(c *clone) {
	for _, entry := range must.Get(os.ReadDir(c.dir)) {
		if entry.Name() == ".git" {
			continue
		}
		for _, text := range filesBelow(h.t, c.path(entry.Name())) {
			known := slices.ContainsFunc(h.all, func(k *handedCredential) bool { return bytes.Equal(k.text, text) })
			if !known && bytes.Contains(text, []byte("BEGIN NATS USER JWT")) {
				claims := must.Get(jwt.DecodeUserClaims(must.Get(jwt.ParseDecoratedJWT(text))))
				h.all = append(h.all, &handedCredential{user: strings.TrimPrefix(claims.Name, "web."), text: text})
			}
		}
	}
}

// revoked notes that the server must refuse all that these users have got so far.
func (h *handedOut) revoked(users ...string) {
	for _, k := range h.all {
		k.revoked = k.revoked || slices.Contains(users, k.user)
	}
}

// current returns the users that have a credential which is not revoked.
func (h *handedOut) current() (users []string) {
	for _, k := range h.all {
		if !k.revoked && !slices.Contains(users, k.user) {
			users = append(users, k.user)
		}
	}
	return users
}

// verify asks the server about each credential. The given users must have a current one.
func (h *handedOut) verify(when string, users ...string) {
	h.t.Helper()
	for _, user := range users {
		if !slices.Contains(h.current(), user) {
			h.t.Fatalf("%s: %s has got no credential", when, user)
		}
	}
	for _, k := range h.all {
		if admitted := h.admits(k.text); admitted == k.revoked {
			h.t.Fatalf("%s: a credential of %s: admitted is %t, want %t", when, k.user, admitted, !admitted)
		}
	}
}

// revokeAll shows that the state knows each credential: a revocation by name ends it.
func (h *handedOut) revokeAll(c *clone) {
	h.t.Helper()
	for _, user := range h.current() {
		c.sh(0, "cotalctl revoke web."+user)
		h.revoked(user)
	}
	h.verify("after revoking everybody by name")
}

// raceOrder says how two jobs meet. Unless it is unforced, both have read the state before one of them saves it.
type raceOrder int

const (
	firstLeads  raceOrder = iota // the other one tries to save while this one has the lease
	secondLeads                  // likewise
	bothAtOnce
	unforced
)

type raceResult struct {
	code   int
	output string
}

// runRace runs a script in each of two clones.
func runRace(clones [2]*clone, order raceOrder, scripts [2]string) (results [2]raceResult) {
	var ready, saved [2]chan struct{}
	for i := range clones {
		ready[i], saved[i] = make(chan struct{}), make(chan struct{})
	}
	var jobs sync.WaitGroup
	var runs []func()
	for i, c := range clones {
		isReady, hasSaved := sync.OnceFunc(func() { close(ready[i]) }), sync.OnceFunc(func() { close(saved[i]) })
		if order != unforced {
			c = c.gated(func(moment int) bool {
				if moment%2 == 1 {
					hasSaved()
					return true
				}
				isReady()
				if <-ready[1-i]; order == raceOrder(1-i) {
					<-saved[1-i]
				}
				return true
			})
		}
		runs = append(runs, func() {
			results[i].code, results[i].output = c.try(c.t.Context(), scripts[i])
			isReady()
			hasSaved()
		})
	}
	for _, run := range runs {
		jobs.Go(run)
	}
	jobs.Wait()
	return results
}

func TestRacingClonesLoseNothing(t *testing.T) {
	rounds := 6
	if tier.Long {
		rounds = 100
	}
	onEachStore(t, func(t *testing.T, m *team) {
		const apply = "cotalctl apply policy.yaml --yes --out creds -o json > answer.json"
		revoke := func(user string) string { return "cotalctl revoke web." + user + " -o json > answer.json" }
		var names int
		newName := func() string { names++; return fmt.Sprint("u", names) }
		listed := []string{newName(), newName(), newName(), newName()} // the oldest first
		var minted []string                                            // and not yet revoked
		mint := func() string {
			minted = append(minted, newName())
			return fmt.Sprintf("cotalctl mint web --set user=%s -o %[1]s.creds --no-context", minted[len(minted)-1])
		}
		clones := [2]*clone{m.begin(listed...), m.clone()}
		a, b, h := clones[0], clones[1], &handedOut{team: m}
		a.sh(0, apply)
		h.collect(a)

		began, overlaps, refusals := time.Now(), 0, 0
		for round := range rounds {
			var scripts [2]string
			var ended []string // users whose credentials this round revokes
			commit := func(remove int) {
				ended = append(ended, listed[remove])
				listed = append(slices.Delete(listed, remove, remove+1), newName())
				a.commit(policy(listed...))
			}
			revokeMinted := func() string {
				ended, minted = append(ended, minted[0]), minted[1:]
				return revoke(ended[len(ended)-1])
			}
			kind := round % 6
			order := raceOrder((round/6 + round + slices.Index(stores, m.storeKind())) % 4) // each kind gets each order
			switch kind {
			case 0:
				scripts = [2]string{mint(), mint()}
			case 1:
				commit(0)
				scripts = [2]string{apply, mint()}
			case 2: // the revoked user stays in the policy
				commit(0)
				scripts, ended = [2]string{apply, revoke(listed[0])}, append(ended, listed[0])
			case 3:
				scripts = [2]string{revokeMinted(), revokeMinted()}
			default: // two commits that are both new, and the newer one removes whom the older one adds
				commit(0)
				b.sh(0, "git pull -q")
				commit(len(listed) - 1)
				scripts = [2]string{apply, apply}
			}

			when := fmt.Sprintf("round %d, order %d, %q", round, order, scripts)
			results := runRace(clones, order, scripts)
			overlapped := strings.Contains(results[0].output+results[1].output, startsAgainNote)
			if overlapped {
				overlaps++
			}
			for i, r := range results {
				switch older := kind >= 4 && i == 1; {
				case older && r.code == 3 && strings.Contains(r.output, "this checkout is out of date") && order != secondLeads:
					refusals++
				case r.code != 0, older && order == firstLeads:
					t.Fatalf("%s: job %d exits with %d: %+v", when, i, r.code, results)
				case strings.Contains(scripts[i], "-o json"):
					if text := must.Get(os.ReadFile(clones[i].path("answer.json"))); !json.Valid(text) {
						t.Fatalf("%s: job %d has not printed one JSON document:\n%s", when, i, text)
					}
				}
				h.collect(clones[i])
			}
			if revokes := kind == 2 || kind == 3; !overlapped && order != unforced && !revokes { // a revocation waits for nobody
				t.Fatalf("%s: no job started again: %+v", when, results)
			}
			h.revoked(ended...)
			h.verify(when, slices.Concat(minted, listed[1:])...)
		}
		t.Logf("%d rounds in %v, %d with an overlap; %d old checkouts refused; %d credentials",
			rounds, time.Since(began).Round(time.Second), overlaps, refusals, len(h.all))

		// The state agrees with the server and with the newest commit.
		fresh, credentials := m.clone(), len(h.all)
		fresh.sh(0, "cotalctl apply policy.yaml --yes --out creds", "nothing to do")
		if h.collect(fresh); len(h.all) != credentials {
			t.Errorf("the state has %d credentials that no job has handed out", len(h.all)-credentials)
		}
		h.verify("at the end")
		h.revokeAll(fresh)
	})
}

// A run that waits for the store must not keep a revocation from being confirmed.
func TestRevokeBesideEachSaveOfAnApply(t *testing.T) {
	t.Parallel()
	const revocations = 3
	m := newTeam(t, "s3")
	c, h := m.beginWithCredentials("stays", "leaves", "u0", "u1", "u2")
	c.commit(policy("stays", "u0", "u1", "u2"))
	other := m.clone()
	var saves atomic.Int64
	c.gated(func(moment int) bool {
		if moment%2 == 1 || saves.Add(1) > revocations {
			return true
		}
		code, out := other.try(t.Context(), fmt.Sprint("cotalctl revoke web.u", moment/2))
		if code != 0 {
			t.Errorf("revoke before save %d: exit code %d:\n%s", moment/2, code, out)
		}
		return true
	}).sh(0, applyWithOut)
	h.revoked("leaves", "u0", "u1", "u2")
	for range 2 { // the entries wait with their denials, until an apply writes them
		c.sh(0, "COTALCTL_QUIET_WAIT=1m cotalctl log | grep -c '^- credential of web.u'", `\A3\n`)
		c.sh(0, applyWithOut)
	}
	h.verify("at the end", "stays")
}
