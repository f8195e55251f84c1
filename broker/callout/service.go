package callout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/semaphore"
)

// Service is one instance of a callout. All instances share the requests through [QueueGroup].
type Service struct {
	config Config
	codec  *codec
	conn   *nats.Conn
	sub    *nats.Subscription

	places   *semaphore.Weighted // counts the unanswered requests
	workers  chan struct{}       // counts the running handlers
	overdue  atomic.Int64        // number of handlers still running after their deadline
	budget   atomic.Int64        // the time.Duration that the last decoded request had
	draining atomic.Bool
	closed   chan struct{} // closed once the subscription has ended
}

// Start answers requests on a connection of the callout's user, and returns once the server has the subscription.
func Start(conn *nats.Conn, c Config) (*Service, error) {
	if c.Handler == nil || c.Workers < 0 || c.Queue < 0 || c.Timeout < 0 {
		return nil, errors.New("a callout needs a handler, and limits that are not negative")
	}
	c.Workers, c.Queue, c.Timeout = cmp.Or(c.Workers, DefaultWorkers), cmp.Or(c.Queue, DefaultQueue), cmp.Or(c.Timeout, DefaultTimeout)
	codec, err := newCodec(c)
	if err != nil {
		return nil, err
	}
	s := &Service{config: c, codec: codec, conn: conn, places: semaphore.NewWeighted(int64(c.Workers + c.Queue)),
		workers: make(chan struct{}, c.Workers), closed: make(chan struct{})}
	s.budget.Store(int64(c.Timeout))
	if err := s.subscribe(); err != nil {
		return nil, fmt.Errorf("subscribing to %s: %w", Subject, err)
	}
	return s, nil
}

func (s *Service) subscribe() (err error) {
	before := s.conn.LastError()
	if s.sub, err = s.conn.QueueSubscribe(Subject, QueueGroup, s.receive); err != nil {
		return err
	}
	s.sub.SetClosedHandler(func(string) { close(s.closed) })
	err = s.conn.Flush()
	if last := s.conn.LastError(); err == nil && last != before {
		err = last // the server reports a missing permission only in this way
	}
	if err != nil {
		_ = s.sub.Unsubscribe() // fails only on a closed connection
	}
	return err
}

// Healthy reports whether the service can continue without a restart: its connection is not closed permanently, and not every worker is stuck.
func (s *Service) Healthy() bool {
	return !s.conn.IsClosed() && s.overdue.Load() < int64(s.config.Workers)
}

// Ready reports whether the service takes requests now.
func (s *Service) Ready() bool { return s.Healthy() && s.conn.IsConnected() && !s.draining.Load() }

// Drain leaves the queue group and answers the requests that have arrived. It does not wait for stuck handlers, whose logins are refused
// at their deadline. The caller closes the connection afterwards.
func (s *Service) Drain() error {
	if s.draining.Swap(true) {
		return errors.New("the service is already drained")
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.config.Timeout+5*time.Second)
	defer cancel()
	if !s.conn.IsConnected() || s.sub.Drain() != nil {
		_ = s.sub.Unsubscribe() // fails only on a closed connection
	}
	select {
	case <-s.closed:
	case <-ctx.Done():
	}
	if err := s.places.Acquire(ctx, int64(s.config.Workers+s.config.Queue)); err != nil {
		return fmt.Errorf("waiting for the last requests: %w", err)
	}
	if !s.conn.IsConnected() {
		return nil
	}
	return s.conn.FlushWithContext(ctx)
}
