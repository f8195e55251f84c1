package manager

import (
	"bytes"
	"context"
	"sync"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxScreen   = 64 << 10
	maxAttached = 16 // sessions per process, counting grants that are not opened yet
)

// clearScreen is the ANSI sequence that clears a terminal. Output before it need not be replayed.
var clearScreen = []byte("\x1b[2J")

// screen connects the input and output of one process to its attached sessions.
type screen struct {
	input  chan []byte
	seats  chan struct{}
	ended  chan struct{}
	reason string // set before ended is closed

	mu      sync.Mutex
	recent  []byte // at most 2*maxScreen bytes
	viewers map[*session.Session]bool
}

func newScreen() *screen {
	return &screen{input: make(chan []byte), seats: make(chan struct{}, maxAttached), ended: make(chan struct{}),
		viewers: map[*session.Session]bool{}}
}

// Write records output and sends it to the viewers. It never blocks on a viewer.
func (s *screen) Write(output []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.recent = append(s.recent, tail(output)...); len(s.recent) > 2*maxScreen {
		s.recent = s.recent[:copy(s.recent, tail(s.recent))]
	}
	for viewer := range s.viewers {
		viewer.SendOrDrop(output)
	}
	return len(output), nil
}

func tail(output []byte) []byte { return output[max(0, len(output)-maxScreen):] }

// show replays the recent output to a viewer, and subscribes it to further output.
func (s *screen) show(viewer *session.Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	replay := tail(s.recent)
	viewer.SendOrDrop(replay[max(0, bytes.LastIndex(replay, clearScreen)):])
	s.viewers[viewer] = true
}

func (s *screen) hide(viewer *session.Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.viewers, viewer)
}

// feed forwards input to the process in a separate goroutine, because the process may never read it.
func (s *screen) feed(p Process) {
	go func() {
		for {
			select {
			case data := <-s.input:
				_, _ = p.Write(data) // fails only if the process has closed its input or exited
			case <-p.Done():
				return
			}
		}
	}()
}

func (s *screen) end(reason string) {
	s.reason = reason
	close(s.ended)
}

// mapping reads the mapping of the target's alias. It fails unless the target's lifecycle is current.
func (m *manager) mapping(ctx context.Context, t ep.Target) (ep.Mapping, error) {
	head, err := duty.Mapping(ctx, m.records, t.Caller().ID)
	if err != nil {
		return head, ep.Refuse(ep.Unavailable, "%s cannot be resolved: %v", t.Caller().ID, err)
	} else if refusal := head.Current(t); refusal != nil {
		return head, refusal
	}
	return head, nil
}

func (m *manager) attach(ctx context.Context, u *unit, r *rail.Request) (any, error) {
	s := u.screen.Load()
	if s == nil {
		return nil, ep.Refuse(ep.FailedPrecondition, "%s has no running process", u.ID)
	}
	holder, err := m.mapping(ctx, r.Address.Caller.Target())
	if err != nil {
		return nil, err
	}
	grant, err := m.Own.Offer(ctx, holder, u.Target())
	if err != nil {
		return nil, err
	}
	select {
	case s.seats <- struct{}{}:
	default:
		return nil, ep.Refuse(ep.ResourceExhausted, "%s already has %d sessions, which is the limit", u.ID, maxAttached)
	}
	m.work.Go(service, func(ctx context.Context) error {
		defer func() { <-s.seats }()
		viewer, err := session.Side{Grant: grant, Serving: true, Authority: m.Own, Life: ctx, Running: &m.sessions}.Open(ctx)
		if err == nil {
			err = s.serve(ctx, viewer)
		}
		if err != nil && ctx.Err() == nil {
			m.Log.Warn("session failed", "service", service, "principal", u.ID, "caller", r.Address.Caller.ID, "error", err)
		}
		return nil // never retry: a grant can be used only once
	})
	return grant, nil
}

// serve connects a session to the process until either ends. Resize frames are ignored, because the process has pipes, not a terminal.
func (s *screen) serve(life context.Context, viewer *session.Session) error {
	defer s.hide(viewer)
	ctx, cancel := context.WithCancel(life)
	defer cancel()
	go func() { _ = await(ctx, s.ended); cancel() }()
	for {
		f, err := viewer.Receive(ctx)
		switch {
		case life.Err() != nil:
			return nil
		case err != nil:
			return viewer.End(life, s.reason)
		case f.Kind == session.End:
			return viewer.Close(life)
		case f.Kind == session.Ready:
			s.show(viewer)
		case f.Kind == session.Data:
			select {
			case s.input <- f.Data:
			case <-viewer.Done():
			case <-ctx.Done():
			}
		}
	}
}
