//go:build integration

package issuers

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/login/service"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

const (
	provisionToken  = "0123456789abcdef0123456789abcdef"
	provisionPolicy = "profiles: {web: {publish: a}}\nusers: {web: bob}\n"
	provisionLogins = "logins: shop\ncontract: policy.yaml\nissuers: {site: {bearers: [{name: alice, sha256: %x}]}}\n" +
		"rules: [{id: WEB, issuer: site, profile: web}]\n"
)

// provisionSite is a target of apply and of callout provision.
type provisionSite struct {
	rig.PolicyDir
	work  string
	flags []string // the flags that select the target
}

func newProvisionSite(p rig.PolicyDir, flags ...string) provisionSite {
	s := provisionSite{p, p.TempDir(), flags}
	s.write("logins.yaml", fmt.Sprintf(provisionLogins, sha256.Sum256([]byte(provisionToken))))
	return s
}

func (s provisionSite) path(name string) string { return filepath.Join(s.work, name) }

func (s provisionSite) write(name, text string) string {
	s.Check(os.WriteFile(s.path(name), []byte(text), 0o600))
	return s.path(name)
}

func (s provisionSite) run(code int, want string, args ...string) {
	s.Helper()
	if out, errs := rig.Command(s, code, append(args, s.flags...)...); !strings.Contains(out+errs, want) {
		s.Fatalf("%v: want %q in:\n%s%s", args, want, out, errs)
	}
}

func (s provisionSite) policy(text string, flags ...string) {
	s.Helper()
	s.run(0, "", append([]string{"apply", s.write("policy.yaml", "policy: shop\n"+text), "--yes", "--out", s.work}, flags...)...)
}

func (s provisionSite) provision(code int, want string, flags ...string) {
	s.Helper()
	s.run(code, want, append([]string{"callout", "provision", s.path("logins.yaml"), "--yes", "--out", s.work}, flags...)...)
}

// serve runs the service on the current keys until its connection is closed.
func (s provisionSite) serve(url string) *nats.Conn {
	s.Helper()
	k, err := calloutkeys.Read(s.path(calloutkeys.KeysFile))
	s.Check(err)
	load := func() (*login.Rules, error) { return loader.Load(s.path("logins.yaml"), loader.Options{}) }
	instance, err := service.New(service.Config{Keys: k, Load: load})
	s.Check(err)
	nc := s.connect(url, k.Login())
	s.Check(instance.Start(nc))
	s.Cleanup(func() { _ = instance.Drain() }) // the server may be gone
	return nc
}

func (s provisionSite) connect(url string, options ...nats.Option) *nats.Conn {
	s.Helper()
	nc, err := nats.Connect(url, append(options, nats.NoReconnect(), nats.Timeout(rig.Patience), connect.Quiet())...)
	s.Check(err)
	s.Cleanup(nc.Close)
	return nc
}

func (s provisionSite) login(url string) *nats.Conn {
	s.Helper()
	options := []nats.Option{nats.Token(provisionToken)}
	if s.flags[0] != "--conf" {
		options = append(options, nats.UserCredentials(s.path(calloutkeys.SentinelFile)))
	}
	nc := s.connect(url, options...)
	s.Publishes(nc, "a", "b")
	return nc
}

// provisionTargets runs a test on a directory and on an nsc store, each with a running server.
func provisionTargets(t *testing.T, test func(s provisionSite, into calloutsetup.Target, url string)) {
	t.Run("dir", func(t *testing.T) {
		p := rig.NewPolicyDir(t)
		s := newProvisionSite(p, "--dir", p.Dir)
		s.policy(provisionPolicy)
		rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) { test(s, spacedir.Target{Dir: p.Dir}, url) })
	})
	t.Run("nsc", func(t *testing.T) {
		n := rig.NewNscSite(t)
		s := newProvisionSite(n.PolicyDir, "--nsc", "APP", "--nsc-store", filepath.Dir(n.Target().Dir), "--nsc-keys", n.Target().Keys)
		s.policy(provisionPolicy)
		test(s, n.Target(), n.URL())
	})
}

func TestCalloutProvisionRotates(t *testing.T) {
	t.Parallel()
	provisionTargets(t, func(s provisionSite, _ calloutsetup.Target, url string) {
		s.provision(0, "are applied on")
		s.policy(provisionPolicy + "buckets: {b: {}}")
		s.provision(0, "nothing to write")
		old := s.serve(url)
		alice := s.login(url)
		bob := rig.ConnectWith(s.T, url, s.path("web.bob.creds"))
		s.Publishes(old, "$SYS._INBOX.x", "a")
		s.provision(0, "all keys are replaced", "--rotate")
		natstest.Await(s, func() string {
			if old.IsClosed() && alice.IsClosed() {
				return ""
			}
			return fmt.Sprintf("the old service is %v, its login is %v", old.Status(), alice.Status())
		})
		s.serve(url)
		s.login(url)
		rig.WantServed(s.T, bob)
		natstest.Await(s, func() string { // the server's first PING can overtake its refusal
			if _, err := old.Opts.Connect(); err == nil {
				s.Fatal("the old service user is admitted")
			} else if !errors.Is(err, nats.ErrAuthorization) {
				return fmt.Sprintf("the old service user: got %v, want a refusal", err)
			}
			return ""
		})
	})
}

