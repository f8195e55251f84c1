package evictor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/semaphore"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/endpoint"
	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/wire"
)

const (
	maxRequests = 1024 // in progress at once; more are refused
	flushWait   = 10 * time.Second
)

// Config describes a service.
type Config struct {
	Space    string
	Instance string // Instance and Epoch are those of the credential
	Epoch    uint64
	Evictor  *evict.Evictor // for every account of the space that has principals or scanners

	Callers []wire.Principal // who may ask, if the broker lets them; by default local.auth and local.manager
	Observe func(Outcome)    // called once for each message, before its reply, concurrently; must not block
}

// Outcome is what became of one message.
type Outcome struct {
	Command   string
	Caller    string // empty if the message was ignored
	Principal string // that the request is about
	Result    string // a Verdict, a code of the error catalog, or "ignored"
	Evicted   int
	Err       error
	Took      time.Duration
}

// Service answers the commands. Several services share the requests.
type Service struct {
	conn     *nats.Conn
	config   Config
	instance endpoint.Instance
	subs     []*nats.Subscription
	open     sync.WaitGroup // subscriptions that may still deliver
	places   *semaphore.Weighted
}

// Serve subscribes on a connection of the profile evictor, and returns when the server has accepted the subscriptions.
func Serve(nc *nats.Conn, c Config) (*Service, error) {
	if nc == nil || c.Evictor == nil || !endpoint.ValidSpace(c.Space) || !endpoint.ValidUID(c.Instance) {
		return nil, errors.New("evictor: a connection, an evictor, a valid space and a valid instance ID are required")
	}
	if len(c.Callers) == 0 {
		c.Callers = []wire.Principal{{Owner: "local", Actor: "auth"}, {Owner: "local", Actor: "manager"}}
	}
	s := &Service{conn: nc, config: c, instance: endpoint.Instance{Space: c.Space, ID: c.Instance, Epoch: c.Epoch},
		places: semaphore.NewWeighted(maxRequests)}
	before := nc.LastError()
	err := errors.Join(s.subscribe(evictOp(), withArgs(s.evictPrincipal)), s.subscribe(holderOp(), withArgs(s.principalLiveness)),
		s.subscribe(claimOp(), withArgs(s.planeLiveness)), nc.FlushTimeout(flushWait))
	if last := nc.LastError(); last != before && errors.Is(last, nats.ErrPermissionViolation) {
		err = last
	}
	if err == nil { // not checked: a credential from before this command lacks it, and serves the others
		err = errors.Join(s.subscribe(channelsOp(), withArgs(s.liveChannels)), nc.FlushTimeout(flushWait))
	}
	if err != nil {
		s.unsubscribe()
		return nil, fmt.Errorf("evictor: subscribe: %w", err)
	}
	return s, nil
}

// Drain takes no more requests and answers those that have arrived. It leaves the connection open.
func (s *Service) Drain() error {
	for _, sub := range s.subs {
		_ = sub.Drain() // fails only if it is closed already
	}
	if s.flush() != nil {
		s.unsubscribe()
	}
	s.open.Wait()
	_ = s.places.Acquire(context.Background(), maxRequests) // each request has a deadline
	s.places.Release(maxRequests)
	return s.flush()
}

func (s *Service) flush() error {
	if !s.conn.IsConnected() {
		return nats.ErrDisconnected
	}
	return s.conn.FlushTimeout(flushWait)
}

func (s *Service) unsubscribe() {
	for _, sub := range s.subs {
		_ = sub.Unsubscribe()
	}
}

func (s *Service) subscribe(op endpoint.Op, run handler) error {
	sub, err := s.conn.QueueSubscribe(s.instance.Subject(op), op.Endpoint, func(msg *nats.Msg) { s.receive(op, run, msg) })
	if err != nil {
		return err
	}
	s.subs = append(s.subs, sub)
	s.open.Add(1)
	sub.SetClosedHandler(func(string) { s.open.Done() })
	return nil
}

func (s *Service) receive(op endpoint.Op, run handler, msg *nats.Msg) {
	r, err := s.instance.Read(op, msg)
	if err != nil {
		s.observe(Outcome{Command: op.Command, Result: "ignored", Err: err})
		return
	}
	o := Outcome{Command: op.Command, Caller: r.Caller.Dot()}
	switch {
	case !slices.Contains(s.config.Callers, r.Caller):
		s.answer(r, o, nil, endpoint.Refuse("permission-denied", "%s is not among the evictor's callers", r.Caller))
	case r.Refusal != nil:
		s.answer(r, o, nil, r.Refusal)
	case !s.places.TryAcquire(1):
		s.answer(r, o, nil, endpoint.Refuse("resource-exhausted", "%d requests are in progress", maxRequests))
	default:
		go func() {
			defer s.places.Release(1)
			start := time.Now()
			ctx, cancel := context.WithTimeout(context.Background(), r.Budget-r.Budget/10) // leave time for the reply
			defer cancel()
			data, failure := run(ctx, r.Args, &o)
			o.Took = time.Since(start)
			s.answer(r, o, data, failure)
		}()
	}
}

func (s *Service) answer(r *endpoint.Request, o Outcome, data any, failure *endpoint.Error) {
	if failure != nil {
		o.Result, o.Err = failure.Code, errors.New(failure.Message)
	}
	s.observe(o)
	_ = r.Reply(s.conn, data, failure) // the caller takes silence for a refusal
}

func (s *Service) observe(o Outcome) {
	if s.config.Observe != nil {
		s.config.Observe(o)
	}
}
