package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	requestWait  = 2 * time.Second
	retryEvery   = 50 * time.Millisecond
	patience     = 30 * time.Second // how long a read is retried while the server is unreachable
	maxReads     = 8
	maxReadBytes = 1 << 20
)

// Codes of JetStream that nats.go has no name for.
const (
	codeAccountFull      = 10002
	codeNoLeader         = 10008
	codeServerFull       = 10023
	codeStorageFull      = 10047
	codeStoreFailed      = 10077
	codeStillReplicating = 10164
)

func codeOf(err error) jetstream.ErrorCode {
	if api, ok := errors.AsType[*jetstream.APIError](err); ok {
		return api.ErrorCode
	}
	return 0
}

// message is a message of the JetStream stream.
type message struct {
	subject string
	body    []byte
	header  nats.Header
	stored  uint64 // JetStream sequence
}

type getRequest struct {
	From     uint64 `json:"seq,omitempty"`
	NextFor  string `json:"next_by_subj,omitempty"`
	LastFor  string `json:"last_by_subj,omitempty"`
	Batch    int    `json:"batch,omitempty"`
	MaxBytes int    `json:"max_bytes,omitempty"`
}

// scan returns the next messages that match filter, starting at from; only one if maxBytes is 0. An empty result means the end of the
// stream. It reads from any replica, but confirms an empty result with the leader, because a replica may lag.
func (s *Store) scan(ctx context.Context, filter string, from uint64, maxBytes int) (found []message, err error) {
	one := getRequest{From: max(from, 1), NextFor: filter}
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
func (s *Store) getDirect(ctx context.Context, request getRequest) (found []message) {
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
func (s *Store) get(ctx context.Context, request getRequest) (*message, error) {
	return s.getFrom(ctx, s.name, request)
}

func (s *Store) getFrom(ctx context.Context, stream string, request getRequest) (*message, error) {
	var answer struct {
		Message struct {
			Subject    string
			Seq        uint64
			Hdrs, Data []byte
		}
	}
	if err := s.ask(ctx, "MSG.GET."+stream, request, &answer); codeOf(err) == jetstream.JSErrCodeMessageNotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	m := answer.Message
	header, _ := nats.DecodeHeadersMsg(m.Hdrs)
	return &message{subject: m.Subject, body: m.Data, header: header, stored: m.Seq}, nil
}

// purge removes the messages of a filter that are stored before a sequence.
func (s *Store) purge(ctx context.Context, filter string, before uint64) error {
	if before <= 1 { // 0 would mean all
		return nil
	}
	return s.ask(ctx, "PURGE."+s.name, jetstream.StreamPurgeRequest{Subject: filter, Sequence: before}, &struct{}{})
}

// purgeSoon purges superseded messages in the background. If it fails, the next purge of the same filter removes them.
func (s *Store) purgeSoon(filter string, before uint64) {
	s.work(func() { _ = s.purge(s.life, filter, before) })
}

func (s *Store) ask(ctx context.Context, verb string, request, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	body, _ := json.Marshal(request)
	m, err := s.conn.RequestWithContext(ctx, "$JS.API.STREAM."+verb, body)
	var failure struct{ Error *jetstream.APIError }
	if err == nil {
		err = cmp.Or(json.Unmarshal(m.Data, &failure), json.Unmarshal(m.Data, answer))
	}
	if failure.Error != nil {
		err = failure.Error
	}
	if err != nil {
		return fmt.Errorf("%s: %w", verb, err)
	}
	return nil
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
		if err == nil || time.Since(began) > patience || Sleep(ctx, retryEvery) != nil {
			return cmp.Or(s.Err(), context.Cause(ctx), err)
		}
	}
}

// Sleep waits for d. If ctx ends first, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
