package cotal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// drainWait is how long a stopping service waits for its handlers to finish.
const drainWait = 5 * time.Second

// Handler runs a command and returns its result, which is written as JSON. To refuse before any effect, return an error
// from [ep.Refuse]. Any other error tells the caller that the command has run and failed.
type Handler func(ctx context.Context, r *Request) (any, error)

// Request is a call or an accepted submission. Its arguments fit the command's schema, and its target, if any, is an active lifecycle.
type Request struct {
	ep.Request
	Command *ep.Command
	Caller  ep.Caller  // authenticated by the broker
	Mode    ep.Mode    // set for a call
	Target  *ep.Target // nil if the command is untargeted
	Key     string     // an idempotency key: it stays the same if this request is run again

	// Set for an accepted submission:
	SourceSeq uint64
	Attempt   uint64 // 1 in the first run

	Obligations []ep.Attenuation // set by the command's guard; verified, and applied through [Service.Obey]

	service *Service
	run     *run                    // nil for a call
	leased  bool                    // a pool worker runs the request, not a handler
	narrow  context.CancelCauseFunc // cancels the handler if reauthorization fails
}

// Ended is closed when nobody waits for the handler of accepted work any more. A handler that cleans up after a graceful cancel learns so that
// the goal was terminated meanwhile. For a call it is nil.
func (r *Request) Ended() <-chan struct{} {
	if r.run == nil {
		return nil
	}
	return r.run.ended
}

// Decode reads the arguments into v. Its error can be returned from the handler.
func (r *Request) Decode(v any) error {
	if len(r.Args) == 0 {
		return nil
	} else if err := ep.Unmarshal(r.Args, v); err != nil {
		return ep.Refuse(ep.BadRequest, "args: %v", err)
	}
	return nil
}

// Service runs one instance of an endpoint: the instance that the credential file was issued for. Set its handlers, then call [Service.Run].
type Service struct {
	Endpoint string
	Self     ep.Incarnation
	Contract *ep.Contract // the registered contract

	// Concurrency is how many handlers of journal commands run at a time: 32 if it is 0, of which one caller gets 24. Callers take
	// turns. Set it before [Service.Run].
	Concurrency int

	conn      *Conn
	userIndex int        // the place of the user of nc in the credential file
	nc        *nats.Conn // receives calls, and publishes replies, events and requests for records and timers
	authority *nats.Conn // consumes decisions, pools and timers; nil if the endpoint has none
	spec      ep.ServiceSpec
	revision  uint64 // revision of spec
	readySeq  uint64 // stream sequence of the request that set the status to ready
	handlers  map[string]Handler
	checks    map[ep.Mode]Check
	gate      gate
	ready     chan struct{}
	activity  activity
	fail      context.CancelCauseFunc // ends Run with an error
	failed    context.Context
}

// Serve returns the Service for the credential's instance. If want is not nil, it fails unless the registered contract matches want.
func (c *Conn) Serve(ctx context.Context, want *ep.Definition) (*Service, error) {
	s := &Service{conn: c, handlers: map[string]Handler{}, checks: map[ep.Mode]Check{}, ready: make(chan struct{})}
	s.failed, s.fail = context.WithCancelCause(c.life)
	if err := s.connect(); err != nil {
		return nil, err
	}
	var err error
	if s.revision, err = c.readOne(ctx, ep.OfRecord, ep.ServiceKey(s.Endpoint, s.Self.Instance, "spec"), &s.spec); err != nil {
		return nil, err
	} else if s.revision == 0 {
		return nil, declined(ep.FailedPrecondition, "instance %s of %s is not registered", s.Self.Instance, s.Endpoint)
	}
	if s.Contract, err = c.resolve(ctx, s.spec.ClusterDigests); err != nil || want == nil {
		return s, err
	}
	own, _, err := want.Build()
	if err == nil && !slices.Equal(own.Digests, s.Contract.Digests) {
		err = declined(ep.ContractMismatch, "%s is registered with another contract: register this one with cotalctl endpoint add", s.Endpoint)
	}
	return s, err
}

// connect dials each endpoint-serve user of the credential file. It reads the epoch from the permission to publish replies.
func (s *Service) connect() (err error) {
	for i, u := range s.conn.file.Users {
		if u.Tag("profile") != "endpoint-serve" {
			continue
		}
		s.Endpoint, s.Self.Instance = u.Tag("endpoint"), u.Tag("instance")
		replies := s.conn.space.Subject("ep.reply", ep.Token(s.Endpoint), s.Self.Instance, "")
		reply := slices.IndexFunc(u.Publish, func(grant string) bool { return strings.HasPrefix(grant, replies) })
		binds := slices.ContainsFunc(u.Publish, func(grant string) bool { return strings.HasPrefix(grant, "$JS.API.CONSUMER.") })
		if reply < 0 && !binds {
			continue
		}
		nc, err := s.conn.dial(i)
		if err != nil {
			return err
		}
		if binds {
			s.authority = nc
		}
		if reply >= 0 {
			epoch, _, _ := strings.Cut(u.Publish[reply][len(replies):], ".")
			s.userIndex, s.nc = i, nc
			s.Self.Epoch, _ = strconv.ParseUint(epoch, 10, 64) // the services refuse epoch 0
		}
	}
	if s.nc == nil {
		return ep.Refuse(ep.PermissionDenied, "an agent's credential cannot serve an endpoint; get one that can with cotalctl endpoint add")
	}
	return nil
}

// user returns the current user of nc.
func (s *Service) user() creds.User { return s.conn.user(s.userIndex) }

