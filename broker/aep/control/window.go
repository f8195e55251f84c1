package control

import (
	"crypto/sha256"
	"sync"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// WindowSize is how many commands a Window remembers.
const WindowSize = 1024

// Window is a target's memory of its last commands and their acknowledgements (AEP-0004 §2 item 3, §3).
// The zero value is empty. It is safe for concurrent use.
type Window struct {
	mu    sync.Mutex
	acks  map[commandKey]*aep.Event
	order []commandKey
}

type commandKey [sha256.Size]byte

func keyOf(command *aep.Event) commandKey {
	source := sha256.Sum256([]byte(command.Source))
	return sha256.Sum256(append(source[:], command.ID...))
}

// Seen records a command and reports whether its (source, id) is a duplicate. The target must not execute a duplicate, and must emit ack
// again unchanged. ack is nil while the decision is pending; the target then does nothing.
func (w *Window) Seen(command *aep.Event) (ack *aep.Event, seen bool) {
	key := keyOf(command)
	w.mu.Lock()
	defer w.mu.Unlock()
	if ack, seen = w.acks[key]; seen {
		return ack, true
	}
	if w.acks == nil {
		w.acks = map[commandKey]*aep.Event{}
	}
	if len(w.order) == WindowSize {
		delete(w.acks, w.order[0])
		w.order = w.order[1:]
	}
	w.acks[key], w.order = nil, append(w.order, key)
	return nil, false
}

// Record stores the acknowledgement of a command that was passed to Seen. Only the first call has an effect.
func (w *Window) Record(command, ack *aep.Event) {
	key := keyOf(command)
	w.mu.Lock()
	defer w.mu.Unlock()
	if recorded, seen := w.acks[key]; seen && recorded == nil {
		w.acks[key] = ack
	}
}
