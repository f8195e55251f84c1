package native

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/queue"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	maxSessions = 4096 // grants in use; each has two goroutines

	maxPending      = 1024      // unanswered requests of one grant
	maxPendingBytes = 8 << 20   // bytes of those requests
	maxTotalBytes   = 128 << 20 // bytes of the unanswered requests of all grants
	callBytes       = 512       // fixed overhead counted for each request

	maxSources      = 256 // waiting reads, leases and feeds of one grant; each has a goroutine
	maxTotalSources = 4096

	// maxReplyBytes limits a reply subject. It keeps an answer's protocol line below max_control_line, above which the server would close
	// the connection.
	maxReplyBytes = 256

	maxUnread, maxUnreadBytes = 8192, 64 << 20 // limits of the NATS client's buffer for requests

	serverTime = 2 * time.Second // timeout of each step in Start and Close
)

// Config is what a Service needs.
type Config struct {
	Conn   *nats.Conn // a connection to the account "front", with the profile "plugin"
	Space  string
	Queues *queue.Queues
	Chain  *chain.Cache
	// Fenced closes when this instance is no longer the writer. The Service then stops answering, because the new writer receives the same
	// requests.
	Fenced <-chan struct{}
	Now    func() time.Time // nil means time.Now
	Log    *slog.Logger     // nil turns logging off
}

// Stats counts what a Service holds, and what it did since Start.
type Stats struct {
	Sessions int    // grants in use
	Sources  int    // waiting reads and leases, and feeds
	Requests uint64 // requests received
	Dropped  uint64 // requests whose reply subject was not in the holder's inbox
}

// Service answers the requests of holders while its instance is the writer.
type Service struct {
	cfg Config
	sub *nats.Subscription
	wg  sync.WaitGroup

	// Close cancels open first, which ends all waits and feeds. It cancels ctx once the answers are sent.
	open, ctx    context.Context
	stop, cancel context.CancelFunc

	requests, dropped atomic.Uint64

	mu       sync.Mutex
	sessions map[string]*session // keyed by the subject prefix of their requests
	bytes    int
	sources  int
}

// Start subscribes to the requests of a space. If the connection is up, the server knows the subscription when Start returns.
func Start(cfg Config) (_ *Service, err error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	s := &Service{cfg: cfg, sessions: map[string]*session{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.open, s.stop = context.WithCancel(s.ctx)
	if s.sub, err = cfg.Conn.Subscribe("cbqs."+cfg.Space+".do.>", s.receive); err == nil {
		err = s.sub.SetPendingLimits(maxUnread, maxUnreadBytes)
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("subscribe to native requests: %w", err)
	}
	if err := cfg.Conn.FlushTimeout(serverTime); err != nil {
		cfg.Log.Warn("the server has not confirmed the subscription; access over NATS starts once it does", "error", err)
	}
	return s, nil
}

// Close stops accepting requests, ends all waits and feeds, and answers the requests in flight.
func (s *Service) Close() {
	_ = s.sub.Unsubscribe() // fails only if there is no subscription
	s.mu.Lock()
	if s.stop(); s.bytes == 0 { // under the lock, so that receive starts nothing afterwards
		s.cancel()
	}
	s.mu.Unlock()
	select {
	case <-s.ctx.Done():
	case <-s.cfg.Fenced:
	case <-time.After(serverTime):
	}
	s.cancel()
	s.wg.Wait()
	_ = s.cfg.Conn.FlushTimeout(serverTime) // if the server is unreachable, the answers are lost anyway
}

// Stats returns the counters.
func (s *Service) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{len(s.sessions), s.sources, s.requests.Load(), s.dropped.Load()}
}

// call is a request in flight.
type call struct {
	method, reply string
	data          []byte
	cost          int

	body cbqs.ResponseBody
	err  error
}

// receive passes a request to the session of its grant. It never blocks, so one holder cannot delay the others.
func (s *Service) receive(m *nats.Msg) {
	s.requests.Add(1)
	prefix, method := splitSubject(m.Subject)
	if !mayAnswer(prefix, m.Reply) {
		s.dropped.Add(1)
		return
	}
	c := &call{method: method, reply: m.Reply, data: m.Data, cost: callBytes + len(m.Subject) + len(m.Data)}
	if err := s.enqueue(prefix, c); err != nil {
		s.publish(c.reply, errorMessage(err))
	}
}

// mayAnswer reports whether reply is a literal subject below the requesting holder's inbox. NATS permissions do not restrict reply
// subjects.
func mayAnswer(prefix, reply string) bool {
	const holderToken = 5
	tokens := strings.Split(prefix, ".")
	return len(tokens) > holderToken && len(reply) <= maxReplyBytes && strings.HasPrefix(reply, inboxes+tokens[holderToken]+".") &&
		!strings.Contains(reply+".", "..") && !strings.ContainsFunc(reply, func(r rune) bool { return r <= ' ' || r > '~' || r == '*' || r == '>' })
}

func (s *Service) enqueue(prefix string, c *call) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open.Err() != nil {
		return cbqs.Errorf(cbqs.SessionNotOpen, "the broker is shutting down and did not accept the request")
	}
	se := s.sessions[prefix]
	if se == nil {
		_, g, err := ParseSubject(prefix)
		if err != nil {
			return err
		}
		if len(s.sessions) >= maxSessions {
			return cbqs.Errorf(cbqs.SessionLimitExceeded, "the broker already serves %d grants over NATS; use the WebSocket", maxSessions)
		}
		se = newSession(s, g)
		s.sessions[se.prefixes.Do] = se
		s.wg.Go(se.run)
	}
	if se.pending >= maxPending || se.bytes+c.cost > maxPendingBytes || s.bytes+c.cost > maxTotalBytes {
		return cbqs.Errorf(cbqs.RateLimited, "too many requests wait for their answers")
	}
	se.pending, se.bytes, s.bytes = se.pending+1, se.bytes+c.cost, s.bytes+c.cost
	se.calls <- c
	return nil
}

// release subtracts a call from the counters that enqueue added it to.
func (s *Service) release(se *session, c *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	se.pending, se.bytes, s.bytes = se.pending-1, se.bytes-c.cost, s.bytes-c.cost
	if s.bytes == 0 && s.open.Err() != nil {
		s.cancel()
	}
}

// countSource adds 1 or -1 to the sources of a session. Only adding can fail.
func (s *Service) countSource(se *session, n int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if se.sources+n > maxSources || s.sources+n > maxTotalSources {
		return cbqs.Errorf(cbqs.SubscriptionLimitExceeded, "too many reads, leases and feeds are waiting")
	}
	se.sources, s.sources = se.sources+n, s.sources+n
	return nil
}

// forget drops a session unless it has work.
func (s *Service) forget(se *session) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if se.pending > 0 || se.sources > 0 {
		return false
	}
	delete(s.sessions, se.prefixes.Do)
	return true
}

func (s *Service) publish(subject string, m *nats.Msg) {
	select {
	case <-s.cfg.Fenced:
	default:
		m.Subject = subject
		if err := s.cfg.Conn.PublishMsg(m); err != nil {
			s.cfg.Log.Debug("cannot publish an answer over NATS", "error", err)
		}
	}
}

func (s *Service) nowMS() uint64 { return uint64(s.cfg.Now().UnixMilli()) }
