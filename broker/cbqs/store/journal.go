package store

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// The limits of a journal. A write that exceeds them makes the journal fail.
const (
	MaxEntryBytes = 1 << 20
	MaxStateBytes = 64 << 20
)

// A journal message consists of the version, these flags, and a list of entries. The entries of a Replace may need several messages.
const (
	replaces = 1 << iota
	firstPart
	lastPart
)

const messageOverhead = 200 // subject, headers and framing, roughly

// Journal stores all state of one stream except its records, as opaque entries. It is safe for concurrent use. After its first failure it
// writes nothing more: open it again and rebuild the state.
type Journal struct {
	store   *Store
	subject string

	mu          sync.Mutex
	staged      [][]byte
	replacing   bool // true if staged holds the whole state
	waiting     []func(error)
	flushing    bool
	err         error
	base, since int // bytes of the last Replace, and bytes added since
}

// Journal opens a stream's journal, and returns the entries of its last Replace and all later ones.
// Open it again only after it has failed.
func (s *Store) Journal(ctx context.Context, stream cbqs.ID) (*Journal, [][]byte, error) {
	j := &Journal{store: s, subject: s.prefix + "state." + token(stream)}
	var entries, parts [][]byte
	for from := uint64(1); ; {
		messages, err := s.scan(ctx, j.subject, from, maxReadBytes)
		if err != nil {
			return nil, nil, err
		} else if len(messages) == 0 {
			return j, entries, nil
		}
		for _, m := range messages {
			items, whole := splitList(m.body[min(2, len(m.body)):])
			if len(m.body) < 2 || m.body[0] != version || m.body[1] >= 2*lastPart || !whole {
				return nil, nil, damaged(m)
			}
			from, j.since = m.stored+1, j.since+len(m.body)+messageOverhead
			flags := m.body[1]
			if flags&replaces == 0 {
				entries = append(entries, items...)
				continue
			}
			if flags&firstPart != 0 {
				parts = nil // drop the parts of a Replace that a power cut interrupted
			}
			if parts = append(parts, items...); flags&lastPart != 0 {
				entries, parts, j.base, j.since = parts, nil, lengthOf(parts), 0
			}
		}
	}
}

// Add stages an entry, which must not change afterwards. It is stored whole or not at all, and only if all earlier entries are stored.
func (j *Journal) Add(entry []byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.staged, j.since = append(j.staged, entry), j.since+len(entry)
	j.start()
}

// Replace stages a full copy of the state. Once it is durable, the earlier entries are purged.
func (j *Journal) Replace(entries [][]byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.staged, j.replacing, j.base, j.since = slices.Clone(entries), true, lengthOf(entries), 0
	j.start()
}

// Due reports whether the journal has grown enough to be worth compacting with Replace.
func (j *Journal) Due() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.store.unwritable.Load() != nil { // it has only the reserve
		return j.since > j.base+16<<10
	}
	return j.since > 2*j.base+256<<10
}

// After calls f from another goroutine, once all staged entries are durable or the journal has failed. Calls keep their order.
func (j *Journal) After(f func(error)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.waiting = append(j.waiting, f)
	j.start()
}

func (j *Journal) start() {
	if !j.flushing {
		j.flushing = true
		j.store.work(func() {
			for j.flush() {
			}
		})
	}
}

// flush writes the staged changes and reports whether there was anything to do.
func (j *Journal) flush() bool {
	j.mu.Lock()
	entries, replacing, waiting, err := j.staged, j.replacing, j.waiting, j.err
	j.staged, j.replacing, j.waiting = nil, false, nil
	writes := replacing || len(entries) > 0
	more := writes || len(waiting) > 0
	j.flushing = more
	j.mu.Unlock()
	if writes && err == nil {
		err = j.write(entries, replacing)
		j.mu.Lock()
		j.err, j.since = err, j.since+messageOverhead
		j.mu.Unlock()
	}
	for _, f := range waiting {
		f(err)
	}
	return more
}

func (j *Journal) write(entries [][]byte, replacing bool) error {
	if lengthOf(entries) > 2*MaxStateBytes || slices.ContainsFunc(entries, func(e []byte) bool { return len(e) > MaxEntryBytes }) {
		return errors.New("the state of the stream is too large for its journal")
	}
	var flags byte
	if replacing {
		flags = replaces
	}
	messages := []message{{subject: j.subject, body: []byte{version, flags | firstPart}}}
	for _, e := range entries {
		if used := len(messages[len(messages)-1].body); used > 2 && used+len(e) > MaxEntryBytes {
			messages = append(messages, message{subject: j.subject, body: []byte{version, flags}})
		}
		last := &messages[len(messages)-1]
		last.body = appendItem(last.body, e)
	}
	messages[len(messages)-1].body[1] |= lastPart
	first, err := j.store.write(messages...)
	if err == nil && replacing {
		j.store.purgeSoon(j.subject, first)
	}
	return err
}

func lengthOf(entries [][]byte) (bytes int) {
	for _, e := range entries {
		bytes += 4 + len(e)
	}
	return bytes
}
