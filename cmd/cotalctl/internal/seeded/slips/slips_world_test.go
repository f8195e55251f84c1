//go:build integration

package slips

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// world is a git repository, a target and its server. It owns the working directory and the environment, so histories run one at a time.
type world struct {
	*testing.T
	model
	dice         *rand.Rand
	target, home string
	near         bool       // the target lies in the checkout, where a run finds it without its cache
	remembers    bool       // the first job on a stock server had --remember
	place        string     // the directory, or the folder of the configuration or store
	flags        [][]string // of the job; the first group names the target
	omissions    int        // chooses the next flag to omit
	commits      []version  // of main
	serial       int        // for names and the dates of commits
	folders      []string   // that jobs have delivered to
	credentials  []credential
	leavers      []string // whom a restore has listed again; they get no credential until a policy has removed them once more

	address  string
	stop     func() // nil while no server runs
	reloader io.Writer

	steps []string
	log   strings.Builder
}

func newWorld(t *testing.T, target string, seed uint64) *world {
	w := &world{T: t, dice: rand.New(rand.NewPCG(seed, 0)), target: target, home: t.TempDir(), reloader: io.Discard}
	t.Cleanup(func() {
		w.halt()
		if t.Failed() {
			t.Log("\n" + strings.ReplaceAll(w.log.String(), w.home, "~"))
		}
	})
	w.isolate()
	w.model = model{status: map[int]status{}, revoked: map[string]bool{}}
	w.address = fmt.Sprint("127.0.0.1:", natstest.FreePorts(t, 1)[0])
	w.omissions = w.dice.IntN(60)
	w.near = target != "nsc" && w.oneIn(2)
	w.place = w.path("prod")
	if w.near {
		w.place = w.path("work/deploy/prod")
	}
	w.git("", "init", "--template=", "-b", "main", "work")
	w.write(w.path("work/.gitignore"), "deploy\ncreds\n")
	w.prepareTarget()
	w.commit(firstVersion())
	if target == "dir" || target == "stock" {
		w.runJob(job{})
	}
	w.start()
	w.remembers = target == "stock" && w.oneIn(2)
	switch {
	case w.remembers:
		w.runJob(job{with: []string{"--remember"}})
	case target != "dir":
		w.runJob(job{})
	}
	return w
}

// isolate gives the history its own cache, and hides the user's settings of git and nsc.
func (w *world) isolate() {
	for _, name := range []string{"HOME", "XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME", "NSC_HOME", "NKEYS_PATH"} {
		w.Setenv(name, w.path("user"))
	}
	w.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	if w.target == "state" {
		w.Setenv("COTALCTL_IDENTITY", w.path("age.key"))
	}
}

// prepareTarget gives a configuration or store the real port, so that a run without --server can find no other server.
func (w *world) prepareTarget() {
	config := fmt.Sprintf("listen: %q\njetstream {store_dir: %q}\n", w.address, w.path("store"))
	switch w.target {
	case "conf":
		w.write(w.configFile(), config+"accounts {\n  ACME {jetstream: enabled}\n  APP {jetstream: enabled, users: [{user: app, password: pw}]}\n}\n")
		w.flags = [][]string{{"--conf", w.configFile()}, {"--account", "APP"}}
	case "nsc":
		s := natstest.Start(w, natstest.FullResolver(w))
		natstest.OK(w, s.AccountResolver().Store(s.Account.PublicKey(), s.Account.JWT(w)))
		s.WriteNscStore(w, w.place)
		w.address = strings.TrimPrefix(s.ClientURL(), "nats://")
		w.stop = s.Shutdown
		w.flags = [][]string{{"--nsc", "APP", "--nsc-store", filepath.Join(w.place, "stores/test"), "--nsc-keys", filepath.Join(w.place, "keys")}}
	case "state":
		w.place = "prod.state"
		w.git("", "init", "--template=", "--bare", "origin")
		w.git("work", "remote", "add", "origin", w.path("origin"))
		w.must("state", "init", "git:origin", "--recipient", w.newKey(), "--dir", w.place)
		fallthrough
	default:
		w.flags = [][]string{{"--dir", w.place}}
	}
	w.flags = append(w.flags, []string{"--env", "prod"}, []string{"--yes"}, []string{"--out"})
	if w.target != "dir" {
		w.flags = append(w.flags, []string{"--server", w.url()})
	}
}