// Handle sets the handler of a command. Call it before [Service.Run].
func (s *Service) Handle(command string, h Handler) { s.handlers[command] = h }

// Ready is closed once [Service.Run] is listening for calls.
func (s *Service) Ready() <-chan struct{} { return s.ready }

// Run registers the instance as ready and serves. When ctx ends it lets handlers finish, and returns nil. It returns an error
// if the instance cannot be recorded as ready, or is later taken over. Call it once.
func (s *Service) Run(ctx context.Context) error {
	for name := range s.handlers {
		if s.Contract.Commands[name] == nil {
			return fmt.Errorf("%s has no command %q", s.Endpoint, name)
		}
	}
	work, cancel := context.WithCancel(s.failed)
	defer cancel()
	server, j := &rail.Server{Conn: s.nc, Space: s.conn.space, Endpoint: s.Endpoint, Self: s.Self}, newJournal(s)
	err := s.start(ctx, work, server, j)
	if err == nil {
		s.activity.until(time.Now())
		close(s.ready)
		select {
		case <-ctx.Done():
		case <-s.failed.Done():
			err = context.Cause(s.failed)
		}
	} else if errors.Is(ctx.Err(), context.Canceled) {
		err = nil
	}
	patience, stop := context.WithTimeout(s.conn.life, drainWait)
	defer stop()
	var stopping sync.WaitGroup
	stopping.Go(func() { s.deregister(patience) })
	stopping.Go(func() { j.stop(patience) })
	server.Drain(patience)
	stopping.Wait()
	j.endLife()
	return err
}

// start registers first, and then listens (§13.14).
func (s *Service) start(ctx, work context.Context, server *rail.Server, j *journal) error {
	ctx, cancel := context.WithTimeout(ctx, rail.DefaultDeadline)
	defer cancel()
	if err := s.checkGate(); err != nil {
		return err
	} else if err := s.register(ctx); err != nil {
		return err
	} else if err := j.start(ctx); err != nil {
		return err
	}
	for _, name := range s.Contract.Names() {
		if c := s.Contract.Commands[name]; c.Class == wire.ClassEphemeral {
			if err := server.Listen(work, c, j.serve(name), ep.All, ep.Inst); err != nil {
				return err
			}
		}
	}
	return s.nc.Flush()
}

// register records the instance as ready, and waits until the record writer has stored that.
func (s *Service) register(ctx context.Context) error {
	seq, err := s.writeStatus(ctx, ep.Ready)
	if err != nil {
		return err
	}
	s.readySeq = seq
	for pause := retry.NewBackoff(time.Millisecond, time.Second/4); ; {
		var status ep.ServiceStatus
		var own ep.Mapping
		err := s.conn.retry(ctx, 0, func(ctx context.Context) (err error) {
			if _, err = s.conn.readOne(ctx, ep.OfRecord, ep.ServiceKey(s.Endpoint, s.Self.Instance, "status"), &status); err == nil {
				_, err = s.conn.readOne(ctx, ep.OfMapping, s.conn.self.ID, &own)
			}
			return err
		})
		switch {
		case err != nil:
			return err
		case own.Epoch != s.Self.Epoch:
			return ep.Refuse(ep.Expired, "%s is superseded: the current epoch is %d", s.Self, own.Epoch)
		case status.State == ep.Escalated:
			return ep.Refuse(ep.FailedPrecondition, "instance %s of %s has restarted too often, and is escalated", s.Self.Instance, s.Endpoint)
		case status.SourceSeq >= seq:
			return nil
		case pause.Sleep(ctx) != nil:
			return ep.Refuse(ep.Unavailable, "the services have not recorded that instance %s of %s is ready", s.Self.Instance, s.Endpoint)
		}
	}
}

// deregister records that the instance has stopped, unless a newer process with the same credential file has registered since.
func (s *Service) deregister(ctx context.Context) {
	brief, cancel := context.WithTimeout(ctx, drainWait/5)
	defer cancel()
	var status ep.ServiceStatus
	_, err := s.conn.readOne(brief, ep.OfRecord, ep.ServiceKey(s.Endpoint, s.Self.Instance, "status"), &status)
	if err == nil && (status.State != ep.Ready || status.SourceSeq <= s.readySeq) {
		_, _ = s.writeStatus(ctx, ep.Stopped) // without it, a scatter reports the instance as missing
	}
}

// subject returns the subject on which the instance publishes one kind of message, such as "epe" for events.
func (s *Service) subject(plane string, tokens ...string) string {
	return s.conn.space.Subject(plane, ep.Token(s.Endpoint), s.Self.Instance, strconv.FormatUint(s.Self.Epoch, 10), ep.Join(tokens...))
}

// send stores a message from this instance in one of the space's streams, such as "EPE", and returns its sequence.
func (s *Service) send(ctx context.Context, stream, subject string, value any) (seq uint64, err error) {
	data, err := ep.Marshal(value)
	if err != nil {
		return 0, err
	}
	ctx, cancel := rail.Bounded(ctx)
	defer cancel()
	return store.Stream(s.nc, s.conn.space.Stream(stream)).Append(ctx, subject, data, nil)
}

// writeRecord asks the record writer to store a value under a key.
func (s *Service) writeRecord(ctx context.Context, key string, value any) (seq uint64, err error) {
	return s.send(ctx, "EPR", s.subject("epr", key), value)
}

func (s *Service) writeStatus(ctx context.Context, state string) (seq uint64, err error) {
	return s.writeRecord(ctx, ep.ServiceKey(s.Endpoint, s.Self.Instance, "status"),
		ep.ServiceStatus{Epoch: s.Self.Epoch, State: state, ObservedSpecRevision: s.revision})
}
