//go:build integration && unix

package programs

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// boss is an agent that may call the manager.
type boss struct {
	*cotal.Endpoint
	self ep.Caller
}

func (r *rig) boss(name string) boss {
	c := r.Agent(name, map[string]any{"capabilities": []any{cotaltest.Grant(ep.ManagerDefinition())}})
	return boss{cotaltest.Must(c.Endpoint(r.t.Context(), ep.Manager))(r.t), c.Self()}
}

func (b boss) spawn(ctx context.Context, program, actor string) (p ep.Process, err error) {
	err = b.Call(ctx, ep.SpawnCommand, ep.Spawn{Program: program, Actor: actor}, &p)
	return p, err
}

func (b boss) on(ctx context.Context, command string, p ep.Process) (after ep.Process, err error) {
	err = b.Call(ctx, command, nil, &after, cotal.Target(ep.Owner, p.Target))
	return after, err
}

// await returns the listed process of that lifecycle once it has the state and the epoch.
func (b boss) await(t *testing.T, p ep.Process, state string, epoch uint64) (found ep.Process) {
	t.Helper()
	cotaltest.Await(t, p.Target.Actor+" is "+state, func() bool {
		var list ep.Processes
		time.Sleep(20 * time.Millisecond)
		_ = b.Call(t.Context(), ep.ListCommand, nil, &list)
		for _, found = range list.Processes {
			if found.Target == p.Target {
				return found.State == state && found.Epoch == epoch
			}
		}
		return false
	})
	return found
}

type terminal struct {
	*session.Session
	t *testing.T
}

func (b boss) attach(t *testing.T, p ep.Process) terminal {
	t.Helper()
	s := cotaltest.Must(b.Session(t.Context(), ep.AttachCommand, nil, cotal.Target(ep.Owner, p.Target)))(t)
	cotaltest.OK(t, s.Send(session.Frame{Kind: session.Ready}))
	return terminal{s, t}
}

func (term terminal) enter(line string) {
	cotaltest.OK(term.t, term.Send(session.Frame{Kind: session.Data, Data: []byte(line + "\n")}))
}

func (term terminal) next() session.Frame {
	term.t.Helper()
	ctx, cancel := context.WithTimeout(term.t.Context(), 45*time.Second)
	defer cancel()
	return cotaltest.Must(term.Receive(ctx))(term.t)
}

func (term terminal) line() (text string) {
	term.t.Helper()
	for !strings.HasSuffix(text, "\n") {
		f := term.next()
		equal(term.t, "the frame after "+text+f.Reason, f.Kind, session.Data)
		text += string(f.Data)
	}
	return text
}

func (term terminal) reason() string {
	term.t.Helper()
	for {
		if f := term.next(); f.Kind == session.End {
			return f.Reason
		}
	}
}

func TestAgentFromSpawnToDespawn(t *testing.T) {
	r, ctx := newRig(t, 1), t.Context()
	r.start(r.program("worker", "agent"))
	ann := r.boss("ann")
	p := cotaltest.Must(ann.spawn(ctx, "worker", ""))(t)
	equal(t, "the answer", p, ep.Process{Program: "worker", Epoch: 1, State: ep.Ready,
		Target: ep.Target{Owner: ann.self.Principal().Owner, Actor: "worker", UID: p.Target.UID}})

	term := ann.attach(t, p)
	equal(t, "the replay", term.line(), "\x1b[2Jhello\n")
	term.enter("file")
	file := strings.TrimSpace(term.line())
	equal(t, "the file's mode", cotaltest.Must(os.Stat(file))(t).Mode().Perm(), 0o600)
	equal(t, "its directory's", cotaltest.Must(os.Stat(filepath.Dir(file)))(t).Mode().Perm(), 0o700)

	stale := p
	stale.Target.UID = strings.Repeat("a", 26)
	_, err := ann.on(ctx, ep.DespawnCommand, stale)
	equal(t, "despawn of another lifecycle", ep.CodeOf(err), ep.Expired)
	cotaltest.Must(os.Stat(file))(t)

	equal(t, "despawn", cotaltest.Must(ann.on(ctx, ep.DespawnCommand, p))(t).State, ep.Retired)
	equal(t, "the reason", term.reason(), wire.EndTargetDespawn)
	equal(t, "processes", r.alive("worker"), 0)
	_, err = os.Stat(file)
	equal(t, "the file is gone", os.IsNotExist(err), true)
}

