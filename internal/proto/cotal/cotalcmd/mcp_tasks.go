package cotalcmd

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// taskPoll is how long one request for a task waits, and how often a server whose model is busy or idle looks for an unclaimed one.
const taskPoll = 3 * time.Second

// watchTasks asks for tasks while a call of inbox waits. At other times it keeps none, so that a holder who waits gets them. It only
// looks whether one is unclaimed, to wake the host.
func (s *mcpServer) watchTasks(ctx context.Context, conn *cotal.Conn) {
	for ctx.Err() == nil && !s.roleless.Load() {
		var wait time.Duration
		if s.inbox.readers.Load() > 0 && !s.inbox.hasOpenTask() {
			wait = taskPoll
		}
		m, err := s.nextTask(ctx, conn, wait)
		if m != nil && s.inbox.readers.Load() > 0 && !s.inbox.hasOpenTask() {
			s.keepTask(conn, m)
		} else if m != nil && s.inbox.holds(m) { // its minute has passed during an outage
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

// taskRule tells the model when a task counts as done. Until then the server keeps it, so it survives the death of the host.
const taskRule = "Your next call of inbox marks the task as done; pass task=keep while you still work on it, or task=return to give it back."

func (u *unreadMessage) isTask() bool     { return u.Kind == wire.DeliveryAnycast }
func (u *unreadMessage) isOpenTask() bool { return u.isTask() && u.lent }

func (b *inbox) has(match func(*unreadMessage) bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(b.unread, match)
}

func (b *inbox) hasTask() bool {
	return b.has(func(u *unreadMessage) bool { return u.isTask() && !u.lent })
}
func (b *inbox) hasOpenTask() bool { return b.has((*unreadMessage).isOpenTask) }

func (b *inbox) holds(m *cotal.Message) bool {
	id := idOf(m)
	return b.has(func(u *unreadMessage) bool { return u.id == id })
}

// noteUnclaimed notes which task waits in the broker, or with nil that none does.
func (b *inbox) noteUnclaimed(task *cotal.Message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if task == nil {
		b.unclaimed = nil
	} else if id := idOf(task); b.unclaimed == nil || *b.unclaimed != id {
		b.unclaimed, b.woken = &id, time.Time{}
		b.newest = time.Now()
	}
}

// returnTasks gives the tasks that have been unread for age back to their role.
func (b *inbox) returnTasks(age time.Duration) {
	b.settle(false, func(u *unreadMessage) bool { return u.isTask() && !u.lent && time.Since(u.arrived) >= age })
}

// noteReply notes that the model has answered a message.
func (b *inbox) noteReply(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, u := range b.unread {
		u.replied = u.replied || id != "" && u.senderID == id
	}
}

// leaveTask ends the open task of a server that exits. It counts as done only if the model has answered it, and has not asked to keep it since.
func (b *inbox) leaveTask() {
	b.settle(true, func(u *unreadMessage) bool { return u.isTask() && u.open && u.replied })
	b.settle(false, (*unreadMessage).isTask)
}

// closeOpen ends what the model has had since its last call of inbox. task is that call's argument.
func (b *inbox) closeOpen(task string) {
	if task == "return" {
		b.settle(false, func(u *unreadMessage) bool { return u.open && u.isTask() })
	}
	b.settle(true, func(u *unreadMessage) bool {
		u.replied = false
		return u.open && (!u.isTask() || task != "keep")
	})
}

// dueForKeeping returns the messages that need an in-progress ack now, which restarts the broker's ack wait of one minute. Unread tasks need
// it too: if the model reads one during an outage, the rest of its ack wait must outlast that outage.
func (b *inbox) dueForKeeping() (open, unread []*cotal.Message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, u := range b.unread {
		switch {
		case time.Since(u.kept) <= keepEvery:
		case u.open:
			u.kept = time.Now()
			open = append(open, u.Message)
		case u.isTask() && time.Since(u.arrived) > keepEvery:
			u.kept = time.Now()
			unread = append(unread, u.Message)
		}
	}
	return open, unread
}

func (b *inbox) keep() {
	open, unread := b.dueForKeeping()
	for _, m := range open {
		go keepOrAck(m)
	}
	for _, m := range unread {
		go func() { _ = m.Keep() }() // if that fails, the task may come twice
	}
}

// keepOrAck acknowledges a message that services of an earlier release cannot keep, or a second holder would work on it too. After any other
// failure the message may come twice.
func keepOrAck(m *cotal.Message) {
	if ep.CodeOf(m.Keep()) == ep.BadRequest {
		_ = m.Ack()
	}
}
