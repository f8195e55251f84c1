//go:build integration && unix

package root

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const belowFloor = 9000 // a max_control_line that the plane's own logins still fit

// node provisions a space and starts a server for it. The result sets the server's max_control_line.
func (s *planeShell) node() (setControlLine func(int32)) {
	s.run("cotalctl provision space main")
	server := startNode(s.T, nodeOptions(s.T, natstest.Must(keydir.Open(filepath.Join(s.work, ".cotal")))(s), "n1"))
	s.broker = server.ClientURL()
	s.run("cotalctl provision space main --server " + s.broker)
	return func(bytes int32) {
		opts := nodeReload(s.T, server)
		opts.MaxControlLine = bytes
		s.ok(server.ReloadOptions(opts))
	}
}

// replacePlane stops a plane and starts another, which has no verdict yet.
func (s *planeShell) replacePlane(old shellJob, flags string) shellJob {
	s.Helper()
	s.ok(old.Process.Signal(syscall.SIGTERM))
	s.ends(old, 0, "")
	return s.service("cotalctl plane serve --server " + s.broker + " " + flags)
}

// issuesNothing runs a command that must fail without writing its file or changing a principal or an endpoint.
func (s *planeShell) issuesNothing(line string, code int, text string) {
	s.Helper()
	state := func() string { return s.run("cotalctl principal show") + "\n" + s.run("cotalctl endpoint show") }
	before := state()
	s.ends(s.start(line+" -o refused"), code, text)
	if _, err := os.Stat(filepath.Join(s.work, "refused")); !errors.Is(err, os.ErrNotExist) {
		s.Errorf("%s: its file, got %v, want none", line, err)
	}
	if after := state(); after != before {
		s.Errorf("%s: changed\n%s\nto\n%s", line, before, after)
	}
}

func (s *planeShell) tokenLine(secret string) string {
	return "cotalctl principal token " + secret + " --sentinel-out sentinel.creds --plane " + s.exchange
}

func TestPlaneBelowTheFloor(t *testing.T) {
	const named = "D004 max_control_line on n1: 9000 (expected: >= "
	s := newPlaneShell(t)
	setControlLine := s.node()
	s.service("cotalctl plane evictor --auth-timeout 1ms --server " + s.broker)
	plane := s.service("cotalctl plane serve --server " + s.broker)
	s.run("cotalctl principal activate ann --secret-out ann.secret")
	s.run("cotalctl endpoint add com.acme.dice roll -o dice.creds")
	for _, name := range []string{"ben", "eva"} {
		s.run("cotalctl principal activate " + name + " --secret-out secret")
		s.run(s.tokenLine("secret") + " -o " + name + ".token")
	}

	setControlLine(belowFloor)
	ben, eva := s.online("ben.token"), s.online("eva.token") // after the reload, which ends the connections of a callout
	plane = s.replacePlane(plane, "")
	for _, line := range []string{"principal activate new", "principal activate ann", "principal takeover ann",
		"endpoint add com.acme.new roll", "endpoint add com.acme.dice", "endpoint add com.acme.dice roll flip"} {
		s.issuesNothing("cotalctl "+line, 3, named)
	}
	s.issuesNothing(s.tokenLine("ann.secret"), 1, "unavailable")
	s.ok(errors.Join(ben.Flush(), eva.Flush()))
	retire, takeover := s.start("cotalctl principal retire ben"), s.start("cotalctl principal takeover eva")
	s.ends(retire, 0, "retired")
	s.ends(takeover, 0, "epoch 2")
	if ben.Flush() == nil || eva.Flush() == nil {
		t.Errorf("after the revocations: ben is %s and eva is %s, want both out", ben.Status(), eva.Status())
	}

	setControlLine(keydir.DefaultMaxControlLine)
	time.Sleep(time.Second) // until then, a login goes by the last verdict
	s.run(s.tokenLine("ann.secret") + " -o ann.token")
	s.run("cotalctl principal activate new -o new.creds")
	s.online("new.creds")
	s.run("cotalctl endpoint add com.acme.new roll -o endpoint.creds")
	s.run(s.tokenLine("ann.secret") + " -o ann.token")
	s.online("ann.token")

	setControlLine(belowFloor)
	plane = s.replacePlane(plane, "--skip-doctor 'n1 is mended tonight'")
	s.run("cotalctl principal activate late -o late.creds")
	s.await(`"level":"WARN".*n1 is mended tonight`, plane.output)
	s.await(`"plane serve".*n1 is mended tonight`, func() string {
		return string(natstest.Must(os.ReadFile(filepath.Join(s.work, ".cotal", "spaces", "main", "log.jsonl")))(s))
	})
	s.run("cotalctl endpoint add com.acme.late roll -o endpoint.creds")
	s.run(s.tokenLine("ann.secret") + " -o ann.token")
	s.ends(s.start("cotalctl plane serve --exchange 127.0.0.1:0 --skip-doctor why"), 2, "--skip-doctor")
}

func TestPlaneWithASilentServer(t *testing.T) {
	s := newPlaneShell(t)
	s.node()
	plane := s.service("cotalctl plane serve --servers 1 --server " + s.broker)
	s.run("cotalctl principal activate ann --secret-out ann.secret")
	s.run("cotalctl endpoint add com.acme.dice roll -o dice.creds")

	s.replacePlane(plane, "--servers 2")
	s.issuesNothing("cotalctl principal activate new", 1, "D001")
	s.issuesNothing("cotalctl endpoint add com.acme.new roll", 1, "D001")
	s.run("cotalctl principal activate ann -o ann.creds")
	s.online("ann.creds")
	s.run("cotalctl endpoint add com.acme.dice -o dice.creds")
	s.run(s.tokenLine("ann.secret") + " -o ann.token")
	s.online("ann.token")
	s.await(`"msg":"working"`, s.start("cotalctl services serve").output)
}

func TestPlaneFindsAStockServer(t *testing.T) {
	t.Parallel()
	s := &planeShell{loginSite: newLoginSite(t)}
	s.run("cotalctl provision space main")
	s.run("cotalctl broker config --listen 127.0.0.1:-1 >nats.conf")
	s.broker = natstest.StartStock(t, filepath.Join(s.work, "nats.conf")).URL()
	s.service("cotalctl plane evictor")
	s.service("cotalctl plane serve")
	s.run("cotalctl principal activate ann -o ann.creds")
	s.online("ann.creds")
}

func TestPlaneWithoutTheDoctorsCredential(t *testing.T) {
	s := newPlaneShell(t)
	s.node()
	s.service("cotalctl plane serve --server " + s.broker)
	path := natstest.Must(filepath.Glob(filepath.Join(s.work, ".cotal", "creds", "*doctor*")))(t)[0]
	natstest.OK(t, os.Rename(path, path+".aside"))
	s.ends(s.start("cotalctl principal activate ann -o ann.creds"), 1, "cotalctl rotate system")
	natstest.OK(t, os.Rename(path+".aside", path))
	s.run("cotalctl principal activate ann -o ann.creds")
}
