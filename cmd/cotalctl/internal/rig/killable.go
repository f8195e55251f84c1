//go:build integration && unix

package rig

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/spacecmd"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/revoke"
	"github.com/cotalctl/cotalctl/internal/core/rotate"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

func init() { Programs["killable"] = killable }

// killer counts the events of a run: every file written in the directory, every action applied at the broker.
type killer struct {
	at     int
	events []string
}

func (k *killer) event(name string) {
	if k.events = append(k.events, name); len(k.events) == k.at {
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {} // wait for SIGKILL
	}
}

func (k *killer) wrote(rel string) error {
	k.event("file " + rel)
	return nil
}

func (k *killer) applied(a provision.Action) { k.event(a.Action + " " + a.Kind + " " + a.Name) }

// killable is the program "killable N OPERATION DIRECTORY". It runs an operation of killer.run, and kills itself after N events; 0 means
// never.
func killable() {
	k := &killer{at: OrPanic(strconv.Atoi(os.Args[1]))}
	err := k.run(TestApp(context.Background()), os.Args[2], os.Args[3])
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(k.events)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (k *killer) run(a *app.App, op, dir string) error {
	env := a.Env()
	env.Wrote, env.Applied = k.wrote, k.applied
	req := space.Request{Dir: dir, Name: "main", Choice: (flags.ContractFlags{}).Choice(), Timeout: Patience}
	if rest, named := strings.CutPrefix(op, "space "); named { // space NAME CONTRACT
		req.Name, req.Choice.Contract, _ = strings.Cut(rest, " ")
		op = "space"
	}
	if op == "space" {
		return k.space(env, req)
	}
	if op == "move" {
		return k.move(a, dir)
	}
	principal, endpoint := record.Params{Set: PrincipalSet}, record.Params{Params: []string{ServeFile}}
	change := map[string]func(*space.Space) (*space.Change, error){
		"scoped": func(s *space.Space) (*space.Change, error) {
			return space.ProvisionScoped(s, space.ScopedRequest{Name: "agent", Params: record.Params{Set: []string{"reads=mediated"}}})
		},
		"deprovision-scoped": func(s *space.Space) (*space.Change, error) { return space.DeprovisionScoped(s, "agent") },
		"principal": func(s *space.Space) (*space.Change, error) {
			return space.ProvisionHolder(s, record.Principal, principal)
		},
		"deprovision": func(s *space.Space) (*space.Change, error) { return space.RemoveHolder(s, record.Principal, principal) },
		"endpoint": func(s *space.Space) (*space.Change, error) {
			return space.ProvisionHolder(s, record.Endpoint, endpoint)
		},
		"deprovision-endpoint": func(s *space.Space) (*space.Change, error) { return space.RemoveHolder(s, record.Endpoint, endpoint) },
		"add-key":              func(s *space.Space) (*space.Change, error) { return rotate.AddKey(s, "") },
		"remove-key":           func(s *space.Space) (*space.Change, error) { return rotate.RemoveOldKey(s, "", false, noneDelivered) },
		"rotate-system":        rotate.System,
		"revoke": func(s *space.Space) (*space.Change, error) {
			return revoke.User(s, filepath.Join(filepath.Dir(dir), "alice.creds"), "")
		},
	}[op]
	if change == nil {
		return fmt.Errorf("unknown operation %q", op)
	}
	s, err := space.Open(env, req, space.ToRotate)
	if err != nil {
		return err
	}
	defer s.Close()
	return k.carryOut(change(s))
}

// space runs "provision space main", including the creation of the directory.
func (k *killer) space(env *space.Env, req space.Request) error {
	s, err := space.Open(env, req, space.ToProvision)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := space.Provision(s)
	if err != nil {
		return err
	}
	return change.Apply()
}

func (k *killer) carryOut(change *space.Change, err error) error {
	if err != nil {
		return err
	}
	if refused := change.Plan.Refused(); len(refused) > 0 {
		return &provision.RefusedError{Actions: refused}
	}
	k.event("planned")
	return change.Apply()
}

// Child runs an operation that is killed after the given event, or not at all for 0; it returns the events of a complete run.
func Child(t *testing.T, op, dir string, at int) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "killable", strconv.Itoa(at), op, dir)
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if at == 0 {
		var events []string
		if err := errors.Join(err, json.Unmarshal(out, &events)); err != nil {
			t.Fatalf("%s: %v\n%s", op, err, errs.String())
		}
		return events
	}
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Fatalf("%s killed at %d: got %v, want killed\n%s", op, at, err, errs.String())
	}
	return nil
}

// KillPoints returns the events after which to kill: the first, the last and every eighth, or all with the tag long.
func KillPoints(t *testing.T, events []string) []int {
	t.Helper()
	var out []int
	for i := range events {
		if tier.Long || i%8 == 0 || i == len(events)-1 {
			out = append(out, i+1)
		}
	}
	if len(out) == 0 {
		t.Fatal("no kill point")
	}
	t.Logf("%d of %d kill points", len(out), len(events))
	return out
}

// MoveFrom and MoveTo are the directories between which a space moves.
const MoveFrom, MoveTo = ".cotal", "B"

// SwitchTo returns the shell command that points the proxies for broker and plane to a directory's.
func SwitchTo(work, dir string) string {
	return `cd "` + work + `" && cp ` + dir + ".name n && mv n name && { ! cp " + dir + ".plane n 2>/dev/null || mv n plane; }"
}

// move runs space move in the folder of a moveSite. Its events are the writes to the move's record.
func (k *killer) move(a *app.App, work string) error {
	url, err := os.ReadFile(filepath.Join(work, "url"))
	if err != nil {
		return err
	}
	c := spacecmd.SpaceMoveCmd{Name: "main", DirFlag: flags.DirFlag{Dir: filepath.Join(work, MoveFrom)}, To: filepath.Join(work, MoveTo), URL: string(url),
		Switch: SwitchTo(work, MoveTo), Wait: flags.WaitFlag(Patience), Timeout: flags.WaitFlag(Patience)}
	env := a.Env()
	env.Wrote = func(rel string) error {
		if strings.HasPrefix(rel, "moves/") {
			k.event(rel)
		}
		return nil
	}
	return c.RunIn(a, env)
}

func noneDelivered(string) ([]rotate.Delivered, error) { return nil, nil }
