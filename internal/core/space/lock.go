package space

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

type lockOptions struct {
	wait  time.Duration // the longest wait for the lock; a hung command must not block others forever
	pause bool          // keep the directory's temporary files, which a mint may be writing
}

// UntilFree is an unlimited wait for the lock, for a command that cannot give up because it is halfway through.
const UntilFree = math.MaxInt64

// lockDir is the only function that locks a directory. Another command may have edited the directory during the wait, so lockDir reads the operator
// and the system account again. Callers read records, contracts and accounts afterwards.
func lockDir(e *Env, d *keydir.Dir, opts lockOptions) (unlock func(), err error) {
	take := d.Lock
	if opts.pause {
		take = d.Pause
	}
	ctx, cancel := context.WithTimeout(e.Context, opts.wait)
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

// pauseWait is how long [LockForRecords] waits, unless the user gives --timeout. It outlasts the apply of a large policy.
const pauseWait = time.Minute

// LockForRecords keeps other commands from editing a directory until release is called. The caller may only add records.
func LockForRecords(env *Env, d *keydir.Dir) (release func(), err error) {
	b := env.batch
	leaveBatch := func() {}
	if b != nil {
		b.editing.Lock()
		leaveBatch = b.editing.Unlock
	}
	if b.hasBroker() {
		return leaveBatch, nil
	}
	unlock, err := lockDir(env, d, lockOptions{wait: retry.Given(env.Context, pauseWait), pause: true})
	if err != nil {
		leaveBatch()
		return nil, err
	}
	return func() {
		unlock()
		leaveBatch()
	}, nil
}

// Edit locks the directory at path, and calls edit with it. wait is the longest wait for the lock.
func Edit(env *Env, path string, wait time.Duration, edit func(*keydir.Dir) error) error {
	d, err := keydir.OpenRecords(path)
	if err != nil {
		return err
	}
	d.Observe(env.Wrote)
	unlock, err := lockDir(env, d, lockOptions{wait: wait})
	if err != nil {
		return err
	}
	defer unlock()
	return edit(d)
}

// Lock locks the directory until [Space.Close], unless the batch has locked it already. It then calls [Space.ReadRecord], accepts the offered
// ssh-agent keys, and applies the revocations that were waiting for the lock. For a revocation, see [Space.lockIfFree].
func (s *Space) Lock() error {
	if s.Env.batch.hasBroker() {
		s.Dir = s.Env.batch.dir
		return target.InTurn(s.ReadRecord, s.acceptAgent)
	}
	s.Dir.Observe(s.Env.Wrote)
	if s.Servers.noWait {
		return s.lockIfFree()
	}
	unlock, err := lockDir(s.Env, s.Dir, lockOptions{wait: retry.Limit(s.Env.Context, s.Request.Timeout)}) // the holder may await an election
	if err != nil {
		return err
	}
	s.ReleaseLock = unlock
	if err := target.InTurn(s.ReadRecord, s.acceptAgent); err != nil || s.Request.PlanOnly {
		return err
	}
	return s.Writer().ApplyWaiting(s.Env.Context)
}

// lockIfFree is [Space.Lock] for a revocation. It does not wait, because a revocation needs the lock only to start an optional embedded broker.
func (s *Space) lockIfFree() (err error) {
	if s.Request.Server == "" {
		s.ReleaseLock, err = lockDir(s.Env, s.Dir, lockOptions{wait: 0})
		if err != nil && !errors.Is(err, keydir.ErrLocked) {
			return err
		}
	}
	return s.ReadRecord()
}

// shortWait is how long a revocation waits for the lock of the accounts. The lock's holder only writes files, so a slower holder is frozen.
const shortWait = time.Second

// WriterOf returns a writer of a space's accounts that is not connected to any server yet. space is "" to change only the system account.
func WriterOf(e *Env, d *keydir.Dir, space string, timeout time.Duration) *accounts.Writer {
	return &accounts.Writer{Dir: d, Space: space, Now: e.Now, Notes: e.Notes, Timeout: timeout,
		Wait: cmp.Or(retry.Limit(e.Context, timeout), time.Minute)}
}

// Writer returns the writer of the space's accounts. [Servers.link] connects the writer to the servers.
func (s *Space) Writer() *accounts.Writer {
	if s.accountWriter == nil {
		w := WriterOf(s.Env, s.Dir, s.Name, s.Request.Timeout)
		w.Pushed = func(name string) {
			ReportStep(s.Env, provision.Action{Kind: provision.KindAccount, Name: name, Action: "push"})
		}
		w.NoWait = s.Servers.noWait
		w.PushOnly = s.Request.Detached // a run elsewhere may be changing the directory's accounts
		if w.NoWait {
			w.Wait = shortWait
		}
		s.accountWriter = w
	}
	return s.accountWriter
}

// Update calls edit with the accounts locked. A file that a revocation also writes must be written only inside edit.
func (s *Space) Update(edit func(accounts.Locked) error) error {
	return s.Writer().Update(s.Env.Context, edit)
}

// ReadRecord reads space.yaml into s.Recorded. It fails if a condition that needs no server to detect, such as a migration, forbids the command.
func (s *Space) ReadRecord() (err error) {
	if s.Recorded, err = record.Read(s.Request.Dir, s.Name); err != nil {
		return err
	}
	if allowsMigrating := s.Request.Away; allowsMigrating && s.Name != "" {
		return checkNotCopying(s.Loaded)
	}
	return condition.Refusal(condition.Facts{Dir: s.Dir, Spaces: []record.Record{s.Recorded}}, s.Servers.kind)
}

// copyLock returns the path of the file that is locked while a migrating space's streams are copied. Only a killed run leaves the file behind.
func copyLock(s record.Loaded) string {
	return filepath.Join(record.Folder(s.Dir, s.Name), "copy.lock")
}

// WhileUnlocked calls copyStreams without the directory's lock, so that other commands need not wait. With an embedded broker the lock is kept,
// because no other command could reach that broker.
func (s *Space) WhileUnlocked(copyStreams func() error) error {
	if s.Servers.Broker != nil {
		return copyStreams()
	}
	release := func() {}
	if s.Request.Away { // the space is marked as migrating, which keeps out every command except a restore or a move
		var err error
		if release, err = files.TryLock(copyLock(s.Loaded)); err != nil {
			return err
		}
	}
	defer release()
	s.ReleaseLock()
	failed := copyStreams()
	unlock, err := lockDir(s.Env, s.Dir, lockOptions{wait: UntilFree})
	if err != nil {
		return cmp.Or(failed, err)
	}
	s.ReleaseLock = unlock
	s.Writer().DropReadings() // another command may have pushed meanwhile
	if s.Request.Away {
		release() // Windows cannot remove an open file
		failed = cmp.Or(failed, files.Remove(copyLock(s.Loaded)))
	}
	return cmp.Or(failed, s.ReadRecord())
}

// checkNotCopying fails while another command is in [Space.WhileUnlocked] for this space.
func checkNotCopying(s record.Loaded) error {
	if _, err := os.Stat(copyLock(s)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	release, err := files.TryLock(copyLock(s))
	if errors.Is(err, files.ErrLocked) {
		return exit.Failed(fmt.Errorf("another command is copying the streams of space %s", s.Name), "wait for it to finish, then try again")
	} else if err == nil {
		release()
	}
	return err
}
