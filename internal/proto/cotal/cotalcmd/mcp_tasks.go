package cotalcmd

import (
	"context"
	"errors"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// taskPoll is how long one request for a task waits, and how often a server whose model is busy or idle looks for an unclaimed one.
const taskPoll = 3 * time.Second

// watchTasks asks for tasks while a call of inbox waits. At other times it keeps none, so that a holder who waits gets them. It only
// looks whether one is unclaimed, to wake the host.
func (s *mcpServer) watchTasks(ctx context.Context, conn *cotal.Conn) {
	for ctx.Err() == nil && !s.roleless.Load() {
		var wait time.Duration
		if s.inbox.readers.Load() > 0 {
			wait = taskPoll
		}
		m, err := s.nextTask(ctx, conn, wait)
		if m != nil && s.inbox.readers.Load() > 0 {
			s.keepTask(conn, m)
		} else if m != nil {
			s.inbox.noteUnclaimed(m)
			_ = m.Nak() // if that fails, the broker takes it back by itself
		} else if err == nil && wait > 0 {
			continue
		}
		select {
		case <-ctx.Done():
		case <-s.waits:
		case <-time.After(taskPoll):
		}
	}
}

var errHasTask = errors.New("the inbox has a task already")

// nextTask returns a task, or nil. The inbox has one at a time.
func (s *mcpServer) nextTask(ctx context.Context, conn *cotal.Conn, wait time.Duration) (*cotal.Message, error) {
	if s.inbox.hasTask() || s.roleless.Load() {
		return nil, errHasTask
	}
	m, err := conn.Task(ctx, wait)
	if m == nil && err == nil {
		s.inbox.noteUnclaimed(nil)
	} else if ep.CodeOf(err) == ep.PermissionDenied {
		s.roleless.Store(true)
	}
	return m, err
}

func (s *mcpServer) keepTask(conn *cotal.Conn, m *cotal.Message) {
	s.inbox.noteUnclaimed(nil)
	if !s.inbox.add(m, conn.Self()) {
		s.agent.warn(m.Ack())
		wake.Up(s.waits)
	}
}
