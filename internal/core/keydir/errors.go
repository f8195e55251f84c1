package keydir

import "errors"

// Errors that callers test for with errors.Is.
var (
	// ErrNotMade: no space directory exists at the path.
	ErrNotMade = errors.New("no space directory")
	// ErrNotFound: the directory lacks the space, account or credential.
	ErrNotFound = errors.New("not found")
	// ErrNotLocked: an edit was tried without holding the lock of the directory.
	ErrNotLocked = errors.New("directory is not locked for editing")
	// ErrLocked: another process holds a lock of the directory.
	ErrLocked = errors.New("directory is in use")
)
