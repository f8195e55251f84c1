package keydir

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
)

// Lock takes the lock that a command holds from planning until it exits, and waits for it until ctx ends. It also removes the temporary files of
// a killed run. Only one Lock of one Dir is held at a time. The returned function releases the lock and may be called more than once.
func (d *Dir) Lock(ctx context.Context) (unlock func(), err error) {
	release, err := d.Pause(ctx)
	if err != nil {
		return nil, err
	}
	if err := d.sweepIfIdle(); err != nil {
		release()
		return nil, fmt.Errorf("leftovers: %w", err)
	}
	d.locked.Store(true)
	return sync.OnceFunc(func() { d.locked.Store(false); release() }), nil
}

// sweepIfIdle removes the temporary files of a killed run. If a revocation may be writing such a file, it leaves them for the next command.
func (d *Dir) sweepIfIdle() error {
	made, err := d.exists(operatorFile)
	if err != nil {
		return err
	}
	if !made { // no revocation can have opened the directory
		return d.sweep()
	}
	if err := checkRegular(d.join(accountsLock)); err != nil {
		return err
	}
	release, err := files.TryLock(d.join(accountsLock))
	if errors.Is(err, files.ErrLocked) {
		return nil
	} else if err != nil {
		return err
	}
	defer release()
	return d.sweep()
}

// Pause is like [Dir.Lock] for a caller that only needs to stop other commands from editing. It keeps temporary files, which a mint may be writing.
func (d *Dir) Pause(ctx context.Context) (release func(), err error) { return d.acquire(ctx, lockFile) }

// LockAccounts locks the files that a revocation writes: accounts, users.json, revoked.json, gap.json, servers.json and server.conf. A revocation
// takes only this lock, so the holder must not wait for a server or a person. It also reads the system account again.
func (d *Dir) LockAccounts(ctx context.Context) (unlock func(), err error) {
	release, err := d.acquire(ctx, accountsLock)
	if err != nil {
		return nil, err
	}
	if err := d.load(); err != nil {
		release()
		return nil, err
	}
	d.accountsLocked.Store(true)
	d.listed = new(files.Paths)
	return func() {
		d.listed = nil
		d.accountsLocked.Store(false)
		release()
	}, nil
}

// AwaitAccounts is like [Dir.LockAccounts], but gives up only if one holder keeps the lock for longer than maxHold.
func AwaitAccounts(ctx context.Context, d *Dir, maxHold time.Duration) (unlock func(), err error) {
	return d.awaitLock(ctx, accountsLock, maxHold, d.LockAccounts)
}

// AwaitPushes is like [AwaitAccounts] for the push lock, which lets one command at a time push accounts. Take it before the accounts lock.
func AwaitPushes(ctx context.Context, d *Dir, maxHold time.Duration) (unlock func(), err error) {
	return d.awaitLock(ctx, pushLock, maxHold, func(ctx context.Context) (func(), error) { return d.acquire(ctx, pushLock) })
}

// AwaitOvertaking is like [AwaitPushes] for a second lock. Commands take it if they gave up on the push lock, and push while that lock is held.
func AwaitOvertaking(ctx context.Context, d *Dir, maxHold time.Duration) (unlock func(), err error) {
	return d.awaitLock(ctx, overtakeLock, maxHold, func(ctx context.Context) (func(), error) { return d.acquire(ctx, overtakeLock) })
}

// awaitLock retries acquire for as long as the lock gets new holders. Each holder writes its name into the lock file, which changes the file's time.
func (d *Dir) awaitLock(ctx context.Context, name string, maxHold time.Duration, acquire func(context.Context) (func(), error)) (func(), error) {
	written := func() (at time.Time) {
		if info, err := os.Stat(d.join(name)); err == nil {
			at = info.ModTime()
		}
		return at
	}
	for {
		before := written()
		bounded, cancel := context.WithTimeout(ctx, maxHold)
		unlock, err := acquire(bounded)
		cancel()
		if !errors.Is(err, ErrLocked) || ctx.Err() != nil {
			return unlock, err
		}
		if written().Equal(before) { // one holder has kept the lock all the time
			return unlock, err
		}
	}
}

func (d *Dir) acquire(ctx context.Context, name string) (release func(), err error) {
	if err := checkRegular(d.join(name)); err != nil { // opening a named pipe would block regardless of ctx
		return nil, fmt.Errorf("lock: %w", err)
	}
	release, err = files.Lock(ctx, d.join(name))
	if errors.Is(err, files.ErrLocked) {
		return nil, exit.WithHint(fmt.Errorf("%s: %w: %s is editing it (%w)", d.path, ErrLocked, files.Holder(d.join(name)), ctx.Err()),
			"wait for it to finish, then try again")
	} else if err != nil {
		return nil, fmt.Errorf("lock: %w", err)
	}
	return release, nil
}

// Locked reports whether this Dir has the lock of [Dir.Lock].
func (d *Dir) Locked() bool { return d.locked.Load() }

func (d *Dir) writable() bool { return d.locked.Load() || d.accountsLocked.Load() }