func TestCalloutProvisionKeepsTheUsersOfAConfiguration(t *testing.T) {
	t.Parallel()
	s := newProvisionSite(rig.NewPolicyDir(t))
	path := s.write("nats.conf", fmt.Sprintf(`listen: "127.0.0.1:-1"
jetstream {store_dir: %q}
authorization {users: [{user: global, password: p}]}
accounts {MAIN {jetstream: enabled, users: [{user: app, password: p}]}, SYS {users: [{user: sys, password: p}]}}
system_account: SYS
`, t.TempDir()))
	s.flags = []string{"--conf", path}
	s.policy(provisionPolicy, "--offline")
	before := natstest.StartConfigured(t, path)
	s.provision(3, "restart the server", "--write", "--server", before.ClientURL())
	if before.Reload() == nil {
		t.Error("the server reloaded auth_callout")
	}
	before.Shutdown()
	s.policy(provisionPolicy+"buckets: {b: {}}", "--offline")
	url := natstest.StartConfigured(t, path).ClientURL()
	s.provision(0, "are applied on", "--server", url)
	s.policy(provisionPolicy+"buckets: {b: {}}", "--server", url)
	for _, user := range []string{"global", "app", "sys"} { // no service runs yet
		s.connect(url, nats.UserInfo(user, "p"))
	}
	js, err := natstest.LegacyJetStream(s.connect(url, nats.UserInfo("app", "p")))
	s.Check(err)
	_, err = js.KeyValue("b")
	s.Check(err)
	s.serve(url)
	s.login(url)
}

func TestCalloutProvisionForMQTT(t *testing.T) {
	t.Parallel()
	broker := rig.NewLoginSite(t)
	s := newProvisionSite(rig.PolicyDir{T: t, Dir: broker.Dir}, "--dir", broker.Dir)
	s.policy("profiles: {web: {publish: a, connection_types: mqtt}}")
	s.provision(0, "default_sentinel")
	broker.Serve("--mqtt")
	s.serve(broker.URLs["nats"])
	for password, want := range map[string]bool{provisionToken: true, "wrong": false} {
		s.Check(os.WriteFile(broker.Creds("web"), []byte("\n"+password+"\n"), 0o600))
		if got := broker.Admits("mqtt", "web"); got != want {
			t.Errorf("password %s: admitted is %t", password, got)
		}
	}
	s.run(0, "", "doctor")
	rig.Command(t, 0, "audit", s.Dir, s.work)
}

func TestCalloutProvisionLeavesARevokedKeyOut(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	s := newProvisionSite(p, "--dir", p.Dir)
	s.policy(provisionPolicy)
	s.provision(0, "")
	d, err := keydir.Open(p.Dir)
	s.Check(err)
	record, err := d.Callout("shop")
	s.Check(err)
	s.run(0, "", "revoke", record.Signers["main"])
	s.provision(3, "removed from its account")
	s.provision(0, "", "--rotate")
}

func TestCalloutProvisionTriesTheRunningServer(t *testing.T) {
	t.Parallel()
	s := newProvisionSite(rig.NewPolicyDir(t))
	s.flags = []string{"--conf", s.write("nats.conf", "listen: \"127.0.0.1:-1\"\naccounts {MAIN {users: [{user: a, password: p}]}}\n")}
	s.policy(provisionPolicy, "--offline")
	s.provision(0, "", "--write", "--offline")
	good, err := os.ReadFile(s.path("nats.conf"))
	s.Check(err)
	for lost, code := range map[string]int{"^": 0, "(?s)auth_callout: {.*?}": 3, "xkey: .*": 3, "max_control_line.*": 3} {
		url := natstest.StartConfigured(t, s.write("nats.conf", regexp.MustCompile(lost).ReplaceAllString(string(good), ""))).ClientURL()
		s.serve(url)
		for range 2 { // the first run repairs the file
			s.provision(code, map[int]string{0: "are applied on", 3: "not active on"}[code], "--write", "--server", url)
			if lost == "max_control_line.*" && serverfacts.LimitsConnectSeparately.HoldsOn(server.VERSION) {
				code = 0 // the server's default has room for a token
			}
		}
	}
}

func TestCalloutProvisionAddsNotesToApplyAndRevoke(t *testing.T) {
	t.Parallel()
	provisionTargets(t, func(s provisionSite, _ calloutsetup.Target, _ string) {
		s.provision(0, "signs logins to account "+map[string]string{"--dir": "main", "--nsc": "APP"}[s.flags[0]])
		next := s.write("next.yaml", "policy: shop\nprofiles: {web: {publish: b}}\nusers: {}\n")
		for _, note := range []string{"at their next login", "cotalctl login revoke"} {
			s.run(0, note, "apply", next, "--plan", "--out", s.work)
		}
		if s.flags[0] == "--dir" {
			s.run(0, "cotalctl login revoke", "revoke", "web.bob")
			s.run(1, "cotalctl login revoke web.alice", "revoke", "web.alice")
		}
	})
}
