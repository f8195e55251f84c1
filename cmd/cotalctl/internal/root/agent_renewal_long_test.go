//go:build integration && long && unix

package root_test

import (
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestLongSecretOutlivesExpiry uses a contract in which a fetched file lasts a few seconds.
func TestLongSecretOutlivesExpiry(t *testing.T) {
	s := rig.NewPlaneShell(t)
	contract := filepath.Join(s.Work, "short")
	s.OK(os.CopyFS(contract, os.DirFS("../../../../matrix/cotal-v0.5")))
	s.OK(os.CopyFS(filepath.Join(contract, "profiles"), os.DirFS("../../../../profiles/cotal-v0.5")))
	for _, path := range natstest.Must(filepath.Glob(filepath.Join(contract, "profiles", "*.yaml")))(t) {
		text := natstest.Must(os.ReadFile(path))(t)
		text = regexp.MustCompile(`(?ms)^((?:agent|endpoint-serve):.*?default: )24h`).ReplaceAll(text, []byte("${1}6s"))
		s.OK(os.WriteFile(path, text, 0o600))
	}
	s.Run("cotalctl provision space main --contract short")
	s.Up()
	s.Run("cotalctl endpoint add com.acme.counter next --secret-out counter.secret")
	s.Run("cotalctl principal activate ann --call com.acme.counter --secret-out ann.secret")
	s.ServeCounter("counter.secret")
	ann := s.LineAgent("--creds ann.secret")
	before := s.Count("ann.secret")
	s.Run("cotalctl principal activate coder --secret-out coder.secret")
	coder := startMCP(t, s.Work, "--creds", "coder.secret", "--plane", s.Exchange).connected()
	defer coder.close()
	s.Run("cotalctl principal activate ann -o later.creds")
	s.Refuses("later.creds")
	ann.Connected()
	s.Say("@ann", "afterwards")
	ann.Hears("afterwards")
	s.Say("@coder", "afterwards")
	coder.hears("@coder sender: afterwards")
	if after := s.Count("ann.secret"); after <= before {
		t.Errorf("the program has counted %d and then %d, want the same process", before, after)
	}
}

// TestLongTakeoverNeverRepeatsASecret rewinds the directory and the server's store, so that two takeovers begin the same epoch.
func TestLongTakeoverNeverRepeatsASecret(t *testing.T) {
	s := rig.NewPlaneShell(t)
	stop := func(up rig.ShellJob) {
		s.OK(up.Process.Signal(syscall.SIGTERM))
		s.Ends(up, 0, "")
	}
	stop(s.Up())
	s.Run("cp -a .cotal saved")
	up := s.Up()
	s.Ends(s.Start("cotalctl principal takeover sender --secret-out leaked.secret"), 0, "epoch 2")
	stop(up)
	s.Run("rm -r .cotal")
	s.Run("mv saved .cotal")
	s.Up()
	s.Ends(s.Start("cotalctl principal takeover sender --secret-out sender.secret"), 0, "epoch 2")
	s.Say("team", "admitted")
	s.Ends(s.Start("cotalctl say --creds leaked.secret --plane "+s.Exchange+" team refused"), 3, "leaked.secret")
}
