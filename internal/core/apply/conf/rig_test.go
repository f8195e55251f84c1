package conf

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	patience  = natstest.Patience
	listen    = "listen: \"127.0.0.1:-1\"\n"
	jetstream = "jetstream {store_dir: 'HERE/js'}\n"
	twoUsers  = "authorization {\n  users: [\n    {user: admin, password: pw}\n    {user: app, password: pw}\n  ]\n}\n"
	web       = "profiles: {web: {publish: \"web.{user}\"}}\n"
	alice     = web + "users: {web: [alice]}\n"
	aliceBob  = web + "users: {web: [alice, bob]}\n"
)

// fixture is a folder with nats.conf, and the servers that are reloaded when apply asks for it.
type fixture struct {
	*testing.T
	dir     string
	now     time.Time
	servers []*natsserver.Server
}

type option func(*Target, *target.Request)

func adopting(logins ...string) option {
	return func(t *Target, _ *target.Request) { t.AdoptLogins = logins }
}
func renewing(names ...string) option { return func(_ *Target, r *target.Request) { r.Renew = names } }
func inAccount(name string) option    { return func(t *Target, _ *target.Request) { t.Account = name } }
func atSteps(hook func(string) error) option {
	return func(_ *Target, r *target.Request) { r.Wrote = hook }
}
func planOnly(_ *Target, r *target.Request) { r.PlanOnly = true }
func forced(_ *Target, r *target.Request)   { r.Force = true }
func noReload(t *Target, r *target.Request) { t.Wait, r.Notes = 0, io.Discard }

func newFixture(t *testing.T, config string) *fixture {
	f := &fixture{T: t, dir: t.TempDir(), now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	f.write("nats.conf", listen+config)
	return f
}

func running(t *testing.T, config string) *fixture {
	f := newFixture(t, config)
	f.start("nats.conf")
	return f
}

func (f *fixture) start(file string) {
	f.servers = append(f.servers, natstest.StartConfigured(f, f.path(file)))
}

func (f *fixture) path(name string) string { return filepath.Join(f.dir, name) }

func (f *fixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) equal(got, want any) {
	f.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		f.Fatalf("(-want +got):\n%s", diff)
	}
}

func (f *fixture) write(name, text string) {
	f.Helper()
	f.check(os.WriteFile(f.path(name), []byte(strings.ReplaceAll(text, "HERE", f.dir)), 0o600))
}

func (f *fixture) read(name string) string {
	f.Helper()
	data, err := os.ReadFile(f.path(name))
	f.check(err)
	return string(data)
}

// edit changes nats.conf by hand.
func (f *fixture) edit(pattern, with string) {
	f.Helper()
	text := f.read("nats.conf")
	f.matches(text, pattern)
	f.write("nats.conf", regexp.MustCompile(pattern).ReplaceAllString(text, with))
}

func (f *fixture) matches(text, pattern string) {
	f.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		f.Fatalf("want %s in:\n%s", pattern, text)
	}
}

func (f *fixture) says(plan *apply.Plan, pattern string) {
	f.Helper()
	f.matches(strings.Join(plan.Lines(), "\n"), pattern)
}

// try runs a policy as the command does. It is named shop unless it has a name.
func (f *fixture) try(policy string, options ...option) (plan *apply.Plan, err error) {
	if !strings.Contains(policy, "policy: ") {
		policy = "policy: shop\n" + policy
	}
	into := Target{Path: f.path("nats.conf"), Wait: patience}
	req := target.Request{Text: []byte(policy), Out: target.Out(f.path("creds")), Timeout: patience, Context: f.Context(),
		Now: func() time.Time { return f.now }, Rand: rand.Reader, Notes: natstest.Reloader(f, f.servers...)}
	if len(f.servers) > 0 {
		req.Server = f.servers[0].ClientURL()
	}
	for _, o := range options {
		o(&into, &req)
	}
	if req.Policy, err = matrix.ParsePolicy("policy.yaml", req.Text); err != nil {
		return nil, err
	}
	r, err := into.Plan(req)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	switch plan = r.Plan(); {
	case len(plan.With(apply.Refused)) > 0:
		return plan, exit.Refused(errors.New(strings.Join(plan.Lines(), "\n")), "")
	case req.PlanOnly:
		return plan, nil
	case plan.Pending():
		return plan, target.InTurn(r.Apply, r.Conclude)
	}
	return plan, r.Conclude()
}

func (f *fixture) plan(policy string) *apply.Plan { return natstest.Must(f.try(policy, planOnly))(f) }

// apply applies a policy, and checks that a second run has nothing to do.
func (f *fixture) apply(policy string, options ...option) *apply.Plan {
	f.Helper()
	plan, err := f.try(policy, options...)
	f.check(err)
	again, err := f.try(policy, append(options, renewing(), planOnly)...)
	if f.check(err); again.Pending() {
		f.Fatalf("a second run has work:\n%s", strings.Join(again.Lines(), "\n"))
	}
	return plan
}

func (f *fixture) refused(want, policy string, options ...option) {
	f.Helper()
	_, err := f.try(policy, options...)
	if e, ok := errors.AsType[*exit.Error](err); !ok || e.Code != exit.CodeFindings {
		f.Fatalf("got %v, want a refusal", err)
	}
	f.matches(err.Error(), want)
}

// key returns the option that logs in with the current seed in a user's file.
func (f *fixture) key(user string) nats.Option {
	f.Helper()
	pair, err := nkeys.ParseDecoratedNKey([]byte(f.read("creds/" + user + ".nk")))
	f.check(err)
	public, _ := pair.PublicKey()
	return nats.Nkey(public, pair.Sign)
}

func siteUser(name string) nats.Option { return nats.UserInfo(name, "pw") }

// connect returns nil if the first server refuses the login.
func (f *fixture) connect(login ...nats.Option) *nats.Conn {
	f.Helper()
	nc, err := nats.Connect(f.servers[0].ClientURL(), append(login, connect.Quiet(), nats.NoReconnect(), nats.Timeout(patience))...)
	if errors.Is(err, nats.ErrAuthorization) {
		return nil
	}
	f.check(err)
	f.Cleanup(nc.Close)
	return nc
}

func (f *fixture) admits(logins ...nats.Option) (out []bool) {
	f.Helper()
	for _, login := range logins {
		out = append(out, f.connect(login) != nil)
	}
	return out
}

// can tries to publish and to subscribe each subject, and lists what the server admits.
func (f *fixture) can(nc *nats.Conn, subjects ...string) string {
	f.Helper()
	var admitted []string
	for _, name := range subjects {
		for _, op := range []string{"pub", "sub"} {
			before := nc.LastError()
			if op == "pub" {
				f.check(nc.Publish(name, nil))
			} else {
				sub, err := nc.SubscribeSync(name)
				f.check(errors.Join(err, sub.Unsubscribe()))
			}
			if f.check(nc.FlushTimeout(patience)); nc.LastError() == before {
				admitted = append(admitted, op+" "+name)
			}
		}
	}
	return strings.Join(admitted, ", ")
}

var sections = regexp.MustCompile(`(?s)[ \t]*# cotalctl begin .*?# cotalctl end \w+\r?\n`)
