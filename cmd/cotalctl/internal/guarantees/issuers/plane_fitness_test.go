//go:build integration && unix

package issuers

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const belowFloor = 9000 // a max_control_line that the plane's own logins still fit

// planeNode provisions a space and starts a server for it. The result sets the server's max_control_line.
func planeNode(s *rig.PlaneShell) (setControlLine func(int32)) {
	s.Run("cotalctl provision space main")
	server := rig.StartNode(s.T, rig.NodeOptions(s.T, natstest.Must(keydir.Open(filepath.Join(s.Work, ".cotal")))(s), "n1"))
	s.Broker = server.ClientURL()
	s.Run("cotalctl provision space main --server " + s.Broker)
	return func(bytes int32) {
		opts := rig.NodeReload(s.T, server)
		natstest.LimitLines(opts, bytes)
		s.OK(server.ReloadOptions(opts))
	}
}

// replacePlane stops a plane and starts another, which has no verdict yet.
func replacePlane(s *rig.PlaneShell, old rig.ShellJob, flags string) rig.ShellJob {
	s.Helper()
	s.OK(old.Process.Signal(syscall.SIGTERM))
	s.Ends(old, 0, "")
	return s.Service("cotalctl plane serve --server " + s.Broker + " " + flags)
}

// issuesNothing runs a command that must fail without writing its file or changing a principal or an endpoint.
func issuesNothing(s *rig.PlaneShell, line string, code int, text string) {
	s.Helper()
	state := func() string { return s.Run("cotalctl principal show") + "\n" + s.Run("cotalctl endpoint show") }
	before := state()
	s.Ends(s.Start(line+" -o refused"), code, text)
	if _, err := os.Stat(filepath.Join(s.Work, "refused")); !errors.Is(err, os.ErrNotExist) {
		s.Errorf("%s: its file, got %v, want none", line, err)
	}
	if after := state(); after != before {
		s.Errorf("%s: changed\n%s\nto\n%s", line, before, after)
	}
}

func tokenLine(s *rig.PlaneShell, secret string) string {
	return "cotalctl principal token " + secret + " --sentinel-out sentinel.creds --plane " + s.Exchange
}

func TestPlaneBelowTheFloor(t *testing.T) {
	const named = "D004 max_control_line on n1: 9000 (expected: >= "
	s := rig.NewPlaneShell(t)
	setControlLine := planeNode(s)
	s.Service("cotalctl plane evictor --auth-timeout 1ms --server " + s.Broker)
	plane := s.Service("cotalctl plane serve --server " + s.Broker)
	s.Run("cotalctl principal activate ann --secret-out ann.secret")
	s.Run("cotalctl endpoint add com.acme.dice roll -o dice.creds")
	for _, name := range []string{"ben", "eva"} {
		s.Run("cotalctl principal activate " + name + " --secret-out secret")
		s.Run(tokenLine(s, "secret") + " -o " + name + ".token")
	}

	setControlLine(belowFloor)
	ben := s.Online("ben.token") // after the reload, which ends the connections of a callout
	eva := s.Online("eva.token")
	plane = replacePlane(s, plane, "")
	for _, line := range []string{"principal activate new", "principal activate ann", "principal takeover ann",
		"endpoint add com.acme.new roll", "endpoint add com.acme.dice", "endpoint add com.acme.dice roll flip"} {
		issuesNothing(s, "cotalctl "+line, 3, named)
	}
	issuesNothing(s, tokenLine(s, "ann.secret"), 1, "unavailable")
	s.OK(errors.Join(ben.Flush(), eva.Flush()))
	retire := s.Start("cotalctl principal retire ben")
	takeover := s.Start("cotalctl principal takeover eva")
	s.Ends(retire, 0, "retired")
	s.Ends(takeover, 0, "epoch 2")
	if ben.Flush() == nil || eva.Flush() == nil {
		t.Errorf("after the revocations: ben is %s and eva is %s, want both out", ben.Status(), eva.Status())
	}

	setControlLine(keydir.DefaultMaxControlLine)
	time.Sleep(time.Second) // until then, a login goes by the last verdict
	s.Run(tokenLine(s, "ann.secret") + " -o ann.token")
	s.Run("cotalctl principal activate new -o new.creds")
	s.Online("new.creds")
	s.Run("cotalctl endpoint add com.acme.new roll -o endpoint.creds")
	s.Run(tokenLine(s, "ann.secret") + " -o ann.token")
	s.Online("ann.token")

	setControlLine(belowFloor)
	plane = replacePlane(s, plane, "--skip-doctor 'n1 is mended tonight'")
	s.Run("cotalctl principal activate late -o late.creds")
	s.Await(`"level":"WARN".*n1 is mended tonight`, plane.Output)
	s.Await(`"plane serve".*n1 is mended tonight`, func() string {
		return string(natstest.Must(os.ReadFile(filepath.Join(s.Work, ".cotal", "spaces", "main", "log.jsonl")))(s))
	})
	s.Run("cotalctl endpoint add com.acme.late roll -o endpoint.creds")
	s.Run(tokenLine(s, "ann.secret") + " -o ann.token")
	s.Ends(s.Start("cotalctl plane serve --exchange 127.0.0.1:0 --skip-doctor why"), 2, "--skip-doctor")
}

func TestPlaneWithASilentServer(t *testing.T) {
	s := rig.NewPlaneShell(t)
	planeNode(s)
	plane := s.Service("cotalctl plane serve --servers 1 --server " + s.Broker)
	s.Run("cotalctl principal activate ann --secret-out ann.secret")
	s.Run("cotalctl endpoint add com.acme.dice roll -o dice.creds")

	replacePlane(s, plane, "--servers 2")
	issuesNothing(s, "cotalctl principal activate new", 1, "D001")
	issuesNothing(s, "cotalctl endpoint add com.acme.new roll", 1, "D001")
	s.Run("cotalctl principal activate ann -o ann.creds")
	s.Online("ann.creds")
	s.Run("cotalctl endpoint add com.acme.dice -o dice.creds")
	s.Run(tokenLine(s, "ann.secret") + " -o ann.token")
	s.Online("ann.token")
	s.Await(`"msg":"working"`, s.Start("cotalctl services serve").Output)
}

func TestPlaneFindsAStockServer(t *testing.T) {
	t.Parallel()
	s := &rig.PlaneShell{LoginSite: rig.NewLoginSite(t)}
	s.Run("cotalctl provision space main")
	s.Run("cotalctl broker config --listen 127.0.0.1:-1 >nats.conf")
	s.Broker = natstest.StartStock(t, filepath.Join(s.Work, "nats.conf")).URL()
	s.Service("cotalctl plane evictor")
	s.Service("cotalctl plane serve")
	s.Run("cotalctl principal activate ann -o ann.creds")
	s.Online("ann.creds")
}

func TestPlaneWithoutTheDoctorsCredential(t *testing.T) {
	s := rig.NewPlaneShell(t)
	planeNode(s)
	s.Service("cotalctl plane serve --server " + s.Broker)
	path := natstest.Must(filepath.Glob(filepath.Join(s.Work, ".cotal", "creds", "*doctor*")))(t)[0]
	natstest.OK(t, os.Rename(path, path+".aside"))
	s.Ends(s.Start("cotalctl principal activate ann -o ann.creds"), 1, "cotalctl rotate system")
	natstest.OK(t, os.Rename(path+".aside", path))
	s.Run("cotalctl principal activate ann -o ann.creds")
}
