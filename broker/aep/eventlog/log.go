// Package eventlog keeps AEP events in a JetStream stream. Every instance follows the same stream, so all see the same events in the same
// order. A message counts as an event only if its body matches its subject and its source belongs to the publishing party.
//
// Start in log.go. append.go writes, cursor.go follows, and scan.go queries.
package eventlog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	requestWait = 5 * time.Second // timeout of one request to the broker
	retryWait   = 100 * time.Millisecond
	maxScans    = 16 // concurrent scans; further scans wait

	// maxBehind limits the cursors reading JetStream at once. Each asks for pullBytes, and a server drops a connection that has 64 MiB pending.
	maxBehind = 8
)

// ErrClosed is the error of a log after Close.
var ErrClosed = errors.New("the event log is closed")

// Config describes the log of a space. Both connections have the profile relay, and reconnect by themselves.
type Config struct {
	Space  aep.Space
	Conn   *nats.Conn // a connection to the account that stores the events
	Ledger *nats.Conn // a connection to the account "ledger"
	Logger *slog.Logger
}

// Log is one instance's access to the stream. It is safe for concurrent use.
type Log struct {
	space  aep.Space
	stream string
	conn   *nats.Conn
	js     jetstream.JetStream
	log    *slog.Logger

	firsts  *firsts
	recent  recent
	pending pending
	scans   chan struct{}
	behind  chan struct{}
	ready   atomic.Bool
	evicted atomic.Bool

	skippers sync.Map // keyed by party

	life    context.Context
	end     context.CancelCauseFunc
	running sync.WaitGroup
}

// Open follows the stream from its end and writes the metadata-only copies of events, until Close. ctx limits only the start.
func Open(ctx context.Context, c Config) (*Log, error) {
	js, err := jetstream.New(c.Conn, jetstream.WithPublishAsyncTimeout(requestWait))
	if err != nil {
		return nil, err
	}
	l := &Log{space: c.Space, stream: c.Space.Stream(), conn: c.Conn, js: js, log: c.Logger, scans: make(chan struct{}, maxScans),
		behind: make(chan struct{}, maxBehind)}
	l.firsts = &firsts{conn: c.Ledger, stream: "AEP_FIRSTS_" + string(c.Space), prefix: "aep." + string(c.Space) + ".first."}
	l.life, l.end = context.WithCancelCause(context.Background())
	head, err := l.awaitStreams(ctx)
	if err != nil {
		l.end(err)
		return nil, err
	}
	l.recent.startAt(head)
	l.ready.Store(true)
	l.running.Go(l.tail)
	for _, level := range []string{"redacted", "full"} {
		l.running.Go(func() { l.writeCopies(level) })
	}
	return l, nil
}

// awaitStreams waits while a cluster elects leaders. It fails at once if a stream does not exist.
func (l *Log) awaitStreams(ctx context.Context) (head uint64, err error) {
	for first := true; ; first = false {
		if _, err = l.firsts.get(ctx, l.firsts.prefix+"none"); err == nil {
			head, err = l.Head(ctx)
		}
		if err == nil || errors.Is(err, jetstream.ErrStreamNotFound) || l.pause(ctx) != nil {
			return head, err
		}
		if first {
			l.log.Warn("waiting for JetStream", "error", err)
		}
	}
}

// Close ends all reading. It leaves the connections open.
func (l *Log) Close() {
	l.end(ErrClosed)
	l.running.Wait()
}

// Context is cancelled by Close, or if the stream is replaced or loses events that it has delivered. context.Cause returns the reason.
func (l *Log) Context() context.Context { return l.life }

// Space is the space of the log.
func (l *Log) Space() aep.Space { return l.space }

// Ready reports whether the instance follows the stream.
func (l *Log) Ready() bool { return l.ready.Load() && l.life.Err() == nil && l.conn.IsConnected() }

// Check fails unless the leaders of both streams answer. A log can be ready without them, because it may follow a replica.
func (l *Log) Check(ctx context.Context) error {
	if _, err := l.firsts.get(ctx, l.firsts.prefix+"none"); err != nil {
		return err
	}
	_, err := l.askLeader(ctx)
	return err
}

// Head returns the stream's last sequence. No event that any instance has acknowledged, or that this one has read, comes after it.
func (l *Log) Head(ctx context.Context) (uint64, error) {
	info, err := l.info(ctx)
	if err != nil {
		return 0, err
	}
	return info.State.LastSeq, nil
}

// Evicted reports whether the last call of Head found that the stream's age or size limit had dropped messages.
func (l *Log) Evicted() bool { return l.evicted.Load() }

// info returns the stream's state from the leader. It waits until the leader has every message that this instance has read, because tail
// may read from a replica that stored a message first.
func (l *Log) info(ctx context.Context) (*jetstream.StreamInfo, error) {
	read := l.recent.position()
	for pause, began := retry.NewBackoff(time.Millisecond, retryWait), time.Now(); ; {
		info, err := l.askLeader(ctx)
		switch {
		case err != nil || info.State.LastSeq >= read:
			return info, err
		case time.Since(began) > requestWait:
			return nil, fmt.Errorf("stream %s ends at %d, but this instance has read to %d: %w", l.stream, info.State.LastSeq, read, errRewound)
		}
		time.Sleep(pause.Next())
	}
}

var errRewound = errors.New("it was replaced or has lost messages")

func (l *Log) askLeader(ctx context.Context) (*jetstream.StreamInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	stream, err := l.js.Stream(ctx, l.stream)
	if err != nil {
		return nil, fmt.Errorf("stream %s: %w", l.stream, err)
	}
	info := stream.CachedInfo()
	if info.Config.Replicas > 1 && (info.Cluster == nil || info.Cluster.Leader == "") { // a replica has answered, and may be behind
		return nil, fmt.Errorf("stream %s has no leader", l.stream)
	}
	l.evicted.Store(info.State.FirstSeq > 1)
	return info, nil
}

// pause waits before the next attempt. It returns the cause if the context or the log ends first.
func (l *Log) pause(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-l.life.Done():
		return context.Cause(l.life)
	case <-time.After(retryWait):
		return nil
	}
}
