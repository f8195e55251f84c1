//go:build integration && unix

package root_test

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// servedAction is an action that a shell script behind "cotalctl serve" runs.
type servedAction struct {
	*mcpRoom
	endpoint string
	serve    *exec.Cmd
	log      *natstest.Log
	target   *cotal.Endpoint
	goal     *cotal.Submission
	alive    *os.File // a named pipe that each process of the script holds open
}

// serveScript returns when the script has said "started".
func (r *mcpRoom) serveScript(script string, flags ...string) *servedAction {
	a := &servedAction{mcpRoom: r, endpoint: "com.acme." + r.name}
	def := ep.Definition{Endpoint: a.endpoint, Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "deploy", Action: true}}}}
	caller := r.space.Activate(r.name, map[string]any{"capabilities": []any{cotaltest.Grant(def)}})
	writeCreds(r.T, r.dir, "caller", caller)
	writeCreds(r.T, r.dir, "creds", r.space.Endpoint(def))
	pipe := filepath.Join(r.dir, "alive")
	natstest.OK(r, syscall.Mkfifo(pipe, 0o600))
	a.alive = natstest.Must(os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0))(r)
	r.Cleanup(func() { a.alive.Close() })
	a.startServe(script, flags...)
	a.target = natstest.Must(r.space.Connect(caller).Endpoint(r.Context(), a.endpoint))(r)
	a.goal = natstest.Must(a.target.Submit(r.Context(), "deploy", nil, cotal.ID("d1")))(r)
	a.log.Await(r, "started")
	return a
}

func (a *servedAction) startServe(script string, flags ...string) {
	serve := a.command(slices.Concat([]string{"serve", "--creds", "creds", "--server", a.space.URL}, flags,
		[]string{"--", "sh", "-c", `exec 3>alive; say() { echo "$@" >&2; }; ` + script})...)
	a.serve = serve
	a.log = new(natstest.Log)
	serve.Stdout = a.log
	serve.Stderr = a.log
	serve.WaitDelay = time.Second
	natstest.OK(a, serve.Start())
	a.Cleanup(func() { _ = serve.Wait() })
	a.log.Await(a, "serves deploy")
}

func (a *servedAction) awaitNoProcess() {
	a.Helper()
	natstest.Until(a, "the end of the script's processes", func() bool {
		_ = a.alive.SetReadDeadline(time.Now().Add(time.Second)) // without deadlines, the read does not block
		_, err := a.alive.Read(make([]byte, 1))
		return err == io.EOF
	})
}

func (a *servedAction) cancel(flags ...string) {
	a.Helper()
	out, err := a.command(append([]string{"call", "--creds", "caller", "--server", a.space.URL, "--timeout", rig.Patience.String(), a.endpoint,
		"--cancel", "d1"}, flags...)...).CombinedOutput()
	if err != nil {
		a.Fatalf("%v: %s\n%s", err, out, a.log)
	}
	a.endsAs(ep.GoalCancelled)
}

func (a *servedAction) endsAs(state ep.State) {
	a.Helper()
	a.same("the goal's end", natstest.Must(a.goal.Wait(rig.Bounded(a)))(a).State, state)
}

func (a *servedAction) wantCleaned(want bool) {
	a.Helper()
	a.awaitNoProcess()
	_, err := os.Stat(filepath.Join(a.dir, "cleaned"))
	a.same("the script has cleaned up", err == nil, want)
}

// inRooms runs cases that mostly wait, all at once and in one space.
func inRooms(t *testing.T, cases map[string]func(*mcpRoom)) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	ann := s.Agent("ann", nil)
	var all sync.WaitGroup
	rooms := 0
	for name, run := range cases {
		rooms++
		room := fmt.Sprint("r", rooms)
		all.Go(func() { t.Run(name, func(t *testing.T) { run(&mcpRoom{t, s, room, t.TempDir(), "direct", ann}) }) })
	}
	all.Wait()
}

const (
	longWork       = `sh -c 'echo started >&2; exec sleep 600' & wait`
	stubbornScript = `trap '' TERM; sleep 600 & trap 'say signalled' TERM; say started; wait; wait`
)

