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

// Lock takes the lock that a command holds from its plan to its end; it waits until ctx ends. Only one Lock of one Dir is held at a time. The
// returned function releases it and may be called more than once.
func (d *Dir) Lock(ctx context.Context) (unlock func(), err error) {
	release, err := d.Pause(ctx)
	if err != nil {
		return nil, err
	}
	if err := d.sweepAlone(); err != nil {
		release()
		return nil, fmt.Errorf("leftovers: %w", err)
	}
	d.held.Store(true)
	return sync.OnceFunc(func() { d.held.Store(false); release() }), nil
}

// sweepAlone leaves the temporary files for the next command if a revocation may be writing one.
func (d *Dir) sweepAlone() error {
	made, err := d.exists(operatorFile)
	if err != nil {
		return err
	}
	if !made { // no revocation can have opened it
		return d.sweep()
	}
	if err := regular(d.join(accountsLock)); err != nil {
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

// Pause is [Dir.Lock] for a caller that only needs others not to edit. It leaves temporary files alone, which may be those of a mint.
func (d *Dir) Pause(ctx context.Context) (release func(), err error) { return d.take(ctx, lockFile) }

// LockAccounts takes the lock for the files that a revocation writes: accounts, rosters, revoked.json, gap.json, servers.json and
// server.conf. A revocation takes no other, so its holder must not wait for a server or a person. It reads the system account again.
func (d *Dir) LockAccounts(ctx context.Context) (unlock func(), err error) {
	release, err := d.take(ctx, accountsLock)
	if err != nil {
		return nil, err
	}
	if err := d.load(); err != nil {
		release()
		return nil, err
	}
	d.updating.Store(true)
	d.listed = new(files.Paths)
	return func() {
		d.listed = nil
		d.updating.Store(false)
		release()
	}, nil
}

// AwaitAccounts is [Dir.LockAccounts]. It gives up only if one holder keeps the lock for longer than patience.
func AwaitAccounts(ctx context.Context, d *Dir, patience time.Duration) (unlock func(), err error) {
	return d.queue(ctx, accountsLock, patience, d.LockAccounts)
}

// AwaitPushes is [AwaitAccounts] for the lock at which the commands that push accounts stand in line. Take it before that of the accounts.
func AwaitPushes(ctx context.Context, d *Dir, patience time.Duration) (unlock func(), err error) {
	return d.queue(ctx, pushLock, patience, func(ctx context.Context) (func(), error) { return d.take(ctx, pushLock) })
}

// AwaitOvertaking is [AwaitPushes] for the commands that have given up on that lock, and push beside its holder.
func AwaitOvertaking(ctx context.Context, d *Dir, patience time.Duration) (unlock func(), err error) {
	return d.queue(ctx, overtakeLock, patience, func(ctx context.Context) (func(), error) { return d.take(ctx, overtakeLock) })
}

// queue calls take for as long as a lock changes hands. Each holder writes its name into the file.
func (d *Dir) queue(ctx context.Context, name string, patience time.Duration, take func(context.Context) (func(), error)) (func(), error) {
	written := func() (at time.Time) {
		if info, err := os.Stat(d.join(name)); err == nil {
			at = info.ModTime()
		}
		return at
	}
	for {
		before := written()
		bounded, cancel := context.WithTimeout(ctx, patience)
		unlock, err := take(bounded)
		cancel()
		if !errors.Is(err, ErrLocked) || ctx.Err() != nil || written().Equal(before) {
			return unlock, err
		}
	}
}

func (d *Dir) take(ctx context.Context, name string) (release func(), err error) {
	if err := regular(d.join(name)); err != nil { // opening a named pipe would block regardless of ctx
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
func (d *Dir) Locked() bool { return d.held.Load() }

func (d *Dir) writable() bool { return d.held.Load() || d.updating.Load() }
