package space

import (
	"errors"

	"github.com/cotalctl/cotalctl/internal/backup"
	"github.com/cotalctl/cotalctl/internal/snapshot"
)

var errNotYet = errors.New("not implemented yet")

// Export writes the space into a backup and commits it. The caller aborts the backup after an error. It works on a shut space too.
func (s *Space) Export(w *backup.Writer) (backup.Manifest, error) {
	return backup.Manifest{}, errNotYet
}

// Inventory is the streams of a space with their durables, by the name of the account.
type Inventory map[string][]snapshot.Stream

// Inventory reads the state of every stream and durable. It works on a shut space too.
func (s *Space) Inventory() (Inventory, error) { return nil, errNotYet }

// In fails unless a copy has every stream, message and durable, but for what has expired since.
func (i Inventory) In(got Inventory) error { return errNotYet }

// Shut closes every connection of the space's accounts and lets no client in; clients keep retrying. It may be repeated. Open the space
// with OpenTrust, and set the mark Away first.
func (s *Space) Shut() error { return errNotYet }

// Reopen lets clients in again, ends a proven import and takes the mark Away off. It may be repeated, and refuses an import that is not proven.
func (s *Space) Reopen() error { return errNotYet }

// ImportRequest says where a backup goes. Replicas 0 leaves them as they were.
type ImportRequest struct {
	Request
	Mark     string // the mark Away meanwhile; "" says that it is being restored
	StayShut bool   // the caller ends the import with Reopen
}

// Import plans to bring a space back from a backup that is unlocked, and which it verifies. Applied again after a kill, it goes on. The
// returned function leaves the directory to others.
func Import(env *Env, req ImportRequest, r *backup.Reader) (*Change, func(), error) {
	return nil, nil, errNotYet
}

// ErrNoImport says that a space has no unfinished import.
var ErrNoImport = errors.New("no unfinished restore")

// GiveUpImport removes what an unfinished import has made. It is refused once clients may have been let in.
func GiveUpImport(env *Env, req Request) error { return errNotYet }
