package rail

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/internal/inbox"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxBudget   = time.Hour // time limit for a cast without a deadline, and for a call with a later deadline
	maxBytes    = 64 << 20  // total size of all requests in flight
	maxInFlight = 1024      // §13.8
)

// Request is a call that has passed the checks of its envelope and its schema.
type Request struct {
	ep.Request
	Address ep.Address // authenticated by the broker
	Command *ep.Command
	Arrived time.Time // handlers run concurrently; this gives the order in which the calls of a command arrived
}

// Handler runs a command. Its context ends at the call's deadline. An [*ep.Error] is sent to the caller as it is. Its outcome defaults to
// executed, and becomes unknown if the error came from a call that the handler made. Any other error is sent as internal.
type Handler func(ctx context.Context, r *Request) (any, error)

// Server answers the calls of one incarnation. Set its fields, then call [Server.Listen].
type Server struct {
	Conn     *nats.Conn
	Space    ep.Space
	Endpoint string
	Self     ep.Incarnation

	// A call beyond these limits gets resource-exhausted. MaxInFlight defaults to 1,024; MaxPerCaller to no separate limit.
	MaxInFlight, MaxPerCaller int
	// Observe, if set, is called for each request with a valid subject, before the reply is sent. failure is nil on success.
	Observe func(a ep.Address, failure *ep.Error, took time.Duration)
	// Ignored, if set, is called for each message that is dropped because it has no authenticated sender.
	Ignored func(command string)

	mu       sync.Mutex
	subs     []*nats.Subscription
	byCaller map[ep.Caller]int
	calls    int
	bytes    int
	stopped  bool
	running  sync.WaitGroup
	once     sync.Once
	jobs     chan func() // passes a job to an idle goroutine
}

// Listen subscribes to a command on the rail that all instances share, and on the given rails. The handlers' contexts derive from ctx.
// The broker has the subscriptions after the connection's next flush.
func (s *Server) Listen(ctx context.Context, c *ep.Command, handle Handler, more ...ep.Rail) error {
	s.once.Do(func() { s.jobs = make(chan func()) })
	name := ep.Token(s.Endpoint)
	for _, rail := range append([]ep.Rail{ep.One}, more...) {
		route, queue := name, ""
		if rail == ep.One {
			queue = name
		} else if rail == ep.Inst {
			route += "." + s.Self.Instance
		}
		sub, err := s.Conn.QueueSubscribe(s.Space.Subject("ep", string(rail), route, c.Name, ">"), queue,
			func(msg *nats.Msg) { s.receive(ctx, c, handle, msg) })
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.subs = append(s.subs, sub)
		s.mu.Unlock()
	}
	return nil
}

// Drain stops listening, and returns when the calls that had arrived are answered or ctx ends.
func (s *Server) Drain(ctx context.Context) {
	s.mu.Lock()
	subs := s.subs
	s.subs = nil
	s.mu.Unlock()
	var closing []<-chan nats.SubStatus
	for _, sub := range subs {
		if closed := sub.StatusChanged(nats.SubscriptionClosed); sub.Drain() == nil {
			closing = append(closing, closed)
		}
	}
	for _, closed := range closing {
		select {
		case <-closed:
		case <-ctx.Done():
		}
	}
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	idle := make(chan struct{})
	go func() { s.running.Wait(); close(idle) }()
	select {
	case <-idle:
		_ = s.Conn.FlushTimeout(time.Second) // if the broker is away, the callers wait for their deadlines
	case <-ctx.Done():
	}
}

func (s *Server) receive(ctx context.Context, c *ep.Command, handle Handler, msg *nats.Msg) {
	a, err := ep.ParseAddress(msg.Subject)
	// A push consumer can deliver another stored subject to this subscription.
	if err != nil || Replayed(msg) || a.Space != s.Space || a.Endpoint != s.Endpoint || a.Command != c.Name || a.Rail == ep.Journal {
		if s.Ignored != nil {
			s.Ignored(c.Name)
		}
		return
	}
	r := &Request{Address: a, Command: c, Arrived: time.Now()}
	if refusal := s.admit(a.Caller, len(msg.Data)); refusal != nil {
		_ = ep.Unmarshal(msg.Data, &r.Request) // only to echo the id
		s.answer(r, nil, refusal)
		return
	}
	job := func() {
		defer s.running.Done()
		data, failure := s.run(ctx, r, handle, msg.Data)
		s.release(r.Address.Caller, len(msg.Data))
		s.answer(r, data, failure)
	}
	select {
	case s.jobs <- job:
	default:
		go s.work(job)
	}
}

// work runs a job and waits briefly for more, because a new goroutine would have to grow its stack again.
func (s *Server) work(job func()) {
	job()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for busy := false; ; {
		select {
		case job := <-s.jobs:
			job()
			busy = true
		case <-tick.C:
			if !busy {
				return
			}
			busy = false
		}
	}
}

