package spaces_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
	"github.com/cotalctl/cotalctl/spaces"
)

// version returns a policy in which each profile publishes on two subjects that have the version's number. The key of web has its
// permissions. A template cannot have a queue group beside a placeholder, so the credentials of batch carry their own.
func version(n int) spaces.Policy {
	return spaces.Policy{Force: true, Text: fmt.Appendf(nil, `
policy: shop
profiles:
  web: {publish: ["a%[1]d.{user}", "b%[1]d.{user}"]}
  batch:
    params: {user: list}
    publish: ["a%[1]d.{user}", "b%[1]d.{user}"]
    subscribe: {subject: "jobs.{user}", queue: q}
`, n)}
}

// running applies a policy to a new directory, and starts a server for it.
func running(t *testing.T, policy spaces.Policy) (*spaces.Dir, spaces.Config) {
	t.Helper()
	config := spaces.Config{Dir: filepath.Join(t.TempDir(), "d")}
	must.Get(must.Get(spaces.Open(config)).Apply(t.Context(), policy))
	broker := startServer(filepath.Join(config.Dir, "server.conf"))
	t.Cleanup(func() {
		broker.Shutdown()
		broker.WaitForShutdown()
	})
	config.Server = broker.ClientURL()
	return must.Get(spaces.Open(config)), config
}

// minted is a credential, with the versions that were committed when its Mint began and begun when it ended.
type minted struct {
	*spaces.Credential
	user     string
	from, to int
}

func TestMintWhileApplyingAndRevoking(t *testing.T) {
	const minters, versions = 16, 6
	dir, config := running(t, version(0))
	var committed, begun atomic.Int64
	var mu sync.Mutex
	var all []minted
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	progress := make(chan *spaces.Credential)
	// More credentials make each step slower, which gives time for yet more. So all minters but one wait for the next step after a few.
	const mintsPerStep = 3
	ahead := func(minter, n int) bool { return minter > 0 && n >= mintsPerStep*int(begun.Load()+committed.Load()) }
	var wg sync.WaitGroup
	for g := range minters {
		wg.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				for ahead(g, n) && ctx.Err() == nil {
					time.Sleep(5 * time.Millisecond)
				}
				m := minted{user: fmt.Sprintf("u%dn%d", g, n), from: int(committed.Load())}
				user := spaces.User{Profile: "web", Params: map[string]any{"user": m.user}}
				if g%2 == 1 {
					user = spaces.User{Profile: "batch", Params: map[string]any{"user": []string{m.user, "other"}}}
				}
				var err error
				m.Credential, err = dir.Mint(t.Context(), "", user)
				if err != nil {
					t.Errorf("mint %s: %v", m.user, err)
					stop()
					return
				}
				m.to = int(begun.Load())
				mu.Lock()
				all = append(all, m)
				mu.Unlock()
				select { // the pause keeps the number of credentials small
				case progress <- m.Credential:
				case <-time.After(25 * time.Millisecond):
				}
			}
		})
	}
	revoked := map[string]bool{}
	for n := 1; n <= versions && ctx.Err() == nil; n++ {
		begun.Store(int64(n))
		if _, err := dir.Apply(ctx, version(n)); err != nil {
			t.Errorf("apply version %d: %v", n, err)
		}
		committed.Store(int64(n))
		select {
		case cred := <-progress:
			revoked[cred.Key] = true
			if _, err := dir.Revoke(ctx, "", cred.Key); err != nil {
				t.Errorf("revoke: %v", err)
			}
		case <-ctx.Done():
		}
	}
	stop()
	wg.Wait()
	checkMinted(t, dir, config, all, revoked, versions)
}

func checkMinted(t *testing.T, dir *spaces.Dir, config spaces.Config, all []minted, revoked map[string]bool, last int) {
	onRecord := map[string]bool{}
	for _, i := range must.Get(must.Get(keydir.Open(config.Dir)).Issued("shop", time.Now())) {
		onRecord[i.User] = true
	}
	overlapping, full, admitted := 0, 0, 0
	for _, m := range all {
		grants := func(n int) []string {
			return []string{fmt.Sprintf("a%d.%s", n, m.user), fmt.Sprintf("b%d.%s", n, m.user)}
		}
		if !onRecord[m.Key] {
			t.Errorf("%s is not on record", m.Name)
		}
		if m.to > m.from {
			overlapping++
		}
		current := true // the server must admit it
		if own := must.Get(jwt.DecodeUserClaims(m.JWT())).Pub.Allow; len(own) > 0 {
			full++
			n := m.from
			for n <= m.to && !(own.Contains(grants(n)[0]) && own.Contains(grants(n)[1])) {
				n++
			}
			if n > m.to {
				t.Errorf("%s has %v, which is of no version from %d to %d", m.Name, own, m.from, m.to)
			}
			current = n == last
		}
		nc, err := dir.Connect(t.Context(), m.Credential)
		if want := current && !revoked[m.Key]; (err == nil) != want {
			t.Errorf("%s, minted in versions %d to %d: connecting gives %v, want admitted: %t", m.Name, m.from, m.to, err, want)
		}
		if err != nil {
			continue
		}
		admitted++
		ctx, cancel := context.WithTimeout(t.Context(), natstest.Patience)
		me := must.Get(whoami.Login{}.Ask(ctx, nc))
		cancel()
		if !slices.ContainsFunc(grants(last), me.Allows) || slices.ContainsFunc(grants(last-1), me.Allows) {
			t.Errorf("the server does not give %s the permissions of the last version", m.Name)
		}
		nc.Close()
	}
	t.Logf("%d credentials, %d during an apply, %d with their own permissions, %d admitted", len(all), overlapping, full, admitted)
	if overlapping == 0 || full == 0 || admitted == 0 || len(revoked) == 0 {
		t.Error("the run shows too little")
	}
}
