package reads

import (
	"cmp"
	"context"
	"slices"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// history reads a channel's messages. It checks the read ACL; membership is not required (§7).
func (s *service) history(ctx context.Context, c *call) error {
	if err := ep.CheckChannel(c.Name); err != nil {
		return err
	} else if !c.acl.MayRead(c.Name) {
		return denied(c)
	}
	return s.logins.with(ctx, c, duty.InSpace, func(l *login) error {
		page, err := l.history.Page(ctx, c.Query)
		c.page.Next = page.Next
		c.page.addAll(page.Items)
		return err
	})
}

// pending reads the messages waiting in the caller's durables. Those that do not fit the page are put back, and come first next time.
func (s *service) pending(ctx context.Context, c *call) error {
	if backlog.NewQueue(nil, s.Space, c.who, c.acl, c.Of) == nil {
		return ep.Refuse(ep.PermissionDenied, "%s has no durable for %s", c.who.ID, c.Of)
	}
	return s.logins.with(ctx, c, accountOf[c.Of], func(l *login) error {
		queue, dropped := l.queues[c.Of], ep.Query{}
		items, err := queue.ReadAsked(ctx, c.Query, c.began, c.until)
		if err == nil {
			err = s.confirm(ctx, c, len(items))
		}
		for ; err == nil && len(items) > 0; items = items[1:] {
			if origin, _ := wire.ParseSubject(items[0].Subject); origin.Kind == wire.KindChat && !c.acl.MayRead(origin.Channel) {
				dropped.Term = append(dropped.Term, items[0].Receipt) // the channel was removed from the ACL after the copy was made (§7)
			} else if !c.page.add(items[0]) || c.page.cut {
				break
			}
		}
		if queue.PutBack(items); len(dropped.Term) > 0 {
			_, _ = queue.Read(ctx, dropped, c.until) // if this fails, they are redelivered and dropped again
		}
		return err
	})
}

// channels reads the state of one channel, or the list of all channels. Both are public in a space (§9).
func (s *service) channels(ctx context.Context, c *call) error {
	if c.Name == "" {
		return list(ctx, c, store.Bucket(s.mediator, s.Space.Bucket("channels")), ">", func(e store.Entry) bool {
			var config wire.ChannelConfig
			return (e.Key == wire.DefaultsKey || wire.ValidateChannel(e.Key) == nil) && ep.Unmarshal(e.Data, &config) == nil && config.Validate() == nil
		})
	} else if err := ep.CheckChannel(c.Name); err != nil {
		return err
	}
	state, err := backlog.State(ctx, s.mediator, s.Space, c.Name)
	if err != nil {
		return err
	}
	return c.page.addValue(c.Name, state.Frontier, state)
}

// presence reads the presence entries. A peer that sends a heartbeat between two pages appears in both.
func (s *service) presence(ctx context.Context, c *call) error {
	peers, err := s.roster.Rows(ctx)
	var items []ep.Stored
	for key, p := range peers {
		if p.Entry.Seq > c.After {
			items = append(items, ep.Stored{Subject: key, Seq: p.Entry.Seq, Data: p.Entry.Data})
		}
	}
	slices.SortFunc(items, func(a, b ep.Stored) int { return cmp.Compare(a.Seq, b.Seq) })
	c.page.addAll(items)
	return err
}

// peers lists the principals that have an ACL entry. Their names are as public in a space as presence is.
func (s *service) peers(ctx context.Context, c *call) error {
	holders, err := s.holders.Rows(ctx)
	var items []ep.Stored
	for _, h := range holders {
		if h.Revision > c.After && h.Principal() != registration.Hosts {
			data, _ := ep.Marshal(ep.Peer{ID: h.ID, Role: h.ACL.Role}) // cannot fail: it was decoded from JSON
			items = append(items, ep.Stored{Subject: h.ID, Seq: h.Revision, Data: data})
		}
	}
	slices.SortFunc(items, func(a, b ep.Stored) int { return cmp.Compare(a.Seq, b.Seq) })
	c.page.addAll(items)
	return err
}

// waiting counts the caller's unacknowledged messages, and those that it has missed.
func (s *service) waiting(ctx context.Context, c *call) error {
	gap, err := s.endpoint.GapOf(ctx, c.who)
	if err != nil {
		return err
	}
	return s.logins.with(ctx, c, duty.InSpace, func(l *login) error {
		own, err := l.queues[ep.OfDirect].Waiting(ctx)
		if err != nil {
			return err
		}
		tasks := []uint64{0}
		if queue := l.queues[ep.OfTasks]; queue != nil {
			if tasks, err = queue.Waiting(ctx); err != nil {
				return err
			}
		}
		return c.page.addValue(c.who.Dash(), 1, ep.Waiting{Direct: own[0], Posts: own[1], Tasks: tasks[0], Missed: gap.Missed})
	})
}
