package space

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A running process renews a system credential each time that half of its lifetime is over. The process lives through the last five
// hours in a bubble. The server has the real clock, so for it the first credential has expired.
func TestKeepSystemRenewsLater(t *testing.T) {
	t.Parallel()
	start := time.Now().Add(-5 * time.Hour).Truncate(time.Second)
	d := dirWithSystemUser(t, start, 4*time.Hour)
	creds := natstest.Must(d.Creds("", "user"))(t)
	broker := natstest.Must(embedded.Start(t.Context(), embedded.Options{Dir: d, Config: keydir.ServerOptions{Port: -1}}))(t)
	t.Cleanup(func() { natstest.OK(t, broker.Shutdown()) })
	first := natstest.Must(os.ReadFile(creds))(t)

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(start))
		var notes strings.Builder
		var random breakableRandom
		env := &Env{Context: t.Context(), Now: time.Now, Rand: &random, Notes: &notes}
		stop := KeepSystem(env, Request{Dir: d.Path(), Timeout: time.Minute}, broker)
		defer stop()
		for _, step := range []struct {
			name          string
			before        func()
			until, issued time.Duration // since the start
			warnings      int
		}{
			{"not due", func() {}, 119 * time.Minute, 0, 0},
			{"due", func() {}, 121 * time.Minute, 2 * time.Hour, 0},
			{"due again, and failing", func() { random.broken.Store(true) }, 241 * time.Minute, 2 * time.Hour, 1},
			{"retried", func() { random.broken.Store(false) }, 5 * time.Hour, 241*time.Minute + 15*time.Second, 1},
			{"stopped", stop, 24 * time.Hour, 241*time.Minute + 15*time.Second, 1},
		} {
			step.before()
			time.Sleep(time.Until(start.Add(step.until)))
			synctest.Wait()
			got := []any{timeOfIssue(t, creds).Sub(start), strings.Count(notes.String(), "are not renewed")}
			if diff := cmp.Diff([]any{step.issued, step.warnings}, got); diff != "" {
				t.Errorf("%s: time of issue and warnings (-want +got):\n%s%s", step.name, diff, &notes)
			}
		}
	})

	for _, tt := range []struct {
		name  string
		creds nats.Option
		want  error
	}{
		{"first", nats.UserCredentialBytes(first), nats.ErrAuthorization},
		{"newest", nats.UserCredentials(creds), nil},
	} {
		nc, err := nats.Connect(broker.ClientURL(), tt.creds, nats.Timeout(time.Minute))
		if !errors.Is(err, tt.want) {
			t.Errorf("login with the %s credential: got %v, want %v", tt.name, err, tt.want)
		}
		nc.Close()
	}
}

// breakableRandom makes a renewal fail while broken is set.
type breakableRandom struct{ broken atomic.Bool }

func (r *breakableRandom) Read(p []byte) (int, error) {
	if r.broken.Load() {
		return 0, errors.New("no randomness")
	}
	return rand.Read(p)
}

// dirWithSystemUser makes a directory with the system credential creds/user.creds.
func dirWithSystemUser(t *testing.T, now time.Time, lifetime time.Duration) *keydir.Dir {
	t.Helper()
	mintUser := func(by keydir.SystemIssuer) (map[string][]byte, error) {
		key := natstest.Must(nkeys.CreateUser())(t)
		c := jwt.NewUserClaims(natstest.Must(key.PublicKey())(t))
		c.IssuerAccount, c.Expires = by.Account, now.Add(lifetime).Unix()
		c.Pub.Allow.Add("$SYS.REQ.SERVER.PING.VARZ")
		text, err := jwt.FormatUserConfig(natstest.Must(keydir.SignUser(c, by.Key, now))(t), natstest.Must(key.Seed())(t))
		return map[string][]byte{"user": text}, err
	}
	d, _, err := keydir.Ensure(t.Context(), filepath.Join(t.TempDir(), "dir"), keydir.Options{Now: now, Rand: rand.Reader, MintSystem: mintUser})
	natstest.OK(t, err)
	return d
}

func timeOfIssue(t *testing.T, creds string) time.Time {
	t.Helper()
	token := natstest.Must(jwt.ParseDecoratedJWT(natstest.Must(os.ReadFile(creds))(t)))(t)
	return time.Unix(natstest.Must(jwt.DecodeUserClaims(token))(t).IssuedAt, 0)
}