func (w *world) newKey() string { return strings.TrimSpace(w.must("space", "key", w.path("age.key"))) }

func (w *world) configFile() string {
	if w.target == "conf" {
		return filepath.Join(w.place, "nats.conf")
	}
	return w.path("nats.conf")
}

// start starts the server, unless it runs.
func (w *world) start() {
	if w.stop != nil {
		return
	}
	switch w.target {
	case "dir":
		dir := natstest.Must(keydir.Open(w.place))(w)
		s := natstest.Must(embedded.Start(rig.Bounded(w), embedded.Options{Dir: dir, Config: keydir.ServerOptions{Port: -1}, Announce: true}))(w)
		w.address = strings.TrimPrefix(s.ClientURL(), "nats://")
		w.stop = func() { natstest.OK(w, s.Shutdown()) }
		return
	case "stock", "state":
		w.write(w.configFile(), w.must("broker", "config", "--dir", w.place, "--listen", w.address, "--store", w.path("store")))
	}
	w.startConfigured()
}

func (w *world) startConfigured() {
	s := natstest.StartConfigured(w, w.configFile())
	w.reloader = natstest.Reloader(w, s)
	w.stop = func() {
		s.Shutdown()
		s.WaitForShutdown()
	}
}

func (w *world) halt() {
	if w.stop != nil {
		w.stop()
		w.stop = nil
	}
}

func (w *world) url() string { return "nats://" + w.address }

func (w *world) path(name string) string { return filepath.Join(w.home, name) }

func (w *world) write(file, text string) {
	natstest.OK(w, os.MkdirAll(filepath.Dir(file), 0o700))
	natstest.OK(w, os.WriteFile(file, []byte(text), 0o600))
}

// step notes a kind of step, for the log and the counts.
func (w *world) step(name string) {
	if w.lost {
		name += ", in the copy"
	}
	w.steps = append(w.steps, name)
	fmt.Fprintf(&w.log, "# %s\n", name)
}

func (w *world) process(folder, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(rig.Bounded(w), program, args...)
	cmd.Dir = w.path(folder)
	return cmd
}

func (w *world) git(folder string, args ...string) {
	settings := []string{"-c", "user.name=ci", "-c", "user.email=ci@example.com", "-c", "maintenance.auto=false"}
	cmd := w.process(folder, "git", append(settings, args...)...)
	date := fmt.Sprint(1_700_000_000+60*w.serial, " +0000")
	cmd.Env = append(cmd.Environ(), "GIT_AUTHOR_DATE="+date, "GIT_COMMITTER_DATE="+date)
	out, err := cmd.CombinedOutput()
	if err != nil {
		w.Fatalf("git %v: %v\n%s", args, err, out)
	}
}

type result struct {
	code           int
	stdout, stderr string
}

func (r result) says(text string) bool { return strings.Contains(r.stdout+r.stderr, text) }

// run runs cotalctl, and reloads the server if the command asks for that.
func (w *world) run(folder string, args ...string) result {
	var out, errs bytes.Buffer
	w.Chdir(w.path(folder))
	code := root.Run(args, strings.NewReader(""), &out, io.MultiWriter(&errs, w.reloader))
	r := result{code, out.String(), errs.String()}
	fmt.Fprintf(&w.log, "%s$ cotalctl %s: exit %d\n", folder, strings.Join(args, " "), r.code)
	if args[0] != "broker" {
		w.log.WriteString(r.stdout)
	}
	w.log.WriteString(r.stderr)
	return r
}

func (w *world) must(args ...string) string {
	w.Helper()
	r := w.run("work", args...)
	w.wantExit(r, 0)
	return r.stdout
}

func (w *world) wantExit(r result, codes ...int) {
	w.Helper()
	if !slices.Contains(codes, r.code) {
		w.Fatalf("got exit %d, want one of %v", r.code, codes)
	}
}

func (w *world) wantText(r result, text string) {
	w.Helper()
	if !r.says(text) {
		w.Fatalf("the command does not say %q", text)
	}
}
