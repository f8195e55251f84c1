package subject

import (
	"fmt"
	"strings"
)

// Entry is one entry of a permission list. Queue may contain wildcards, and is empty for a plain entry.
type Entry struct {
	Pattern Pattern
	Queue   string
}

// ParseEntry parses an entry of a subscribe list as nats-server does: a pattern and an optional queue, both valid subjects. Any Unicode
// white space separates them, including U+00A0 and vertical tab.
func ParseEntry(s string) (Entry, error) {
	fields := strings.Fields(s)
	if len(fields) == 0 || len(fields) > 2 {
		return Entry{}, fmt.Errorf("permission entry %q has %d words, but must be a pattern and an optional queue", s, len(fields))
	}
	p, err := Parse(fields[0])
	if err != nil {
		return Entry{}, fmt.Errorf("permission entry %q: %w", s, err)
	}
	if len(fields) == 1 {
		return Entry{Pattern: p}, nil
	}
	if _, err := Parse(fields[1]); err != nil {
		return Entry{}, fmt.Errorf("permission entry %q: queue: %w", s, err)
	}
	return Entry{Pattern: p, Queue: fields[1]}, nil
}

// String is the entry as a permission list writes it: the pattern, and the queue after a space.
func (e Entry) String() string {
	if e.Queue == "" {
		return string(e.Pattern)
	}
	return string(e.Pattern) + " " + e.Queue
}

// admits reports whether a queue entry matches a subscription's queue, like nats-server's queueMatches. The queue is raw text and may
// contain wildcards and empty tokens.
func (e Entry) admits(queue string) bool { return subset(queue, e.Queue) }

// Widen returns what a subscribe allow of p really admits. The broker matches the text of the SUB subject against the allow list,
// so a final "*" matches the token ">" of a SUB and deeper subjects are delivered: foo.* admits foo.>. Nothing else widens.
func Widen(p Pattern) Pattern {
	if !endsInStar(p) {
		return p
	}
	return p[:len(p)-1] + ">"
}

// Closing returns the subscribe deny that removes the deeper subjects admitted by a final "*": foo.*.> for foo.*, with the same queue. It
// returns false if e does not end in "*". It does not check whether the deny affects other entries.
func Closing(e Entry) (Entry, bool) {
	if !endsInStar(e.Pattern) {
		return Entry{}, false
	}
	return Entry{Pattern: e.Pattern + ".>", Queue: e.Queue}, true
}

func endsInStar(p Pattern) bool {
	return p == "*" || strings.HasSuffix(string(p), ".*")
}
