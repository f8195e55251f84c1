//go:build clients

package interop

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
)

const drivers = "testdata/programs"

var (
	violation     = regexp.MustCompile(`(Publish|Subscription) Violation.*|Removed sub .* not authorized`)
	mqttListening = regexp.MustCompile(`Listening for MQTT clients on \S+:(\d+)`)
)

// buildForeign is build, with the Go programs of the drivers' module.
func buildForeign(t *testing.T) programs {
	t.Helper()
	for _, needed := range []string{"node", "mosquitto_pub", "mosquitto_sub"} {
		must(exec.LookPath(needed))(t)
	}
	if _, err := os.Stat(drivers + "/node_modules"); err != nil {
		t.Fatalf("%v: run npm ci there, or make clients", err)
	}
	built := build(t)
	built.foreign = []string{must(binaries.Build("interop/" + drivers + "/watermill"))(t), must(binaries.Build("interop/" + drivers + "/gocloud"))(t),
		must(binaries.Pinned(drivers, "github.com/nats-io/nats-surveyor"))(t)}
	return built
}

// foreignSite is a running stock server with the logins of one case, other users and a stream of theirs.
type foreignSite struct {
	foreignCase
	*terminal
	server        *shellJob
	url, mqttPort string
	target        string                   // the flags of apply that name the configuration or the store
	login         func(user string) string // the variables that a user logs in with
	reissues      bool                     // apply replaces credentials; the user former-NAME has the old one
	running       map[string]*shellJob     // by user
	rounds        int
	excused       int // how many rounds of the running programs may have failed
}

func newForeignSite(t *testing.T, built programs, c foreignCase) *foreignSite {
	s := &foreignSite{foreignCase: c, terminal: newTerminal(t, built), running: map[string]*shellJob{}}
	s.exports = fmt.Sprintf("export DRIVERS=%q HTTP=%s NO_COLOR=1\n", must(filepath.Abs(drivers))(t), s.address)
	scripts := map[string]string{"prepare": "nats stream add ORDERS --subjects 'orders.events.>' --defaults\n" + c.prepare}
	for _, l := range c.logins {
		scripts[l.user], scripts["forbidden-"+l.user] = l.script, "exec "+l.forbidden
	}
	// A file that this process writes could still be open in a child of a parallel test, and then could not be run.
	for name, script := range scripts {
		check(t, s.write(name+".sh", "#!/usr/bin/env bash\nset -eo pipefail\n"+script+"\n"))
	}
	s.must(t, `for file in *.sh; do install "$file" "${file%.sh}"; done`)
	t.Cleanup(func() {
		if text, err := os.ReadFile(filepath.Join(s.home, "policy.yaml")); err == nil && (t.Failed() || testing.Verbose()) {
			t.Logf("the policy:\n%s", text)
		}
	})
	return s
}

func (s *foreignSite) account() string {
	if s.system {
		return "SYS"
	}
	return "APP"
}

func newConfSite(t *testing.T, built programs, c foreignCase) *foreignSite {
	s := newForeignSite(t, built, c)
	users := map[string]string{}
	for _, l := range c.logins {
		users[s.account()] += fmt.Sprintf("      {user: %s, password: secret-%[1]s}  # since 2021\n", l.user)
	}
	s.serve(t, fmt.Sprintf(`accounts {
  APP {
    jetstream: enabled
    users: [
      {user: admin, password: secret-admin}
%s      {user: billing, password: secret-billing, permissions: {publish: "billing.>"}}
    ]
  }
  SYS {
    users: [
%s      {user: sys, password: secret-sys}
    ]
  }
}
system_account: SYS
`, users["APP"], users["SYS"]))
	s.target = "--conf nats.conf --account APP"
	s.login = func(user string) string {
		return fmt.Sprintf("NATS_USER=%s NATS_PASSWORD=secret-%[1]s MQTT='-h 127.0.0.1 -p %s -u %[1]s -P secret-%[1]s'", user, s.mqttPort)
	}
	return s
}