func (s *Server) admit(caller ep.Caller, size int) *ep.Error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.stopped:
		return ep.Refuse(ep.Unavailable, "%s is stopping", s.Endpoint)
	case s.calls >= cmp.Or(s.MaxInFlight, maxInFlight) || s.bytes+size > maxBytes:
		return ep.Refuse(ep.ResourceExhausted, "%s has %d calls in flight", s.Endpoint, s.calls)
	case s.MaxPerCaller > 0 && s.byCaller[caller] >= s.MaxPerCaller:
		return ep.Refuse(ep.ResourceExhausted, "%s has %d calls of this caller in flight", s.Endpoint, s.MaxPerCaller)
	case s.byCaller == nil:
		s.byCaller = map[ep.Caller]int{}
	}
	s.calls, s.bytes = s.calls+1, s.bytes+size
	s.byCaller[caller]++
	s.running.Add(1)
	return nil
}

func (s *Server) release(caller ep.Caller, size int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls, s.bytes = s.calls-1, s.bytes-size
	if s.byCaller[caller]--; s.byCaller[caller] == 0 {
		delete(s.byCaller, caller)
	}
}

func (s *Server) run(ctx context.Context, r *Request, handle Handler, body []byte) ([]byte, *ep.Error) {
	if err := ep.Unmarshal(body, &r.Request); err != nil {
		return nil, ep.Refuse(ep.BadRequest, "the envelope is unreadable: %v", err)
	}
	if refusal := r.Check(r.Address, r.Command, s.Self); refusal != nil {
		return nil, refusal
	}
	budget := maxBudget
	if r.DeadlineMs > 0 && r.DeadlineMs < uint64(maxBudget.Milliseconds()) {
		budget = time.Duration(r.DeadlineMs) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(WithCorrelation(ctx, r.Correlation), budget)
	defer cancel()
	return Run(r.Command, func() (any, error) { return handle(ctx, r) })
}

// Run runs the handler of a command, and returns its result as JSON that fits the output schema, or its failure with an outcome.
func Run(c *ep.Command, handle func() (any, error)) (data []byte, failure *ep.Error) {
	defer func() {
		if cause := recover(); cause != nil {
			data, failure = nil, ep.Errorf(ep.Internal, ep.Unknown, "the handler of %s has panicked: %v", c.Name, cause)
		}
	}()
	result, err := handle()
	if err != nil {
		return nil, failureOf(err)
	}
	if data, err = ep.Marshal(result); err == nil {
		err = c.Output.Validate(data)
	}
	if err != nil {
		return nil, ep.Errorf(ep.Internal, ep.Executed, "the result of %s breaks its contract: %v", c.Name, err)
	}
	return data, nil
}

func failureOf(err error) *ep.Error {
	switch failure, ok := errors.AsType[*ep.Error](err); {
	case ok && failure.Code.Valid():
		own := *failure
		own.Outcome = cmp.Or(own.Outcome, ep.Executed)
		if own.Received || failure != err && own.Outcome == ep.NotExecuted { // the error comes from a call that the handler made
			own.Outcome, own.Details, own.Received = ep.Unknown, nil, false
		}
		return &own
	case errors.Is(err, context.DeadlineExceeded):
		return ep.Errorf(ep.DeadlineExceeded, ep.Unknown, "%v", err)
	case errors.Is(err, context.Canceled):
		return ep.Errorf(ep.Cancelled, ep.Unknown, "%v", err)
	}
	return ep.Errorf(ep.Internal, ep.Executed, "%v", err)
}

// answer replies on the subject derived from the request's subject. It never uses a reply subject that the sender chose (§13.2).
func (s *Server) answer(r *Request, data []byte, failure *ep.Error) {
	var body []byte
	if r.ReplyExpected == nil || *r.ReplyExpected {
		var err error
		id := ep.Cut(r.ID, 64)
		body, err = ep.Marshal(ep.Reply{V: 1, ID: id, OK: failure == nil, Data: data, Error: failure})
		if limit := s.Conn.MaxPayload(); err != nil || int64(len(body)) > limit {
			failure = ep.Errorf(ep.ResourceExhausted, ep.Executed, "the answer is not valid JSON, or exceeds the broker's limit of %d bytes", limit)
			body, _ = ep.Marshal(ep.Reply{V: 1, ID: id, Error: failure})
		}
	}
	if s.Observe != nil {
		s.Observe(r.Address, failure, time.Since(r.Arrived))
	}
	if body != nil {
		inbox.Connected(s.Conn)                           // waits out a renewal
		_ = s.Conn.Publish(r.Address.Reply(s.Self), body) // if it fails, the caller's outcome is unknown
	}
}
