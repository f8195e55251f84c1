package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gofrs/flock"

	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// ErrLocked means that another process holds a lock.
var ErrLocked = errors.New("locked by another process")

// TryLock takes an exclusive lock on a file, which it creates if necessary. The end of the process also releases the lock.
func TryLock(path string) (unlock func(), err error) {
	l := flock.New(path, flock.SetPermissions(FileMode))
	if ok, err := l.TryLock(); !ok {
		return nil, cmp.Or(err, ErrLocked)
	}
	return func() { _ = l.Unlock() }, nil // it closes the file, which releases the lock even on an error
}

// Lock is like [TryLock], but waits for another process to release the lock. If ctx ends first, the error is both ErrLocked and ctx's error.
func Lock(ctx context.Context, path string) (unlock func(), err error) {
	if end, limited := ctx.Deadline(); limited {
		defer retry.Announce(ctx, "another command to release its lock", time.Until(end).Round(time.Second))()
	}
	for pause := retry.NewBackoff(5*time.Millisecond, 100*time.Millisecond); ctx.Err() == nil; {
		if unlock, err := TryLock(path); !errors.Is(err, ErrLocked) {
			return unlock, err
		}
		_ = pause.Sleep(ctx)
	}
	return nil, fmt.Errorf("%w: %w", ErrLocked, ctx.Err())
}
