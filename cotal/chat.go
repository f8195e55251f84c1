package cotal

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/internal/inbox"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// chat is a connection's state for messages and presence. It stays empty if the connection only calls endpoints.
type chat struct {
	once     sync.Once
	history  *backlog.History          // nil if reads go through the read service
	queues   map[string]*backlog.Queue // nil if the reads are mediated
	receiver *receiver

	joining sync.Mutex // locked during a join or a leave
	joined  map[string]*Membership

	mu   sync.Mutex
	role string

	beating  sync.Mutex
	presence wire.Presence // Status is empty until the broker has stored a presence entry
}

// messaging returns the chat state. The first call works out from the credential whether to read directly or through the read service.
func (c *Conn) messaging() *chat {
	ch := &c.chat
	ch.once.Do(func() {
		ch.joined, ch.receiver = map[string]*Membership{}, newReceiver(c)
		const next = "$JS.API.CONSUMER.MSG.NEXT."
		if roles := after(c.agent.Publish, next+c.space.Stream("TASK")+".svc_"); len(roles) > 0 {
			ch.role = roles[0]
		}
		if slices.Contains(c.agent.Publish, next+c.space.Stream("DM")+".dm_"+c.self.Dash()) || !c.listsGrants() && c.mayBind() {
			ch.history, ch.queues = backlog.NewHistory(c.nc, c.space, c.self), map[string]*backlog.Queue{}
			for _, of := range []string{ep.OfDirect, ep.OfTasks} {
				ch.queues[of] = backlog.NewQueue(c.nc, c.space, c.self, &ep.ACL{Role: ch.role}, of)
			}
		}
	})
	return ch
}

// listsGrants reports whether the JWT lists its permissions. It does not after an auth callout login, or if a scoped key signed it.
func (c *Conn) listsGrants() bool { return len(c.agent.Publish) > 0 }

// mayBind asks the broker whether the principal may bind the durable of its direct messages.
func (c *Conn) mayBind() bool {
	ctx, cancel := context.WithTimeout(c.life, stepWait)
	defer cancel()
	subject := "$JS.API.CONSUMER.INFO." + c.space.Stream("DM") + ".dm_" + c.self.Dash()
	return c.unlessRefused(ctx, subject, "bind", func(ctx context.Context) error {
		return store.Request(ctx, c.nc, &nats.Msg{Subject: subject}, nil)
	}) == nil
}

// direct reports whether the credential has JetStream reads of its own.
func (ch *chat) direct() bool { return ch.history != nil }

// after returns the grants that start with prefix, with the prefix removed.
func after(grants []string, prefix string) (rests []string) {
	for _, grant := range grants {
		if rest, ok := strings.CutPrefix(grant, prefix); ok {
			rests = append(rests, rest)
		}
	}
	return rests
}

// Channels returns the channels and patterns that the principal may read, and those that it may post to.
func (c *Conn) Channels(ctx context.Context) (read, post []string, err error) {
	if c.listsGrants() {
		return after(c.agent.Subscribe, c.space.Subject("chat.*.*.")), after(c.agent.Publish, c.space.Subject("chat", c.self.ID, "")), nil
	}
	var acl ep.ACL
	_, err = c.readOne(ctx, ep.OfGrants, "", &acl)
	return acl.AllowSubscribe, acl.AllowPublish, err
}

// role returns the role to show to peers. Unless the JWT has direct reads, the role comes from the services, and is unknown while they are down.
func (c *Conn) role(ctx context.Context) string {
	ch, acl := c.messaging(), ep.ACL{}
	if !ch.direct() || !c.listsGrants() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, _ = c.readOne(ctx, ep.OfGrants, "", &acl)
	}
	ch.mu.Lock()
	defer ch.mu.Unlock()
	if acl.Role != "" {
		ch.role = acl.Role
	}
	return ch.role
}

// readMessages reads a channel, direct messages or tasks. It uses the principal's own connection if permitted, and otherwise [Conn.Read].
func (c *Conn) readMessages(ctx context.Context, q ep.Query) (page ep.Page, err error) {
	ch, wait := c.messaging(), time.Duration(q.WaitMs)*time.Millisecond
	ctx, cancel := rail.Bounded(ctx)
	defer cancel()
	switch {
	case !ch.direct(), q.Of == ep.OfTasks && !c.listsGrants():
		return c.Read(ctx, q)
	case q.Of == ep.OfChannel:
		err = c.unlessRefused(ctx, ch.history.CreateSubject(q.Name), "read "+q.Name, func(ctx context.Context) (err error) {
			page, err = ch.history.Page(ctx, q)
			return err
		})
	case ch.queues[q.Of] == nil:
		err = declined(ep.PermissionDenied, "%s has no role", c.self.Principal().Actor)
	default:
		page.Items, err = ch.queues[q.Of].Read(ctx, q, time.Now().Add(wait))
	}
	return page, c.brokerError(err, ep.NotExecuted)
}

// unlessRefused runs a request that publishes on subject, and cancels it as soon as the broker denies that publish.
func (c *Conn) unlessRefused(ctx context.Context, subject, what string, request func(context.Context) error) error {
	if !inbox.Connected(c.nc) {
		return declined(ep.Unavailable, "not connected to the broker")
	}
	ctx, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	denial := declined(ep.PermissionDenied, "%s may not %s", c.self.Principal().Actor, what)
	defer c.caller.Refusals.On(subject, func() { refuse(denial) })()
	reconnects := c.nc.Stats().Reconnects
	err := request(ctx)
	if err == nil || context.Cause(ctx) != error(denial) {
		return err
	}
	if c.nc.Stats().Reconnects != reconnects { // an attempt before that may have had more grants
		denial.Outcome = ep.Unknown
	}
	return denial
}

// atBound reports whether a stream has refused a message for its max_bytes.
func atBound(err error) bool {
	return store.CodeOf(err) == jsapi.CodeStoreFailed && strings.Contains(err.Error(), "maximum bytes")
}

// brokerError converts the error of a JetStream request to an [*Error]. It has the given outcome, unless it proves that nothing was stored.
func (c *Conn) brokerError(err error, outcome ep.Outcome) error {
	if _, coded := errors.AsType[*Error](err); err == nil || coded {
		return ep.AsReceived(err)
	}
	if errors.Is(err, store.ErrNotStored) {
		outcome = ep.NotExecuted
	}
	code := ep.Unavailable
	cause := ""
	switch silence := lasting.Silence(c.nc); {
	case store.CodeOf(err) == store.CodeNoConsumer:
		code = ep.FailedPrecondition
		cause = "the lifecycle is not provisioned, or is retired: "
	case store.IsFull(err):
		cause = "the space is full: "
	case atBound(err):
		cause = "unread messages have filled their stream, and the operator's status shows whose they are: "
	case errors.Is(err, context.Canceled):
		code = ep.Cancelled
	case silence != nil:
		cause = silence.Error() + ": "
	}
	if errors.Is(err, context.DeadlineExceeded) {
		code = ep.DeadlineExceeded
	}
	return ep.AsReceived(ep.Errorf(code, outcome, "%s%v", cause, err))
}