func TestServeEndsItsPrograms(t *testing.T) {
	killed := func(flags ...string) func(*mcpRoom) {
		return func(r *mcpRoom) {
			a := r.serveScript("read -r request; "+stubbornScript, flags...)
			natstest.OK(r, a.serve.Process.Kill())
			a.awaitNoProcess()
		}
	}
	cancelled := func(script string, cleaned bool, flags ...string) func(*mcpRoom) {
		return func(r *mcpRoom) {
			a := r.serveScript(script)
			a.cancel(flags...)
			a.wantCleaned(cleaned)
		}
	}
	answered := func(answer string, want ep.State) func(*mcpRoom) {
		return func(r *mcpRoom) {
			a := r.serveScript(`read -r l; say started; read -r l; say "$l"; echo '`+answer+`'; read -r l`, "--lines", "--grace", "10m")
			err := a.goal.Cancel(r.Context(), "graceful")
			if ep.CodeOf(err) != ep.FailedPrecondition { // a slow answer makes the client ask again, and the goal has ended by then
				natstest.OK(r, err)
			}
			a.log.Await(r, `{"id":1,"cancel":true}`)
			a.endsAs(want)
		}
	}
	inRooms(t, map[string]func(*mcpRoom){
		"killed":            killed(),
		"killed with lines": killed("--lines"),
		"graceful":          cancelled(`trap 'touch cleaned; exit 0' TERM; `+longWork, true),
		"terminate":         cancelled(`trap 'touch cleaned; exit 0' TERM; `+longWork, false, "--terminate"),
		"behind a wrapper":  cancelled(`(trap 'sleep 2; echo undone; touch cleaned' TERM; `+longWork+`); true`, true),
		"killed with a further group": func(r *mcpRoom) {
			script := longWork
			if runtime.GOOS == "linux" {
				script = "timeout 600 " + script
			}
			a := r.serveScript(script)
			natstest.OK(r, a.serve.Process.Kill())
			a.awaitNoProcess()
		},
		"a purge reaches what waits": func(r *mcpRoom) {
			a := r.serveScript(longWork, "--max", "1")
			natstest.Must(a.target.Submit(r.Context(), "deploy", nil))(r)
			effects := &store.Durable{Conn: r.space.Dial("inspector", "authority", nil), Stream: "EPF_main", Name: "eff_" + ep.Token(a.endpoint)}
			natstest.Until(r, "the instance to offer the second", func() bool { return natstest.Must(effects.Info(r.Context()))(r).NumRedelivered > 0 })
			natstest.OK(r, r.space.Retire(r.name))
			purged := natstest.Must(api.Purge.Call(r.Context(), r.space.Operator(), api.Operation{Who: api.Who{Name: r.name}}))(r)
			r.same("purged", purged, api.Purged{Submissions: 1, Begun: 1})
		},
		"grace ends": func(r *mcpRoom) {
			a := r.serveScript(stubbornScript, "--grace", "2s")
			a.cancel()
			a.log.Await(r, "signalled")
			a.awaitNoProcess()
		},
		"terminate during the grace": func(r *mcpRoom) {
			a := r.serveScript(stubbornScript, "--grace", "10m")
			natstest.OK(r, a.goal.Cancel(r.Context(), "graceful"))
			a.log.Await(r, "signalled")
			a.cancel("--terminate")
			a.awaitNoProcess()
		},
		"line is obeyed":   answered(`{"id":1}`, ep.GoalCancelled),
		"line is too late": answered(`{"id":1,"result":true}`, ep.GoalSucceeded),
		"line is ignored": func(r *mcpRoom) {
			r.serveScript("read -r l; "+longWork, "--lines", "--grace", "1s").cancel()
		},
		"no line without grace": func(r *mcpRoom) {
			a := r.serveScript("read -r l; say started; read -r l && touch cleaned", "--lines")
			a.cancel()
			natstest.OK(r, a.serve.Process.Signal(syscall.SIGTERM))
			natstest.OK(r, a.serve.Wait())
			a.wantCleaned(false)
		},
	})
}
