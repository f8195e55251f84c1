package space

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// hold says how a directory is locked.
type hold struct {
	wait  time.Duration // a hung command must not block others forever
	pause bool          // see [keydir.Dir.Pause]
}

// UntilFree is the wait of a command that cannot give up, because it is halfway through.
const UntilFree = math.MaxInt64

// lockDir is the only place that locks a directory. Another command may have edited it meanwhile, so lock then reads the operator and the system
// account again. Callers read records, contracts and accounts after it.
func lockDir(e *Env, d *keydir.Dir, h hold) (unlock func(), err error) {
	take := d.Lock
	if h.pause {
		take = d.Pause
	}
	ctx, cancel := context.WithTimeout(e.Context, h.wait)
	defer cancel()
	if unlock, err = take(ctx); err != nil {
		return nil, err
	}
	if err := d.ReloadSystem(); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// pauseWait is how long [Pause] waits, unless the user gives --timeout. It outlasts the apply of a large policy.
const pauseWait = time.Minute

// Pause keeps other commands from editing a directory until release is called. The caller may only add records.
func Pause(env *Env, d *keydir.Dir) (release func(), err error) {
	b := env.batch
	leaveBatch := func() {}
	if b != nil {
		b.editing.Lock()
		leaveBatch = b.editing.Unlock
	}
	if b.holds() {
		return leaveBatch, nil
	}
	unlock, err := lockDir(env, d, hold{wait: retry.Given(env.Context, pauseWait), pause: true})
	if err != nil {
		leaveBatch()
		return nil, err
	}
	return func() {
		unlock()
		leaveBatch()
	}, nil
}

// Edit locks the directory at path, and calls edit with it. It waits that long for the lock.
func Edit(env *Env, path string, wait time.Duration, edit func(*keydir.Dir) error) error {
	d, err := keydir.OpenRecords(path)
	if err != nil {
		return err
	}
	d.Observe(env.Wrote)
	unlock, err := lockDir(env, d, hold{wait: wait})
	if err != nil {
		return err
	}
	defer unlock()
	return edit(d)
}

// Lock locks the directory until Close, unless the batch has done so. It then reads the space's record into s.recorded, and fails if the
// space is away.
func (s *Space) Lock() error {
	if s.Env.batch.holds() {
		s.Dir = s.Env.batch.dir
		return target.InTurn(s.ReadRecord, s.acceptAgent)
	}
	s.Dir.Observe(s.Env.Wrote)
	if s.Servers.noWait {
		return s.lockIfFree()
	}
	unlock, err := lockDir(s.Env, s.Dir, hold{wait: retry.Limit(s.Env.Context, s.Request.Timeout)}) // its holder may wait for an election
	if err != nil {
		return err
	}
	s.ReleaseLock = unlock
	if err := target.InTurn(s.ReadRecord, s.acceptAgent); err != nil || s.Request.PlanOnly {
		return err
	}
	return s.Writer().ApplyWaiting(s.Env.Context)
}

// lockIfFree is lock for a revocation. That needs the lock only to start a broker on the directory's stores, and can do without one.
func (s *Space) lockIfFree() (err error) {
	if s.Request.Server == "" {
		if s.ReleaseLock, err = lockDir(s.Env, s.Dir, hold{}); err != nil && !errors.Is(err, keydir.ErrLocked) {
			return err
		}
	}
	return s.ReadRecord()
}

// shortWait is how long the lock of the accounts is awaited by a revocation. Its holder only writes files, so it must be frozen by then.
const shortWait = time.Second

// WriterOf returns a writer of a space's accounts that reaches no server yet.
func WriterOf(e *Env, d *keydir.Dir, space string, timeout time.Duration) *accounts.Writer {
	return &accounts.Writer{Dir: d, Space: space, Now: e.Now, Notes: e.Notes, Timeout: timeout, Wait: cmp.Or(retry.Limit(e.Context, timeout), time.Minute)}
}

// Writer returns the writer of the space's accounts. It reaches servers after [servers.link].
func (s *Space) Writer() *accounts.Writer {
	if s.accountWriter == nil {
		w := WriterOf(s.Env, s.Dir, s.Name, s.Request.Timeout)
		w.Pushed = func(name string) {
			ReportStep(s.Env, provision.Action{Kind: provision.KindAccount, Name: name, Action: "push"})
		}
		w.NoWait, w.PushOnly = s.Servers.noWait, s.Request.Detached
		if w.NoWait {
			w.Wait = shortWait
		}
		s.accountWriter = w
	}
	return s.accountWriter
}

// Update calls edit with the accounts locked. Every file that a revocation writes must be written so.
func (s *Space) Update(edit func(accounts.Locked) error) error {
	return s.Writer().Update(s.Env.Context, edit)
}

// ReadRecord reads space.yaml into s.Recorded. It fails for a condition that forbids the command whatever its servers are.
func (s *Space) ReadRecord() (err error) {
	if s.Recorded, err = record.Read(s.Request.Dir, s.Name); err != nil {
		return err
	}
	if s.Request.Away && s.Name != "" {
		return checkNotCopying(s.Loaded)
	}
	return condition.Refusal(condition.Facts{Dir: s.Dir, Spaces: []record.Record{s.Recorded}}, s.Servers.kind)
}
