//go:build integration

package learned_test

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/learncmd"
	"github.com/cotalctl/cotalctl/internal/cli/policycmd"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/learn"
	"github.com/cotalctl/cotalctl/matrix"
)

var (
	caseCount = flag.Int("cases", 0, "the number of cases; 0 leaves it to each test")
	firstCase = flag.Uint64("first-case", 1, "the seed of the first case")
)

func casesOr(usual int) int { return cmp.Or(*caseCount, usual) }

// The policies that learn starts from.
const (
	noPolicy      = "no policy"
	otherProfiles = "other profiles"
	asFound       = "as found"
)

const accepted = "accepted"

var starts = []string{noPolicy, otherProfiles, asFound}

func TestApplyAcceptsWhatLearnWrites(t *testing.T) {
	outcomes := map[string]int{}
	for i := range uint64(casesOr(100)) {
		seed := *firstCase + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			start := starts[seed%3]
			outcomes[start+": "+runCase(t, drawer{rand.New(rand.NewPCG(seed, 0))}, start)]++
		})
	}
	t.Log(outcomes)
	ran := 0
	for _, n := range outcomes {
		ran += n
	}
	for _, start := range starts {
		if n := outcomes[start+": "+accepted]; ran >= 100 && n < ran/15 {
			t.Errorf("%s: only %d of %d cases were accepted, which shows too little", start, n, ran)
		}
	}
}

// The property says nothing unless apply, as the test calls it, can refuse a policy.
func TestApplyCanRefuse(t *testing.T) {
	for line, want := range map[string]int{"read: S": 0, "rows: {publish: $JS.ACK.S.*.>}": exit.CodeFindings} {
		w := newWorld(t, drawer{rand.New(rand.NewPCG(1, 0))}, layouts[0])
		w.write("policy.yaml", "policy: shop\naccounts: [APP]\nstreams: {S: {subjects: s.>}}\nprofiles:\n  app:\n    "+line+"\n")
		if got, out := w.run(w.apply); got != want {
			t.Errorf("%s: exit %d, want %d:\n%s", line, got, want, out)
		}
	}
}

// runCase returns what became of the case.
func runCase(t *testing.T, d drawer, start string) string {
	w := newWorld(t, d, layouts[d.IntN(len(layouts))])
	switch start {
	case otherProfiles:
		w.write("policy.yaml", d.otherProfiles(w.layout))
		for tries := 0; !w.applies(); tries++ { // learn does not answer for the faults that a policy had before
			if tries == 20 {
				t.Fatal("apply refuses every policy to start from")
			}
			w.write("policy.yaml", d.otherProfiles(w.layout))
		}
	case asFound:
		if code, out := w.run(w.init); code != 0 {
			t.Fatalf("init --from: exit %d:\n%s", code, out)
		}
	}
	outcome := w.learnAndApply(d, start)
	if outcome == accepted && d.percent(30) { // learn extends a policy that is in force
		w.learnAndApply(d, start)
	}
	return outcome
}

// drawLearn writes a log, and returns the command that learns from it.
func (w world) drawLearn(d drawer, start string) *learncmd.LearnCmd {
	cmd := &learncmd.LearnCmd{Args: []string{w.path("nats.log")}, Policy: w.path("policy.yaml"), Yes: true}
	cmd.Output = "text"
	log, users := d.trace(1, "app", w.app), []string{"app"}
	if d.percent(25) {
		log += d.trace(2, "web", w.web)
		users = append(users, "web")
	}
	if w.ops != "" && d.percent(10) {
		log += d.trace(3, "ops", w.ops)
		users = append(users, "ops")
	}
	w.write("nats.log", log)
	for _, topic := range []string{learn.Words, learn.Acks, learn.Create, learn.Keys} {
		if d.percent(80) {
			cmd.Grant = append(cmd.Grant, topic)
		}
	}
	if start == asFound {
		cmd.User = users
	} else if len(users) == 1 && d.percent(50) {
		cmd.ListUser = "new"
	}
	if d.percent(15) || strings.Contains(w.read("policy.yaml"), "{user}") {
		cmd.Set = []string{"user=a"}
	}
	return cmd
}

