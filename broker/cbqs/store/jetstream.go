package store

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

const (
	requestWait  = 2 * time.Second
	retryEvery   = 50 * time.Millisecond
	patience     = 30 * time.Second // how long a read is retried while the server is unreachable
	maxReads     = 8
	maxReadBytes = 1 << 20
)

// message is a message of the JetStream stream.
type message struct {
	subject string
	body    []byte
	header  nats.Header
	stored  uint64 // JetStream sequence
}

// scan returns the next messages that match filter, starting at from; only one if maxBytes is 0. An empty result means the end of the
// stream. It reads from any replica, but confirms an empty result with the leader, because a replica may lag.
func (s *Store) scan(ctx context.Context, filter string, from uint64, maxBytes int) (found []message, err error) {
	one := jsapi.Query{Seq: max(from, 1), NextFor: filter}
	err = s.retry(ctx, func(ctx context.Context) error {
		many := one
		if maxBytes > 0 {
			many.Batch, many.MaxBytes = 1024, min(maxBytes, maxReadBytes)
		}
		if found = s.getDirect(ctx, many); len(found) > 0 {
			return nil
		}
		m, err := s.get(ctx, one)
		if m != nil {
			found = []message{*m}
		}
		return err
	})
	return found, err
}

// getDirect reads from any replica. It returns the messages received before the first error.
func (s *Store) getDirect(ctx context.Context, request jsapi.Query) (found []message) {
	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	answers, err := s.listen(request.Batch + 1)
	if err != nil {
		return nil
	}
	defer answers.Unsubscribe()
	body, _ := json.Marshal(request)
	if s.conn.PublishRequest("$JS.API.DIRECT.GET."+s.name, answers.Subject, body) != nil {
		return nil
	}
	for previous := "0"; len(found) < max(request.Batch, 1); {
		m, err := answers.next(ctx)
		if err != nil || request.Batch > 0 && m.Header.Get(jetstream.LastSequenceHeader) != previous {
			break
		}
		previous = m.Header.Get(jetstream.SequenceHeader)
		stored, err := strconv.ParseUint(previous, 10, 64)
		if err != nil { // a status message, such as the end of the batch
			break
		}
		found = append(found, message{subject: m.Header.Get(jetstream.SubjectHeader), body: m.Data, stored: stored})
	}
	return found
}

// inbox receives the answers to one request. SubscribeSync would allocate half a megabyte each time.
type inbox struct {
	*nats.Subscription
	answers chan *nats.Msg
}

func (s *Store) listen(answers int) (in inbox, err error) {
	in.answers = make(chan *nats.Msg, answers)
	in.Subscription, err = s.conn.ChanSubscribe(s.conn.NewInbox(), in.answers)
	return in, err
}

func (in inbox) next(ctx context.Context) (*nats.Msg, error) {
	select {
	case m := <-in.answers:
		if m.Header.Get("Status") == "503" {
			return nil, nats.ErrNoResponders
		}
		return m, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// get asks the leader for one message. It returns nil if there is none.
func (s *Store) get(ctx context.Context, request jsapi.Query) (*message, error) {
	return s.getFrom(ctx, s.name, request)
}

func (s *Store) getFrom(ctx context.Context, stream string, request jsapi.Query) (*message, error) {
	m, err := jsapi.Once(s.conn, requestWait).Get(ctx, stream, request)
	if err != nil {
		return nil, fmt.Errorf("MSG.GET.%s: %w", stream, err)
	} else if m.Seq == 0 {
		return nil, nil
	}
	return &message{subject: m.Subject, body: m.Data, header: m.Header(), stored: m.Seq}, nil
}

// purge removes the messages of a filter that are stored before a sequence.
func (s *Store) purge(ctx context.Context, filter string, before uint64) error {
	if before <= 1 { // 0 would mean all
		return nil
	}
	request := jetstream.StreamPurgeRequest{Subject: filter, Sequence: before}
	if err := jsapi.Once(s.conn, requestWait).Call(ctx, "STREAM.PURGE."+s.name, request, nil); err != nil {
		return fmt.Errorf("PURGE.%s: %w", s.name, err)
	}
	return nil
}

// purgeSoon purges superseded messages in the background. If it fails, the next purge of the same filter removes them.
func (s *Store) purgeSoon(filter string, before uint64) {
	s.work(func() { _ = s.purge(s.life, filter, before) })
}

func (s *Store) info(ctx context.Context, options ...jetstream.StreamInfoOpt) (*jetstream.StreamInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	js, err := jetstream.New(s.conn)
	if err != nil {
		return nil, err
	}
	stream, err := js.Stream(ctx, s.name)
	if err != nil {
		return nil, err
	}
	return stream.Info(ctx, options...)
}

// retry repeats a failed read until patience has passed.
func (s *Store) retry(ctx context.Context, read func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.life, func() { cancel(s.Err()) })()
	select {
	case s.reads <- struct{}{}:
		defer func() { <-s.reads }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for began := time.Now(); ; {
		err := read(ctx)
		if err == nil || time.Since(began) > patience || retry.Sleep(ctx, retryEvery) != nil {
			return cmp.Or(s.Err(), context.Cause(ctx), err)
		}
	}
}

// Sleep waits for d. If ctx ends first, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	if retry.Sleep(ctx, d) != nil {
		return context.Cause(ctx)
	}
	return nil
}

// walk counts the messages of each subject that matches a filter, by reading them.
func (s *Store) walk(ctx context.Context, filter string) (map[string]uint64, error) {
	counts := map[string]uint64{}
	for next := uint64(1); ; {
		batch, err := s.scan(ctx, filter, next, maxReadBytes)
		if err != nil || len(batch) == 0 {
			return counts, err
		}
		for _, m := range batch {
			counts[m.subject]++
			next = m.stored + 1
		}
	}
}
