package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
)

// Request describes a move. Its paths are absolute.
type Request struct {
	From, To space.Request // From names the space; To.Fit is set
	URL      string        // the URL that clients connect to
	Via      string        // folder for the copy; "": in the source's directory
	Wait     time.Duration // timeout for URL to switch, and again for the target's plane to start
	Unplaced bool          // see [transfer.ImportRequest]

	Switch func(context.Context) error // points URL at the target; if nil, the user must do so
	Served func(dir string) bool       // reports whether a plane runs for the space in a directory
}

// Move is the move of one space. It is locked against other commands until Close.
type Move struct {
	Request
	env    *space.Env
	name   string
	files  recordFiles
	record progress
	unlock func()
	told   []string
	shutAt time.Time // zero if an earlier run closed the source to clients
}

// Open locks a space's move and reads its progress.
func Open(env *space.Env, req Request) (m *Move, err error) {
	m = &Move{Request: req, env: env, name: req.From.Name, files: recordFiles{req.From.Dir, req.From.Name}, unlock: func() {}}
	m.To.Name, m.From.Away, m.To.Away = m.name, true, true
	if _, _, err := record.Open(req.From.Dir, m.name); err != nil {
		return nil, err
	}
	if !req.From.PlanOnly {
		if m.unlock, err = m.files.lock(); err != nil {
			return nil, err
		}
	}
	if m.record, err = m.files.current(); err != nil {
		m.Close()
		return nil, err
	}
	m.To.Dir = cmp.Or(m.To.Dir, m.record.To) // an undo need not name the target
	return m, nil
}

// current reads the move's record. It ignores the record of an earlier space of the same name.
func (f recordFiles) current() (progress, error) {
	r, err := f.read()
	if err != nil || !r.past(stepMark) {
		return r, err
	}
	if found, err := record.Read(f.dir, f.space); err != nil || found.Away != movedTo(r.To) {
		return progress{}, err
	}
	return r, nil
}

// Close unlocks the move.
func (m *Move) Close() { m.unlock() }

// The texts of the Away mark, which says why a space is not served here. The target has one too, until it is opened to clients.
func movingTo(dir string) string   { return "it is being moved to " + dir }
func movedTo(dir string) string    { return "it has moved to " + dir }
func movingFrom(dir string) string { return "it is being moved here from " + dir }

// Plan lists the steps. For a new move it first checks the target, without affecting clients.
func (m *Move) Plan() (*space.Change, error) {
	if err := m.sameTarget(); err != nil {
		return nil, err
	}
	if m.record.Next == undoing {
		return nil, exit.Refused(fmt.Errorf("the move of space %s is only partly undone", m.name), "run it with --undo first")
	}
	found := ""
	if m.record.Next == "" {
		m.record = progress{Schema: schema, To: m.To.Dir, Via: cmp.Or(m.Via, filepath.Dir(m.files.path(""))), Next: steps()[0].name}
		var err error
		if found, err = m.check(); err != nil {
			return nil, err
		}
	}
	actions := []provision.Action{action("check", provision.None, found)}
	for _, s := range steps() {
		if m.record.past(s.name) {
			actions = append(actions, action(s.name, provision.None, ""))
		} else {
			actions = append(actions, action(s.name, provision.Update, s.does))
		}
	}
	return m.change(m.run, actions...), nil
}

// sameTarget refuses a second move of a space.
func (m *Move) sameTarget() error {
	switch to := show.Path(m.record.To); {
	case m.record.Next == "" || sameDir(m.record.To, m.To.Dir):
		return nil
	case m.record.past(stepMark):
		return exit.Refused(fmt.Errorf("space %s has moved to %s", m.name, to), "move it on from there: --dir "+show.Arg(m.record.To))
	default:
		return exit.Refused(fmt.Errorf("space %s is being moved to %s", m.name, to), "finish that move, or undo it: --to "+show.Arg(m.record.To))
	}
}

func action(step, verb, does string) provision.Action {
	a := provision.Action{Kind: "step", Name: step, Action: verb, Diff: []string{}}
	if does != "" {
		a.Diff = append(a.Diff, does)
	}
	return a
}

func (m *Move) change(apply func() error, actions ...provision.Action) *space.Change {
	return &space.Change{Plan: &provision.Plan{Schema: provision.PlanSchema, Space: m.name, Actions: actions}, Apply: apply,
		Reached: func() []string { return m.told }}
}

// run runs the remaining steps.
func (m *Move) run() error {
	if m.record.Next == steps()[0].name {
		if err := errors.Join(m.removeCopy(), m.goTo(m.record.Next)); err != nil {
			return err
		}
	}
	for i, s := range steps() {
		if m.record.past(s.name) {
			continue
		}
		m.note("%s: %s", s.name, s.does)
		if err := s.run(m); err != nil {
			return m.stopped(s.name, err)
		}
		next := done
		if i+1 < len(steps()) {
			next = steps()[i+1].name
		}
		if err := errors.Join(m.observe(s.name+" has ended"), m.goTo(next)); err != nil {
			return m.stopped(s.name, err)
		}
	}
	m.told = m.record.Servers
	return nil
}

func (m *Move) goTo(next string) error {
	r := m.record
	r.Next = next
	if err := m.files.write(r); err != nil {
		return err
	}
	m.record = r
	return m.observe(next + " is next")
}

// observe reports an event to Env.Wrote, so that a test can kill the process here.
func (m *Move) observe(event string) error {
	if m.env.Wrote == nil {
		return nil
	}
	return m.env.Wrote("moves/" + m.name + ".json: " + event)
}

// stopped prints how a failed step affects clients, and returns err unchanged.
func (m *Move) stopped(step string, err error) error {
	switch {
	case m.record.past(stepOpen):
		m.note("the move stopped at %s; the target accepts clients; run it again to continue", step)
	case m.record.past(stepSwitch):
		m.note("the move stopped at %s; clients may still be unable to connect; run it again to continue", step)
	case m.record.past(stepRelease):
		m.note("the move stopped at %s; clients may be unable to connect, and the source is intact; run it again to continue, or with --undo", step)
	default:
		m.note("the move stopped at %s; clients can still connect; run it again to continue, or with --undo", step)
	}
	return err
}

func (m *Move) note(format string, args ...any) {
	fmt.Fprintf(m.env.Notes, "cotalctl: "+format+"\n", args...)
}

// await repeats try until it succeeds, and returns its last error after wait. It prints a note if this takes more than two seconds.
func (m *Move) await(wait time.Duration, try func() error) error {
	const quiet, maxPause = 2 * time.Second, 100 * time.Millisecond
	began, noted := time.Now(), false
	return retry.For(m.env.Context, wait, maxPause, func() (bool, error) {
		err := try()
		if waited := time.Since(began); err != nil && !noted && waited > quiet && waited < wait {
			m.note("waiting up to %s: %s", wait, err)
			noted = true
		}
		return true, err
	})
}

// on opens the space on the source or the target and calls work. Only one directory is locked at a time, so opposite moves cannot deadlock.
func (m *Move) on(req space.Request, work func(*space.Space) error) error {
	s, err := space.Open(m.env, req, space.ToMove)
	if err != nil {
		return err
	}
	defer s.Close()
	m.told = slices.Sorted(maps.Values(transfer.ServerNames(s)))
	return work(s)
}
