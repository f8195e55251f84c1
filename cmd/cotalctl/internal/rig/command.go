package rig

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Patience is how long a test waits for an event.
const Patience = natstest.Patience

// Bounded returns a context that ends after Patience.
func Bounded(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	t.Cleanup(cancel)
	return ctx
}

// Command runs cotalctl in this process, checks the exit code, and returns the output.
func Command(t testing.TB, want int, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	if got := root.Run(args, strings.NewReader(""), &out, &errs); got != want {
		t.Fatalf("cotalctl %s: exit %d, want %d\n%s%s", strings.Join(args, " "), got, want, out.String(), errs.String())
	}
	return out.String(), errs.String()
}

// Planned is a plan, as -o json prints it.
type Planned struct {
	Schema  string
	Applied bool
	Actions []struct {
		Kind, Name, Action string
		Diff               []string
	}
}

// ReadPlan parses a plan, which must have actions.
func ReadPlan(t testing.TB, text string) Planned {
	t.Helper()
	var p Planned
	natstest.OK(t, json.Unmarshal([]byte(text), &p))
	if len(p.Actions) == 0 {
		t.Fatal("plan has no action")
	}
	return p
}

// WantOnlyNone fails unless the plan has actions and all are none.
func WantOnlyNone(t testing.TB, text string) {
	t.Helper()
	for _, a := range ReadPlan(t, text).Actions {
		if a.Action != "none" {
			t.Errorf("%s %s is planned as %s %v", a.Kind, a.Name, a.Action, a.Diff)
		}
	}
}

// Admin connects to one of a space's accounts as a user with all permissions, which no profile has.
func Admin(t testing.TB, d *keydir.Dir, url, space, account string) nats.JetStreamContext {
	t.Helper()
	key, a, err := d.SigningKey(space, account)
	natstest.OK(t, err)
	defer key.Wipe()
	user, err := nkeys.CreateUser()
	natstest.OK(t, err)
	public, err := user.PublicKey()
	natstest.OK(t, err)
	seed, err := user.Seed()
	natstest.OK(t, err)
	claims := jwt.NewUserClaims(public)
	claims.IssuerAccount = a.Public
	claims.Pub.Allow, claims.Sub.Allow = jwt.StringList{">"}, jwt.StringList{">"}
	<-time.After(time.Until(time.Unix(a.Claims.Revocations[jwt.All]+1, 0))) // a revocation covers its whole second
	token, err := claims.Encode(key)
	natstest.OK(t, err)
	nc, err := nats.Connect(url, nats.UserJWTAndSeed(token, string(seed)), nats.Timeout(Patience), nats.MaxReconnects(0))
	natstest.OK(t, err)
	t.Cleanup(nc.Close)
	js, err := natstest.LegacyJetStream(nc)
	natstest.OK(t, err)
	return js
}

// Visit runs the directory's broker during fn. The broker is announced, so commands find it too.
func Visit(t testing.TB, dir string, fn func(d *keydir.Dir, url string)) {
	t.Helper()
	d, err := keydir.Open(dir)
	natstest.OK(t, err)
	s, err := embedded.Start(Bounded(t), embedded.Options{Dir: d, Config: keydir.ServerOptions{Port: -1}, Announce: true})
	natstest.OK(t, err)
	defer func() {
		if err := s.Shutdown(); err != nil {
			t.Error(err)
		}
	}()
	fn(d, s.ClientURL())
}

// Holdings returns every stream, consumer and KV row of an account.
func Holdings(t testing.TB, js nats.JetStreamContext) map[string]string {
	t.Helper()
	out := map[string]string{}
	for s := range js.StreamsInfo() {
		out["stream "+s.Config.Name] = AsJSON(t, s.Config)
		for c := range js.ConsumersInfo(s.Config.Name) {
			out["consumer "+s.Config.Name+"/"+c.Name] = AsJSON(t, c.Config)
		}
		bucket, ok := strings.CutPrefix(s.Config.Name, "KV_")
		if !ok {
			continue
		}
		kv, err := js.KeyValue(bucket)
		natstest.OK(t, err)
		keys, err := kv.Keys()
		if err != nil && !errors.Is(err, nats.ErrNoKeysFound) {
			t.Fatal(err)
		}
		for _, k := range keys {
			e, err := kv.Get(k)
			natstest.OK(t, err)
			out["record "+bucket+"/"+k] = string(e.Value())
		}
	}
	return out
}

// AsJSON returns a value as JSON.
func AsJSON(t testing.TB, v any) string {
	t.Helper()
	data, err := json.Marshal(v)
	natstest.OK(t, err)
	return string(data)
}

// ServeFile is the serve file of the endpoint that tests provision.
var ServeFile = Repo("cmd/cotalctl/internal/root/testdata/serve.yaml")

// OrPanic returns v, or panics with err.
func OrPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
