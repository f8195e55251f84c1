//go:build integration

package released

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/crypto/ssh"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

// scriptCommand returns the script's own cotalctl, which is that of RELEASE_BIN if it is set, with the script's folder and environment.
func scriptCommand(ts *testscript.TestScript, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(filepath.SplitList(ts.Getenv("PATH"))[0], "cotalctl"), args...)
	cmd.Dir = ts.MkAbs(".")
	for _, name := range []string{"PATH", "HOME", "TMPDIR"} {
		cmd.Env = append(cmd.Env, name+"="+ts.Getenv(name))
	}
	return cmd
}

// releasedJob is job for the script's own cotalctl.
func releasedJob(ts *testscript.TestScript, neg bool, args []string) {
	if args[0] != "start" {
		rig.Job(ts, neg, args)
		return
	}
	rig.StartJob(ts, ts.MkAbs(args[1]), scriptCommand(ts, args[2:]...))
}

// readyLines says, by the first word of a command, where it reports that it is ready and how. These texts are not promised, so they stand
// here and not in the scripts, which are never edited.
var readyLines = map[string]struct{ file, pattern string }{
	"aep":     {".out", `is ready on (\S+)$`},
	"callout": {".err", `"msg":"ready"`},
	"cbqs":    {".out", `^writer of space \S+ on (\S+)$`},
	"up":      {".out", `is ready`},
}

// starts NAME ARG...: start a service as the job NAME, and wait until it is ready. For aep and cbqs, $MATCH is its URL.
func startService(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 || readyLines[args[1]].file == "" {
		ts.Fatalf("usage: starts NAME aep|callout|cbqs|up ARG...")
	}
	ready := readyLines[args[1]]
	releasedJob(ts, false, append([]string{"start"}, args...))
	rig.Job(ts, false, []string{"await", args[0] + ready.file, ready.pattern})
}

// reloads N ARG...: run cotalctl and want the exit code N. Reload the server of natsserver whenever the command asks for that.
func reloads(ts *testscript.TestScript, neg bool, args []string) {
	s, running := rig.NatsServers.Load(ts)
	if neg || len(args) < 2 || !running {
		ts.Fatalf("usage: reloads N ARG..., after natsserver")
	}
	admin := natstest.Reloader(ts.Value("T").(testing.TB), s.(*server.Server))
	cmd := scriptCommand(ts, args[1:]...)
	cmd.Stdout, cmd.Stderr = io.MultiWriter(ts.Stdout(), admin), io.MultiWriter(ts.Stderr(), admin)
	if err := cmd.Run(); !errors.As(err, new(*exec.ExitError)) {
		ts.Check(err)
	}
	if got := strconv.Itoa(cmd.ProcessState.ExitCode()); got != args[0] {
		ts.Fatalf("%v exited %s, want %s", args[1:], got, args[0])
	}
}

// sshagent FILE...: run an agent with these private keys until the script ends, and set SSH_AUTH_SOCK.
func storedAgent(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: sshagent FILE...")
	}
	var keys sshagent.Keys
	for _, file := range args {
		key, err := ssh.ParseRawPrivateKey([]byte(ts.ReadFile(file)))
		ts.Check(err)
		keys = append(keys, *key.(*ed25519.PrivateKey))
	}
	ts.Setenv("SSH_AUTH_SOCK", sshagent.Serve(ts.Value("T").(testing.TB), keys.Keyring()))
}

// readdress OLD NEW FILE...: replace the plane's address in invitations, because the stored port may be taken. It does not use today's
// parser, so that the rest stays as the release wrote it.
func readdress(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 {
		ts.Fatalf("usage: readdress OLD NEW FILE...")
	}
	for _, file := range args[2:] {
		prefix, encoded, _ := strings.Cut(strings.TrimSpace(ts.ReadFile(file)), ":")
		text, err := base64.RawURLEncoding.DecodeString(encoded)
		ts.Check(err)
		before, after, found := strings.Cut(string(text), args[0])
		if !found {
			ts.Fatalf("%s does not name %s", file, args[0])
		}
		encoded = base64.RawURLEncoding.EncodeToString([]byte(before + args[1] + after))
		ts.Check(os.WriteFile(ts.MkAbs(file), []byte(prefix+":"+encoded+"\n"), 0o600))
	}
}
