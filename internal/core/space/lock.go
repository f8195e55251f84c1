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
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Hold says how a directory is locked.
type Hold struct {
	Wait  time.Duration // a hung command must not block others forever
	Pause bool          // see [keydir.Dir.Pause]
}

// UntilFree is the wait of a command that cannot give up, because it is halfway through.
const UntilFree = math.MaxInt64

// Lock is the only place that locks a directory. Another command may have edited it meanwhile, so lock then reads the operator and the system
// account again. Callers read records, contracts and accounts after it.
func Lock(e *Env, d *keydir.Dir, h Hold) (unlock func(), err error) {
	take := d.Lock
	if h.Pause {
		take = d.Pause
	}
	ctx, cancel := context.WithTimeout(e.Context, h.Wait)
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
		b.Editing.Lock()
		leaveBatch = b.Editing.Unlock
	}
	if b.Holds() {
		return leaveBatch, nil
	}
	unlock, err := Lock(env, d, Hold{Wait: retry.Given(env.Context, pauseWait), Pause: true})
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
	unlock, err := Lock(env, d, Hold{Wait: wait})
	if err != nil {
		return err
	}
	defer unlock()
	return edit(d)
}

// Lock locks the directory until Close, unless the batch has done so. It then reads the space's record into s.recorded, and fails if the
// space is away.
func (s *Space) Lock() error {
	if s.Env.batch.Holds() {
		s.Dir = s.Env.batch.dir
		return target.InTurn(s.ReadRecord, s.acceptAgent)
	}
	s.Dir.Observe(s.Env.Wrote)
	if s.Servers.urgent {
		return s.lockIfFree()
	}
	unlock, err := Lock(s.Env, s.Dir, Hold{Wait: retry.Limit(s.Env.Context, s.Request.Timeout)}) // its holder may wait for an election
	if err != nil {
		return err
	}
	s.ReleaseLock = unlock
	if err := target.InTurn(s.ReadRecord, s.acceptAgent); err != nil || s.Request.PlanOnly {
		return err
	}
	return s.Writer().Settle(s.Env.Context)
}

// lockIfFree is lock for a revocation. That needs the lock only to start a broker on the directory's stores, and can do without one.
func (s *Space) lockIfFree() (err error) {
	if s.Request.Server == "" {
		if s.ReleaseLock, err = Lock(s.Env, s.Dir, Hold{}); err != nil && !errors.Is(err, keydir.ErrLocked) {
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
		w.Urgent, w.Detached = s.Servers.urgent, s.Request.Detached
		if w.Urgent {
			w.Wait = shortWait
		}
		s.accountWriter = w
	}
	return s.accountWriter
}

// Update calls edit with the accounts locked. Every file that a revocation writes must be written so.
func (s *Space) Update(edit func(accounts.Record) error) error {
	return s.Writer().Update(s.Env.Context, edit)
}

func (s *Space) ReadRecord() (err error) {
	if s.Recorded, err = record.Read(s.Request.Dir, s.Name); err != nil {
		return err
	}
	if s.Request.Away && s.Name != "" {
		return s.checkNotCopying()
	}
	return s.Recorded.Here()
}