func (w world) learnAndApply(d drawer, start string) string {
	cmd, before := w.drawLearn(d, start), w.read("policy.yaml")
	code, out := w.run(func(a *app.App) error { return cmd.Run(a, &kong.Context{}) })
	given := fmt.Sprintf("--- before\n%s--- the log, with --set %v\n%s", before, cmd.Set, w.read("nats.log"))
	switch {
	case code == exit.CodeFindings:
		return "learn asks for a decision"
	case code != 0:
		w.t.Errorf("learn: exit %d:\n%s%s", code, out, given)
		return "learn fails"
	case w.read("policy.yaml") == before:
		return "nothing to learn"
	}
	if code, out := w.run(w.apply); code != 0 {
		w.t.Errorf("apply: exit %d:\n%s--- the policy\n%s%s", code, out, w.read("policy.yaml"), given)
		return "apply refuses"
	}
	if was, is := unenforced(before), unenforced(w.read("policy.yaml")); is > was {
		w.t.Errorf("apply would exit with 3 on a server whose bucket allows rollups:\n%s%s", w.read("policy.yaml"), given)
	}
	return accepted
}

// unenforced counts the buckets of a policy that a running server must keep free of rollups, although apply does not manage them.
func unenforced(policy string) (n int) {
	if policy == "" {
		return 0
	}
	for _, r := range must.Get(matrix.ParsePolicy("policy.yaml", []byte(policy))).Resources {
		if r.Bucket && r.Unmanaged && r.Domain == "" && r.Config["allow_rollup_hdrs"] == false {
			n++
		}
	}
	return n
}

// world is a directory with a server's configuration.
type world struct {
	layout
	t   *testing.T
	dir string
}

func newWorld(t *testing.T, d drawer, l layout) world {
	w := world{l, t, t.TempDir()}
	w.write("nats.conf", d.configuration(l))
	return w
}

func (w world) path(name string) string { return filepath.Join(w.dir, name) }
func (w world) write(name, text string) { must.OK(os.WriteFile(w.path(name), []byte(text), 0o600)) }

// read returns "" for a file that does not exist.
func (w world) read(name string) string {
	data, _ := os.ReadFile(w.path(name))
	return string(data)
}

// run returns the exit code of a command, and all that it says.
func (w world) run(command func(*app.App) error) (int, string) {
	out := &bytes.Buffer{}
	a := app.New(nil, strings.NewReader(""), out, out)
	defer a.Close()
	err := command(a)
	if err == nil {
		return 0, out.String()
	}
	fmt.Fprintln(out, "error:", err)
	if failed, ok := errors.AsType[*exit.Error](err); ok {
		return failed.Code, out.String()
	}
	return exit.CodeFailed, out.String()
}

func (w world) init(a *app.App) error {
	a.Given = map[string]bool{"from": true}
	return (&policycmd.InitCmd{Dir: w.path("policy.yaml"), From: w.path("nats.conf")}).Run(a)
}

// apply has --force, because adopting a login deletes its password.
func (w world) apply(a *app.App) error {
	cmd := &applycmd.ApplyCmd{File: w.path("policy.yaml"), Yes: true, Force: true, Out: w.path("creds")}
	cmd.Conf = w.path("nats.conf")
	cmd.Offline = true
	cmd.Output = "text"
	cmd.Timeout = flags.WaitFlag(time.Minute)
	return cmd.Run(a)
}

// applies reports whether apply accepts the policy. It works on a copy of the directory.
func (w world) applies() bool {
	other := world{w.layout, w.t, w.t.TempDir()}
	must.OK(os.CopyFS(other.dir, os.DirFS(w.dir)))
	code, _ := other.run(other.apply)
	return code == 0
}