func TestAgents(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	one, missing := r.program("one", "agent"), r.program("missing", "agent")
	one.Max, missing.Command = 1, []string{filepath.Join(r.dir, "nothing")}
	r.start(one, missing, r.program("worker", "agent"), r.program("crash", "crash"), r.program("mute", "mute"))
	ann, bob := r.boss("ann"), r.boss("bob")
	run := func(name string, test func(*testing.T, context.Context)) {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t, t.Context()) })
	}
	run("refusals", func(t *testing.T, ctx context.Context) {
		p := cotaltest.Must(ann.spawn(ctx, "one", ""))(t)
		for _, c := range []struct {
			program, actor string
			want           ep.Code
		}{{"/bin/sh", "sh", ep.NotFound}, {"worker", "a.b", ep.BadRequest}, {"one", "", ep.AlreadyExists}, {"one", "two", ep.ResourceExhausted},
			{"worker", "ann", ep.AlreadyExists}, {"worker", "one", ep.AlreadyExists}} {
			_, err := ann.spawn(ctx, c.program, c.actor)
			equal(t, c.program+" as "+c.actor, ep.CodeOf(err), c.want)
		}
		equal(t, "a command line", ep.CodeOf(ann.Call(ctx, ep.SpawnCommand, map[string]string{"program": "worker", "command": "sh"}, nil)), ep.BadRequest)
		_, err := bob.on(ctx, ep.StopCommand, p)
		equal(t, "another owner's stop", ep.CodeOf(err), ep.PermissionDenied)
		_, err = bob.on(ctx, ep.AttachCommand, p)
		equal(t, "another owner's attach", ep.CodeOf(err), ep.PermissionDenied)
		equal(t, "stop of an agent that was not spawned", ep.CodeOf(bob.Call(ctx, ep.StopCommand, nil, nil, cotal.OnSelf())), ep.NotFound)
		cotaltest.OK(t, bob.Call(ctx, ep.StopCommand, nil, nil, cotal.Target(ep.Any, p.Target)))
		equal(t, "processes", r.alive("one"), 0)
	})
	run("stop", func(t *testing.T, ctx context.Context) {
		p := cotaltest.Must(ann.spawn(ctx, "worker", "stops"))(t)
		for i, line := range []string{"stop", "exit 0"} {
			term := ann.attach(t, p)
			term.line()
			if term.enter(line); line == "stop" {
				equal(t, "its own stop", term.line(), "stop: <nil>\n")
			}
			equal(t, "the reason", term.reason(), wire.EndProcessExit)
			ann.await(t, p, ep.Stopped, uint64(i+1))
			p.Epoch++
			patient, cancel := context.WithTimeout(ctx, time.Minute) // the takeover can outlast the default deadline
			again, err := ann.spawn(patient, "worker", "stops")
			cancel()
			cotaltest.OK(t, err)
			equal(t, "spawned again", again, p)
		}
	})
	run("escalation", func(t *testing.T, ctx context.Context) {
		p := cotaltest.Must(ann.spawn(ctx, "worker", "dies"))(t)
		for epoch := range 4 {
			equal(t, "restarts", ann.await(t, p, ep.Ready, uint64(epoch+1)).Restarts, epoch)
			ann.attach(t, p).enter("exit 3")
		}
		s := r.awaitStatus(t, ep.ServiceKey(ep.Manager, p.Target.UID, "status"), "retired", func(s ep.ServiceStatus) bool { return s.RetiredAt != 0 })
		equal(t, "the state", s.State, ep.Escalated)
		_, err := ann.on(ctx, ep.StopCommand, p)
		equal(t, "a call for it", ep.CodeOf(err), ep.Expired)
	})
	run("not ready", func(t *testing.T, ctx context.Context) {
		for program, want := range map[string]string{"crash": `exit status 3, after "cannot use `, "missing": "no such file"} {
			// The answer waits for a takeover and a retirement, which together take most of the default deadline.
			patient, cancel := context.WithTimeout(ctx, time.Minute)
			_, err := ann.spawn(patient, program, "")
			cancel()
			equal(t, program, ep.CodeOf(err), ep.FailedPrecondition)
			equal(t, "the log has the cause", strings.Contains(strings.ReplaceAll(r.log.String(), `\"`, `"`), want), true)
			equal(t, "its runs", len(regexp.MustCompile(`exited.*program\W+`+program).FindAllString(r.log.String(), -1)), 1)
			equal(t, "a seed is shown", strings.Contains(err.Error()+r.log.String(), "use SU"), false)
			var head ep.Mapping
			cotaltest.OK(t, ep.Unmarshal(cotaltest.Must(r.records.Get(ctx, ep.MappingKey(ann.self.Principal().Owner+"."+program)))(t).Data, &head))
			equal(t, "its lifecycle", head.State, "retired")
		}
		short, cancel := context.WithTimeout(ctx, 6*time.Second)
		defer cancel()
		equal(t, "without presence", cotaltest.Must(ann.spawn(short, "mute", ""))(t).State, ep.Uncertain)
	})
	run("flood", func(t *testing.T, ctx context.Context) {
		p, done := cotaltest.Must(ann.spawn(ctx, "worker", "floods"))(t), filepath.Join(r.dir, "flooded")
		term := ann.attach(t, p)
		term.line()
		term.enter("flood " + done)
		cotaltest.Await(t, "the end of the flood", func() bool { _, err := os.Stat(done); return err == nil })
		var got, dropped uint64
		for got+dropped < floodBytes {
			f := term.next()
			got, dropped = got+uint64(len(f.Data)), dropped+f.Bytes
		}
		equal(t, "all is accounted for, and most is dropped", got+dropped == floodBytes && dropped > got, true)
		late := ann.attach(t, p)
		late.enter("on")
		equal(t, "the replay", late.line(), strings.Repeat("x", 64<<10)+"echo on\n")
	})
}