func newNscSite(t *testing.T, built programs, c foreignCase) *foreignSite {
	s := newForeignSite(t, built, c)
	s.must(t, `set -e
		nsc add operator ACME --sys --generate-signing-key
		nsc add account APP
		nsc edit account APP --js-disk-storage -1 --js-mem-storage -1
		nsc add user -a APP billing --allow-pub 'billing.>'
		nsc add user -a APP admin
		nsc generate creds -a APP -n admin > admin.creds`)
	for _, l := range c.logins {
		s.must(t, fmt.Sprintf("nsc add user -a %s %s --bearer=%t && nsc generate creds -a %[1]s -n %[2]s | tee %[2]s.creds > former-%[2]s.creds",
			s.account(), l.user, c.mqtt))
	}
	s.serve(t, s.must(t, "nsc generate config --nats-resolver"))
	s.must(t, "nsc push -a APP -u "+s.url)
	s.target, s.reissues = "--nsc APP --out creds", true
	s.login = func(user string) string {
		return fmt.Sprintf(`NATS_CREDS=%s.creds MQTT="-h 127.0.0.1 -p %s -u %[1]s -P $(sed -n 2p %[1]s.creds)"`, user, s.mqttPort)
	}
	return s
}

func (s *foreignSite) serve(t *testing.T, accounts string) {
	config := "server_name: n1\nlisten: \"127.0.0.1:-1\"\npid_file: nats.pid\njetstream {store_dir: data}\n"
	if s.mqtt {
		config += "mqtt {listen: \"127.0.0.1:-1\"}\ntrace: true\n"
	}
	check(t, s.write("nats.conf", config+accounts))
	s.server = s.start(t, `nats-server -c "$PWD/nats.conf"`)
	s.server.await(t, ready.String(), 1)
	s.url = "nats://" + listening.FindStringSubmatch(s.server.text())[1]
	if s.mqtt {
		s.mqttPort = mqttListening.FindStringSubmatch(s.server.text())[1]
	}
}

// as returns the start of a line that runs a program as a user.
func (s *foreignSite) as(user string) string {
	return fmt.Sprintf("env NATS_URL=%s ROUND=%d %s ", s.url, s.rounds, s.login(user))
}

// must runs a line that has to succeed, and returns its standard output.
func (s *foreignSite) must(t *testing.T, line string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	r := finish(t, s.command(ctx, line))
	if r.code != 0 {
		t.Fatalf("%s: got exit %d, want 0\n%s%s", line, r.code, r.stdout, r.stderr)
	}
	return r.stdout
}

func (s *foreignSite) once(ctx context.Context, line string) error {
	if text, err := s.command(ctx, line).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", line, err, text)
	}
	return nil
}

// session starts the programs, lets them do a round of work, and stops them. relays has the learn command before a user's script.
func (s *foreignSite) session(t *testing.T, order []foreignLogin, relays map[string]string) {
	t.Helper()
	s.startAll(t, order, relays)
	check(t, s.round(t.Context(), relays))
	s.stopAll(t, relays)
}

func (s *foreignSite) startAll(t *testing.T, order []foreignLogin, relays map[string]string) {
	t.Helper()
	for _, l := range order {
		if l.ready != "" {
			s.running[l.user] = s.start(t, s.as(l.user)+relays[l.user]+"./"+l.user)
			s.running[l.user].await(t, l.ready, 1)
		}
	}
}

// stopAll stops the clients before their servers.
func (s *foreignSite) stopAll(t *testing.T, relays map[string]string) {
	t.Helper()
	for _, l := range slices.Backward(s.logins) {
		if job := s.running[l.user]; job != nil {
			if job.stop(); relays[l.user] != "" && job.code != 0 {
				t.Fatalf("%s: got exit %d, want 0", job.line, job.code)
			}
		}
	}
	clear(s.running)
	s.excused = 0
}

// round returns once each program has done its work once more. It fails if a program has failed since it started.
func (s *foreignSite) round(ctx context.Context, relays map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	s.rounds++
	for _, l := range s.logins {
		var err error
		switch job := s.running[l.user]; {
		case job == nil:
			err = s.once(ctx, "exec "+s.as(l.user)+relays[l.user]+"./"+l.user)
		case l.repeats:
			if err = job.prints(ctx, outcome, job.count(outcome)+1); err == nil && job.count(`(?m)^failed`) > s.excused {
				err = fmt.Errorf("a round of %s failed", l.user)
			}
		}
		if err != nil {
			return err
		}
	}
	if s.visit != nil {
		return s.visit(ctx, s)
	}
	return nil
}

func (j *shellJob) text() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.output.String()
}

func (j *shellJob) hasEnded() bool {
	select {
	case <-j.ended:
		return true
	default:
		return false
	}
}

// prints is await for work that may fail.
func (j *shellJob) prints(ctx context.Context, pattern string, n int) error {
	for j.count(pattern) < n {
		select {
		case <-j.printed:
		case <-j.ended:
			return fmt.Errorf("%s ended before it printed %s", j.line, pattern)
		case <-ctx.Done():
			return fmt.Errorf("%s did not print %s: %w", j.line, pattern, ctx.Err())
		}
	}
	return nil
}
