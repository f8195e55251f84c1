//go:build integration && long && unix

package root

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// refuses waits until the server refuses a credential file.
func (s *planeShell) refuses(file string) {
	s.Helper()
	cotaltest.Await(s.T, file+" to be refused", func() bool {
		nc, err := s.connect(file)
		nc.Close()
		return err != nil && strings.Contains(strings.ToLower(err.Error()), "auth")
	})
}

// TestLongSecretOutlivesExpiry uses a contract in which a fetched file lasts a few seconds.
func TestLongSecretOutlivesExpiry(t *testing.T) {
	s := newPlaneShell(t)
	contract := filepath.Join(s.work, "short")
	s.ok(os.CopyFS(contract, os.DirFS("../../../../matrix/cotal-v0.5")))
	s.ok(os.CopyFS(filepath.Join(contract, "profiles"), os.DirFS("../../../../profiles/cotal-v0.5")))
	for _, path := range natstest.Must(filepath.Glob(filepath.Join(contract, "profiles", "*.yaml")))(t) {
		text := natstest.Must(os.ReadFile(path))(t)
		text = regexp.MustCompile(`(?ms)^((?:agent|endpoint-serve):.*?default: )24h`).ReplaceAll(text, []byte("${1}6s"))
		s.ok(os.WriteFile(path, text, 0o600))
	}
	s.run("cotalctl provision space main --contract short")
	s.up()
	s.run("cotalctl endpoint add com.acme.counter next --secret-out counter.secret")
	s.run("cotalctl principal activate ann --call com.acme.counter --secret-out ann.secret")
	s.serveCounter("counter.secret")
	ann, before := s.lineAgent("--creds ann.secret"), s.count("ann.secret")
	s.run("cotalctl principal activate coder --secret-out coder.secret")
	coder := startMCP(t, s.work, "--creds", "coder.secret", "--plane", s.exchange).connected()
	defer coder.close()
	s.run("cotalctl principal activate ann -o later.creds")
	s.refuses("later.creds")
	ann.connected()
	s.say("@ann", "afterwards")
	ann.hears("afterwards")
	s.say("@coder", "afterwards")
	coder.hears("@coder sender: afterwards")
	if after := s.count("ann.secret"); after <= before {
		t.Errorf("the program has counted %d and then %d, want the same process", before, after)
	}
}

// TestLongTakeoverNeverRepeatsASecret rewinds the directory and the server's store, so that two takeovers begin the same epoch.
func TestLongTakeoverNeverRepeatsASecret(t *testing.T) {
	s := newPlaneShell(t)
	stop := func(up shellJob) {
		s.ok(up.Process.Signal(syscall.SIGTERM))
		s.ends(up, 0, "")
	}
	stop(s.up())
	s.run("cp -a .cotal saved")
	up := s.up()
	s.ends(s.start("cotalctl principal takeover sender --secret-out leaked.secret"), 0, "epoch 2")
	stop(up)
	s.run("rm -r .cotal")
	s.run("mv saved .cotal")
	s.up()
	s.ends(s.start("cotalctl principal takeover sender --secret-out sender.secret"), 0, "epoch 2")
	s.say("team", "admitted")
	s.ends(s.start("cotalctl say --creds leaked.secret --plane "+s.exchange+" team refused"), 3, "leaked.secret")
}
