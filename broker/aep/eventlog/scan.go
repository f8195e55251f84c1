package eventlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// scanPatience is how long a scan retries while the broker is unreachable.
const scanPatience = 15 * time.Second

// Query selects stored events. An empty field selects all.
type Query struct {
	Owner   string
	Session string
	Types   string    // a type, or a NATS pattern such as attention.>
	Since   time.Time // compared with the broker's clock
	After   uint64
	UpTo    uint64 // the last sequence to include; 0 means the stream's end when the scan starts

	token string // the session's subject token, as an alternative to Session
}

func (l *Log) filter(q Query) (string, error) {
	if q.Session != "" {
		q.token = aep.SessionToken(q.Session)
	}
	filter := l.space.Format(aep.Address{Level: "*", Owner: cmp.Or(q.Owner, "*"), By: "*", Session: cmp.Or(q.token, "*"), Type: cmp.Or(q.Types, ">")})
	if _, err := subject.ParseStrict(filter); err != nil || q.Owner != "" && !subject.IsToken(q.Owner) {
		return "", errors.New("the query's owner or types are not valid in a subject")
	}
	return filter, nil
}

// Scan yields the events of a query in stored order, and stops after an error. Concurrent scans are limited, so the loop body must not
// block on a client or start another scan.
func (l *Log) Scan(ctx context.Context, q Query) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) {
		filter, err := l.filter(q)
		if err != nil {
			yield(nil, err)
			return
		}
		select {
		case l.scans <- struct{}{}:
			defer func() { <-l.scans }()
		case <-ctx.Done():
			yield(nil, context.Cause(ctx))
			return
		}
		q.UpTo = cmp.Or(q.UpTo, math.MaxUint64)
		for progress := time.Now(); ; {
			before := q.After
			if err = l.scanOnce(ctx, filter, &q, yield); err == nil {
				return
			}
			if q.After > before {
				progress = time.Now()
			}
			if time.Since(progress) > scanPatience || l.pause(ctx) != nil {
				yield(nil, err)
				return
			}
		}
	}
}

// scanOnce runs one attempt and advances q.After. It asks the leader for the last sequence, because the consumer may be on a lagging
// replica.
func (l *Log) scanOnce(ctx context.Context, filter string, q *Query, yield func(*Entry, error) bool) error {
	last, err := l.lastOf(ctx, filter)
	if q.UpTo = min(q.UpTo, cmp.Or(last.stored, q.UpTo)); err != nil || last.stored == 0 || q.After >= q.UpTo || last.at.Before(q.Since) {
		return err
	}
	since := q.Since
	if q.After > 0 {
		since = time.Time{}
	}
	p, err := l.ownPull(ctx, filter, q.After, since)
	if err != nil {
		return err
	}
	defer p.close()
	for q.After < q.UpTo {
		m, ok, err := p.next(ctx)
		switch {
		case err != nil:
			return err
		case !ok && p.messages == 0 && p.bytes == pullBytes: // the last message may have been evicted meanwhile
			return errors.New("the stream does not deliver its last message")
		case !ok:
			continue
		case m.stored > q.UpTo:
			return nil
		}
		e, err := l.entry(ctx, m)
		if err != nil {
			return err
		}
		if q.After = m.stored; e != nil && !e.At.Before(q.Since) && !yield(e, nil) {
			return nil
		}
	}
	return nil
}

// SessionQuery selects the entry's session. It holds no text of the event, and so is small enough to be kept as a key.
func (e *Entry) SessionQuery() Query {
	return Query{Owner: strings.Clone(e.Owner), token: strings.Clone(aep.SessionToken(e.Session))}
}

// Last returns the sequence of the last event or metadata-only copy that owner published in a session. It returns 0 if there is none.
func (l *Log) Last(ctx context.Context, owner, session string) (uint64, error) {
	m, err := l.lastOf(ctx, l.ownEvents(owner, session))
	return m.stored, err
}

func (l *Log) ownEvents(owner, session string) string {
	return l.space.Format(aep.Address{Level: "*", Owner: owner, By: owner, Session: aep.SessionToken(session), Type: ">"})
}

// Get returns the event that is stored at a sequence, or nil.
func (l *Log) Get(ctx context.Context, stored uint64) (*Entry, error) {
	m, err := getMessage(ctx, l.conn, l.stream, jsapi.Query{Seq: stored})
	if err != nil || m.stored == 0 {
		return nil, err
	}
	return l.entry(ctx, m)
}

func (l *Log) lastOf(ctx context.Context, filter string) (message, error) {
	return getMessage(ctx, l.conn, l.stream, jsapi.Query{LastFor: filter})
}

// getMessage fetches a message from the leader, and returns the zero message if there is none.
func getMessage(ctx context.Context, conn *nats.Conn, stream string, which jsapi.Query) (message, error) {
	m, err := jsapi.Once(conn, requestWait).Get(ctx, stream, which)
	if err != nil {
		return message{}, fmt.Errorf("stream %s: %w", stream, err)
	}
	return message{subject: m.Subject, body: m.Data, header: m.Header(), stored: m.Seq, at: m.Time}, nil
}
