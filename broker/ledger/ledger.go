// Package ledger keeps entries that decide who may connect in a JetStream key-value bucket.
//
// A [Store] reads from the stream's leader and writes only by create or compare-and-set, after checking the write against a [Table]. A [Gate]
// keeps a revocation from missing a concurrent write. [Operations] runs multi-write operations that another process can finish after a crash.
//
// A read can be stale: a leader that was cut off briefly answers with old entries. Only a successful write proves that an entry was current.
//
// Reading needs the grants $JS.API.STREAM.INFO.KV_<bucket> and $JS.API.STREAM.MSG.GET.KV_<bucket>, and writing needs $KV.<bucket>.<key>.
// The package creates no consumer and deletes nothing.
package ledger

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// The errors of this package wrap one of these. Test for them with [errors.Is].
var (
	// ErrShape means that the bucket is missing, is a copy of another bucket, or can lose entries.
	ErrShape = errors.New("the bucket cannot hold a ledger")
	// ErrUnavailable means that a read got no usable answer, or that a write was certainly not stored.
	ErrUnavailable = errors.New("the store is unavailable")
	// ErrKey means that a key or pattern is malformed.
	ErrKey = errors.New("invalid key")
	// ErrAbsent means that the leader has no such entry.
	ErrAbsent = errors.New("no such entry")
	// ErrMarker means that the entry was deleted or purged. The ledger never does that, so it counts as damage, not as absence.
	ErrMarker = errors.New("the entry has a deletion marker")
	// ErrCorrupt means that a stored entry is not a JSON object, or has a state that its family does not define.
	ErrCorrupt = errors.New("the entry is corrupt")
	// ErrMove means that the table does not allow the write. Nothing was sent.
	ErrMove = errors.New("the write is not allowed")
	// ErrLost means that another write came first. Nothing was stored.
	ErrLost = errors.New("another write came first")
	// ErrFenced means that the entry given to [Fence] has changed. Nothing was stored.
	ErrFenced = errors.New("the writer is fenced off")
	// ErrUnknown means that the write may have been stored, or may still be. Read the entry before going on.
	ErrUnknown = errors.New("the outcome of the write is unknown")
	// ErrClosed means that a gate is not open, or is open at another generation.
	ErrClosed = errors.New("the gate is closed")
	// ErrConflict means that the id of an operation is in use with another kind or other arguments.
	ErrConflict = errors.New("the id belongs to another operation")
	// ErrNotBegun is matched by the error of a call of [Operations.Run] that has stored nothing.
	ErrNotBegun = errors.New("the operation has not begun")
	// ErrAbandoned means that an operation has failed permanently.
	ErrAbandoned = errors.New("the operation was abandoned")
)

// Row is one entry of a bucket. To change an entry, pass what [Store.Get] or [Store.Put] returned to Put with a new Value.
type Row struct {
	Key      string
	Value    []byte    // a JSON object
	Revision uint64    // 0 for an entry that is to be created
	Time     time.Time // when the server stored it; set by reads only

	seen *snapshot
}

// snapshot is an entry's stored content at a revision. It lets Put validate a write without reading the entry again.
type snapshot struct {
	subject  string
	revision uint64
	value    string
	writeID  string
}

// Decode reads the value into v. Its error wraps [ErrCorrupt].
func (r Row) Decode(v any) error {
	if err := json.Unmarshal(r.Value, v); err != nil {
		return fmt.Errorf("%s: %w: %w", r.Key, ErrCorrupt, err)
	}
	return nil
}

// With returns the entry with v, encoded as JSON, as its value. If v cannot be encoded, Put refuses the entry.
func (r Row) With(v any) Row {
	r.Value, _ = json.Marshal(v) // on error Value is empty, which Put rejects
	return r
}
