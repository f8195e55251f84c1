package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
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
// It tries at least once. While it is held, the file says by whom.
func Lock(ctx context.Context, path string) (unlock func(), err error) {
	release, err := TryLock(path)
	if end, limited := ctx.Deadline(); limited && errors.Is(err, ErrLocked) {
		defer retry.Announce(ctx, Holder(path)+" to release its lock", time.Until(end).Round(time.Second))()
	}
	for pause := retry.NewBackoff(2*time.Millisecond, 25*time.Millisecond); errors.Is(err, ErrLocked); release, err = TryLock(path) {
		if pause.Sleep(ctx) != nil {
			return nil, fmt.Errorf("%w: %w", ErrLocked, ctx.Err())
		}
	}
	if err != nil {
		return nil, err
	}
	nameHolder(path, ThisProcess())
	return sync.OnceFunc(func() {
		nameHolder(path, "")
		release()
	}), nil
}

// nameHolder writes into a lock file. A failure, as on a full disk, only leaves the holder unnamed.
func nameHolder(path, name string) {
	f, err := reopen(path)
	if err != nil {
		return
	}
	defer f.Close()
	_ = f.Truncate(holderAt)
	_, _ = f.WriteAt([]byte(name), holderAt)
}

// commandWord matches the words of a command's name. Other arguments may be secrets.
var commandWord = lazy.Regexp(`^[a-z][a-z-]{1,15}$`)

// ThisProcess returns the command and process id, such as "cotalctl apply, process 42", for messages about who holds a lock.
func ThisProcess() string {
	words := []string{filepath.Base(os.Args[0])}
	for _, arg := range os.Args[1:min(3, len(os.Args))] {
		if !commandWord().MatchString(arg) {
			break
		}
		words = append(words, arg)
	}
	return fmt.Sprintf("%s, process %d", strings.Join(words, " "), os.Getpid())
}

// Holder names the process that has taken a lock with [Lock].
func Holder(path string) string {
	const other, most = "another command", 100
	f, err := os.Open(path)
	if err != nil {
		return other
	}
	defer f.Close()
	text, _ := io.ReadAll(io.NewSectionReader(f, holderAt, most))
	if len(text) == 0 {
		return other
	}
	return other + " (" + textfmt.Printable(string(text)) + ")"
}
