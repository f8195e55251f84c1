package space

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// copyLock is held while the streams of a space that is away are copied. It exists only during the copy, or after a kill.
func copyLock(s record.Loaded) string {
	return filepath.Join(s.Dir.Path(), "spaces", s.Name, "copy.lock")
}

// WhileUnlocked copies streams without the directory's lock, so that other commands need not wait for it. An embedded broker keeps the lock,
// because no other command could reach that broker.
func (s *Space) WhileUnlocked(copyStreams func() error) error {
	if s.Servers.Broker != nil {
		return copyStreams()
	}
	release := func() {}
	if s.Request.Away { // the Away mark keeps out all commands but those of a restore or a move
		var err error
		if release, err = files.TryLock(copyLock(s.Loaded)); err != nil {
			return err
		}
	}
	defer release()
	s.ReleaseLock()
	failed := copyStreams()
	unlock, err := lockDir(s.Env, s.Dir, hold{wait: UntilFree})
	if err != nil {
		return cmp.Or(failed, err)
	}
	s.ReleaseLock = unlock
	s.Writer().DropReadings()
	if s.Request.Away {
		release() // Windows removes no open file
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