// TestSuccessorGoesOn stops one copy cleanly, and takes the next one over while it runs.
func TestSuccessorGoesOn(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, 1), t.Context()
	worker, idle := r.program("worker", "agent"), r.program("idle", "agent")
	stop := r.start(worker, idle)
	ann := r.boss("ann")
	p, stopped := cotaltest.Must(ann.spawn(ctx, "worker", ""))(t), cotaltest.Must(ann.spawn(ctx, "idle", ""))(t)
	cotaltest.Must(ann.on(ctx, ep.StopCommand, stopped))(t)
	term := ann.attach(t, p)
	stop()
	equal(t, "after a clean stop", term.reason(), wire.EndManagerRestart)
	equal(t, "processes", r.alive("worker"), 0)

	r.takeover()
	env := r.env()
	second := cotaltest.Must(services.Start(ctx, env, append(services.All(), Manager([]Program{worker, idle}))...))(t)
	t.Cleanup(second.Stop)
	equal(t, "restarts after a clean stop", ann.await(t, p, ep.Ready, 2).Restarts, 0)
	term = ann.attach(t, p)
	r.takeover()
	equal(t, "after a takeover", term.reason(), wire.EndManagerRestart)
	second.Stop()

	r.start(worker, idle)
	equal(t, "restarts after a takeover", ann.await(t, p, ep.Ready, 3).Restarts, 1)
	ann.await(t, stopped, ep.Stopped, 1)
	equal(t, "processes, and starts of the stopped agent", []int{r.alive("worker"), r.starts("idle")}, []int{1, 1})
}
