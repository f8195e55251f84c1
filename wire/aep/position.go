package aep

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// Position is a place in a session, and a resume token (AEP-0001 §7). A Seq of -1 is before all events of its epoch.
type Position struct {
	Session string `json:"session"`
	Epoch   int64  `json:"epoch"`
	Seq     int64  `json:"seq"`
}

// Compare orders two positions of one session.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Epoch, q.Epoch), cmp.Compare(p.Seq, q.Seq))
}

// String returns session:epoch:seq, which is used as the SSE message id. The agent chooses the session, which may contain line breaks.
func (p Position) String() string { return fmt.Sprintf("%s:%d:%d", p.Session, p.Epoch, p.Seq) }

// ParsePosition reads what String writes, as it comes back in Last-Event-ID. The session may have colons of its own.
func ParsePosition(text string) (Position, error) {
	rest, seq := cutLast(text)
	session, epoch := cutLast(rest)
	p, ok := newPosition(session, jsontext.Value(epoch), jsontext.Value(seq))
	if !ok {
		return Position{}, errors.New("a position must be session:epoch:seq, with an epoch of at least 0 and a seq of at least -1")
	}
	return p, nil
}

func cutLast(text string) (before, after string) {
	colon := strings.LastIndexByte(text, ':')
	return text[:max(colon, 0)], text[colon+1:]
}

func newPosition(session string, epoch, seq jsontext.Value) (Position, bool) {
	e, isEpoch := integer(epoch)
	s, isSeq := integer(seq)
	return Position{session, e, s}, session != "" && isEpoch && e >= 0 && epoch.IsValid() && isSeq && s >= -1 && seq.IsValid()
}

// ParseFrom parses a subscription's "from" (AEP-0003 §5): an array of {session, epoch, seq}, or the word all, with or without quotes.
// An absent epoch is 0. Other members of a position are ignored.
func ParseFrom(text []byte) (from []Position, all bool, err error) {
	if text = trimSpace(text); string(text) == "all" || string(text) == `"all"` {
		return nil, true, nil
	}
	ok := true
	err = walk(text, '[', func(_ []byte, triple jsontext.Value) bool {
		var p Position
		p, ok = readTriple(triple)
		from = append(from, p)
		return ok
	})
	switch {
	case err != nil:
		return nil, false, fmt.Errorf(`from must be "all" or an array of positions: %w`, err)
	case !ok:
		return nil, false, fmt.Errorf("position %d of from must be {session, epoch, seq}, with an epoch of at least 0 and a seq of at least -1", len(from))
	}
	return from, false, nil
}

func readTriple(triple jsontext.Value) (Position, bool) {
	epoch := memberOf(triple, "epoch")
	if epoch == nil {
		epoch = jsontext.Value("0")
	}
	return newPosition(textOf(triple, "session"), epoch, memberOf(triple, "seq"))
}
