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
)

// hold says how a directory is locked.
type hold struct {
	wait  time.Duration // a hung command must not block others forever
	pause bool          // see [keydir.Dir.Pause]
}

// untilFree is the wait of a command that cannot give up, because it is halfway through.
const untilFree = math.MaxInt64

// lock is the only place that locks a directory. Another command may have edited it meanwhile, so lock then reads the operator and the system
// account again. Callers read records, contracts and accounts after it.
func (e *Env) lock(d *keydir.Dir, h hold) (unlock func(), err error) {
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

// Edit locks the directory at path, and calls edit with it. It waits that long for the lock.
func Edit(env *Env, path string, wait time.Duration, edit func(*keydir.Dir) error) error {
	d, err := keydir.OpenRecords(path)
	if err != nil {
		return err
	}
	d.Observe(env.Wrote)
	unlock, err := env.lock(d, hold{wait: wait})
	if err != nil {
		return err
	}
	defer unlock()
	return edit(d)
}

// lock locks the directory until Close, unless the batch has done so. It then reads the space's record into s.recorded, and fails if the
// space is away.
func (s *Space) lock() error {
	if s.env.batch.holds() {
		s.dir = s.env.batch.dir
		return target.InTurn(s.readRecord, s.acceptAgent)
	}
	s.dir.Observe(s.env.Wrote)
	if s.servers.urgent {
		return s.lockIfFree()
	}
	unlock, err := s.env.lock(s.dir, hold{wait: retry.Limit(s.env.Context, s.req.Timeout)}) // its holder may wait for an election
	if err != nil {
		return err
	}
	s.unlock = unlock
	if err := target.InTurn(s.readRecord, s.acceptAgent); err != nil || s.req.PlanOnly {
		return err
	}
	return s.writer().Settle(s.env.Context)
}

// lockIfFree is lock for a revocation. That needs the lock only to start a broker on the directory's stores, and can do without one.
func (s *Space) lockIfFree() (err error) {
	if s.req.Server == "" {
		if s.unlock, err = s.env.lock(s.dir, hold{}); err != nil && !errors.Is(err, keydir.ErrLocked) {
			return err
		}
	}
	return s.readRecord()
}

// shortWait is how long the lock of the accounts is awaited by a revocation. Its holder only writes files, so it must be frozen by then.
const shortWait = time.Second

// writerOf returns a writer of a space's accounts that reaches no server yet.
func (e *Env) writerOf(d *keydir.Dir, space string, timeout time.Duration) *accounts.Writer {
	return &accounts.Writer{Dir: d, Space: space, Now: e.Now, Notes: e.Notes, Timeout: timeout, Wait: cmp.Or(retry.Limit(e.Context, timeout), time.Minute)}
}

// writer returns the writer of the space's accounts. It reaches servers after [servers.link].
func (s *Space) writer() *accounts.Writer {
	if s.accountWriter == nil {
		w := s.env.writerOf(s.dir, s.name, s.req.Timeout)
		w.Pushed = func(name string) {
			s.env.applied(provision.Action{Kind: provision.KindAccount, Name: name, Action: "push"})
		}
		w.Urgent, w.Detached = s.servers.urgent, s.req.Detached
		if w.Urgent {
			w.Wait = shortWait
		}
		s.accountWriter = w
	}
	return s.accountWriter
}

// update calls edit with the accounts locked. Every file that a revocation writes must be written so.
func (s *Space) update(edit func(accounts.Record) error) error {
	return s.writer().Update(s.env.Context, edit)
}

func (s *Space) readRecord() (err error) {
	if s.recorded, err = Recorded(s.req.Dir, s.name); err != nil {
		return err
	}
	if s.req.Away && s.name != "" {
		return s.checkNotCopying()
	}
	return s.recorded.Here()
}
