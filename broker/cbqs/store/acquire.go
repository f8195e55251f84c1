package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

const watchEvery = time.Second

var errReplaced = fmt.Errorf("%w: another instance has taken over", ErrFenced)

// Acquire waits until the servers are reachable and no other writer is alive. It then fences all earlier writers: their next write fails.
func Acquire(ctx context.Context, c Config) (*Store, error) {
	c.Takeover = cmp.Or(c.Takeover, 3*time.Second)
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Standby != nil {
		c.Standby = sync.OnceFunc(c.Standby)
	}
	for {
		s := &Store{conn: c.Conn, log: c.Log, name: "LOG_" + c.Space, prefix: "cbqs." + c.Space + ".",
			closing: make(chan struct{}), writes: make(chan *write), reads: make(chan struct{}, maxReads)}
		s.life, s.end = context.WithCancelCause(context.Background())
		stop := context.AfterFunc(ctx, func() { s.end(ErrClosed) })
		err := s.standBy(ctx, c)
		if err == nil {
			err = s.takeOver(ctx)
		}
		if stop() && err == nil {
			return s, nil
		}
		s.end(ErrClosed)
		if err = cmp.Or(context.Cause(ctx), err); !errors.Is(err, ErrFenced) { // ErrFenced means that another standby took over first, so wait again
			return nil, err
		}
	}
}

// standBy waits until no writer has answered a ping or written for c.Takeover. It returns at once if the first ping has no responders.
func (s *Store) standBy(ctx context.Context, c Config) error {
	var alive, warned time.Time
	for {
		before := s.last
		err := s.checkFormat(ctx, c.Space)
		if err == nil {
			var last message
			last, err = s.lastMessage(ctx)
			s.last = last.stored
		}
		if errors.Is(err, ErrFormat) || ctx.Err() != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		if err != nil { // the writer may be waiting for the server too
			if time.Since(warned) > time.Minute {
				warned = time.Now()
				s.log.Warn("waiting for the store", "error", err)
			}
			if !alive.IsZero() {
				alive = time.Now()
			}
		} else {
			err = s.ping(ctx, min(c.Takeover, requestWait))
			switch {
			case alive.IsZero() && errors.Is(err, nats.ErrNoResponders):
				return nil
			case alive.IsZero() || err == nil || s.last != before:
				alive = time.Now()
			case time.Since(alive) > c.Takeover:
				return nil
			}
			if c.Standby != nil {
				c.Standby()
			}
		}
		_ = retry.Sleep(ctx, min(c.Takeover/4, 250*time.Millisecond))
	}
}

func (s *Store) ping(ctx context.Context, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	_, err := s.conn.RequestWithContext(ctx, s.prefix+"ping", nil)
	return err
}

// checkFormat checks the store's format version (§18 rule 4).
func (s *Store) checkFormat(ctx context.Context, space string) error {
	m, err := s.getFrom(ctx, "KV_meta_"+space, jsapi.Query{LastFor: "$KV.meta_" + space + ".cbqs/store-format"})
	switch {
	case jsapi.CodeOf(err) == jsapi.CodeNoStream:
		return fmt.Errorf("%w: space %s has no bucket meta", ErrFormat, space)
	case err != nil:
		return err
	case m == nil:
		return ErrFormat
	case string(m.body) != "2":
		return fmt.Errorf("%w: it says %+.20q", ErrFormat, m.body)
	}
	return nil
}

// lastMessage asks the leader for the stream's last message. If there is none, or it was purged as filler, only the sequence is set.
func (s *Store) lastMessage(ctx context.Context) (message, error) {
	info, err := s.info(ctx) // first, so that a message that is stored meanwhile does not look purged
	if err != nil {
		return message{}, err
	}
	m, err := s.get(ctx, jsapi.Query{LastFor: ">"})
	if err != nil || m == nil || m.stored < info.State.LastSeq {
		return message{stored: info.State.LastSeq}, err
	}
	return *m, nil
}

// takeOver makes this store the writer. It subscribes to pings before writing its claim, so a standby that sees the claim also gets an
// answer.
func (s *Store) takeOver(ctx context.Context) error {
	pings, err := s.conn.Subscribe(s.prefix+"ping", func(m *nats.Msg) {
		if s.Err() == nil {
			_ = m.Respond(nil)
		}
	})
	if err != nil {
		return err
	}
	context.AfterFunc(s.life, func() { _ = pings.Unsubscribe() })
	if err := s.retry(ctx, s.readReserve); err != nil {
		return err
	}
	go s.commitAll()
	err = s.writeClaim(false)
	if errors.Is(err, ErrFull) { // serve anyway: reads work, and retention frees space
		err = s.retry(ctx, func(ctx context.Context) (err error) {
			s.claim, err = s.lastClaim(ctx)
			return err
		})
	}
	if err == nil {
		go s.watch()
	}
	return err
}

// writeClaim marks the takeover. As a probe, it finds out whether there is room for records.
func (s *Store) writeClaim(probe bool) error {
	s.claiming.Lock()
	defer s.claiming.Unlock()
	stored, err := s.submit(&write{messages: []message{{subject: s.prefix + "writer", body: []byte{version}}}, records: probe})
	if err == nil {
		s.claim = stored
		s.purgeSoon(s.prefix+"writer", stored)
	}
	return err
}

func (s *Store) lastClaim(ctx context.Context) (uint64, error) {
	m, err := s.get(ctx, jsapi.Query{LastFor: s.prefix + "writer"})
	if m == nil {
		return 0, err
	}
	return m.stored, nil
}

// checkClaim ends the store if another writer has taken over. Fencing does not depend on it: the server refuses the writes of a replaced
// writer.
func (s *Store) checkClaim(ctx context.Context) error {
	s.claiming.Lock()
	defer s.claiming.Unlock()
	stored, err := s.lastClaim(ctx)
	if err == nil && stored > s.claim {
		s.end(errReplaced)
	}
	return cmp.Or(s.Err(), err)
}

// watch polls the server, so that an idle writer notices a takeover, an outage, or newly freed space.
func (s *Store) watch() {
	for retry.Sleep(s.life, watchEvery) == nil {
		if err := s.checkClaim(s.life); err != nil {
			s.unreachable.Store(&err)
			continue
		}
		s.unreachable.Store(nil)
		if s.unwritable.Load() != nil {
			_ = s.writeClaim(true)
		}
	}
}
