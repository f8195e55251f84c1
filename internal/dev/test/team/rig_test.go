//go:build integration && clients && linux

package team_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// stores are the kinds of location.
var stores = []string{"git", "s3", "k8s"}

// team is a bare repository, and what all its clones share. Everything is below root.
type team struct {
	t         *testing.T
	root      string
	origin    string
	location  string   // of the state
	env       []string // of every command; a later entry wins
	serverURL string   // after startServer
	settings  string   // added to the server's configuration

	mu  sync.Mutex
	log bytes.Buffer // the output of all commands
}

// newTeam makes an empty repository, and chooses a location in one of the stores.
func newTeam(t *testing.T, store string) *team {
	m := &team{t: t, root: t.TempDir(), location: "git:origin"}
	m.origin = filepath.Join(m.root, "origin.git")
	m.env = []string{"PATH=" + scratch("bin") + ":" + os.Getenv("PATH"), "HOME=" + filepath.Join(m.root, "home"), "GIT_CONFIG_NOSYSTEM=1",
		"KUBECONFIG=" + os.DevNull, "GOGC=" + os.Getenv("GOGC")}
	write(t, filepath.Join(m.root, "home", ".gitconfig"), "[user]\nname = test\nemail = test@example.com\n[init]\ndefaultBranch = main\n")
	switch store {
	case "s3":
		m.location, m.env = "s3://states/"+strings.ToLower(rand.Text()), append(m.env, s3(t).env()...)
	case "k8s":
		m.location = "k8s://" + m.useKubernetes() + "/state"
	}
	m.at(m.root).sh(0, "git init -q --bare origin.git")
	return m
}

// useKubernetes gives the commands the administrator's access, and returns a new namespace.
func (m *team) useKubernetes() string {
	m.env = append(m.env, "KUBECONFIG="+kubernetes(m.t).kubeconfig)
	return kubernetes(m.t).namespace(m.t)
}

// clone is a working directory on a machine of its own: it has its own TMPDIR.
type clone struct {
	*team
	dir, tmp string
	more     []string // its own variables
}

func (m *team) at(dir string) *clone {
	return &clone{team: m, dir: dir, tmp: must.Get(os.MkdirTemp(m.root, "tmp"))}
}

// clone clones the repository. flags are those of git clone.
func (m *team) clone(flags ...string) *clone {
	c := m.at(must.Get(os.MkdirTemp(m.root, "clone")))
	c.sh(0, "git clone -q "+strings.Join(flags, " ")+" file://"+m.origin+" .")
	return c
}

// with returns the same clone with more variables.
func (c *clone) with(variables ...string) *clone {
	d := *c
	d.more = append(slices.Clone(c.more), variables...)
	return &d
}

func (c *clone) path(name string) string { return filepath.Join(c.dir, name) }

// command returns a script for bash, which ends at its first failure, in a process group of its own.
func (c *clone) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = c.dir, slices.Concat(c.env, []string{"TMPDIR=" + c.tmp}, c.more)
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, time.Second
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// try runs a script, and returns its exit code and both its outputs. The end of ctx kills it and its children, and gives -1. Several
// goroutines may call it.
func (c *clone) try(ctx context.Context, script string) (code int, output string) {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Minute)
	defer cancel()
	cmd := c.command(ctx, script)
	out, _ := cmd.CombinedOutput() // the code says how it ended
	c.mu.Lock()
	defer c.mu.Unlock()
	c.log.Write(out)
	if strings.Contains(string(out), filepath.Join(c.tmp, "cotalctl-state-")) && !strings.Contains(script, "state run") {
		c.t.Errorf("%s names the private copy of the state:\n%s", script, out)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// sh runs a script, which must exit with a code and print something that matches each pattern.
func (c *clone) sh(want int, script string, patterns ...string) string {
	c.t.Helper()
	code, out := c.try(c.t.Context(), script)
	if code != want {
		c.t.Fatalf("%s: got exit code %d, want %d:\n%s", script, code, want, out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(out) {
			c.t.Fatalf("%s: the output does not match %s:\n%s", script, pattern, out)
		}
	}
	return out
}

// policy returns a policy whose profile web has these users.
func policy(users ...string) string {
	return "policy: shop\nprofiles:\n  web: {publish: \"chat.{user}\"}\nusers:\n  web: [" + strings.Join(users, ", ") + "]\n"
}

// commit commits and pushes a policy.
func (c *clone) commit(policy string) {
	c.t.Helper()
	write(c.t, c.path("policy.yaml"), policy)
	c.sh(0, "git add policy.yaml .cotal && git commit -qm change && git push -q origin HEAD")
}

// newKey makes the team's key, gives it to every command, and returns the file of its recipient.
func (m *team) newKey() string {
	m.at(m.root).sh(0, "cotalctl space key ~/ci.key > ci.pub")
	m.env = append(m.env, "COTALCTL_IDENTITY="+filepath.Join(m.root, "home", "ci.key"))
	return filepath.Join(m.root, "ci.pub")
}

// startServer runs a stock nats-server on a configuration until the test ends.
func (m *team) startServer(config string, port int) *exec.Cmd {
	cmd := m.at(m.root).command(m.t.Context(), "exec nats-server -c "+config+" -l "+config+".log")
	natstest.OK(m.t, cmd.Start())
	m.t.Cleanup(func() { _ = cmd.Wait() })
	m.serverURL = fmt.Sprintf("nats://127.0.0.1:%d", port)
	awaitPart(m.t, config+".log", func() error {
		nc, err := natstest.Dial(m.serverURL)
		if err != nil && strings.Contains(strings.ToLower(err.Error()), "authorization") {
			return nil
		}
		nc.Close()
		return err
	})
	return cmd
}

// begin makes a state with a server, applies a policy with these users, and returns the clone that did it.
func (m *team) begin(users ...string) *clone {
	recipient, port, config := m.newKey(), natstest.FreePorts(m.t, 1)[0], filepath.Join(m.root, "nats.conf")
	c := m.clone()
	c.sh(0, fmt.Sprintf("cotalctl state init %s --recipient %s; cotalctl broker config --listen 127.0.0.1:%d --store %s > %s",
		m.location, recipient, port, filepath.Join(m.root, "server"), config))
	write(m.t, config, string(must.Get(os.ReadFile(config)))+m.settings)
	m.startServer(config, port)
	c.commit(policy(users...))
	c.sh(0, "cotalctl apply policy.yaml --yes --server "+m.serverURL)
	return c
}

// admits reports whether the server lets a credential in. Any other result than success or a refused login fails the test.
func (m *team) admits(creds []byte) bool {
	m.t.Helper()
	nc, err := nats.Connect(m.serverURL, nats.UserCredentialBytes(creds), nats.NoReconnect(), nats.Timeout(natstest.Patience))
	if err != nil && !strings.Contains(strings.ToLower(err.Error()), "authorization") {
		m.t.Fatal(err)
	}
	nc.Close()
	return err == nil
}
