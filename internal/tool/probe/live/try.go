// Package live asks a running server whether it would admit operations, without carrying them out. It needs no extra grant.
//
// A publish is sent with a reply subject that the server reserves. The server checks the permission first and the reply second, so it
// always refuses, and its error tells which check failed. A subscription is sent with an id that is already in use. The server checks the
// permission and then keeps the existing subscription. See docs/design/checks.md#the-probe-has-no-effects.
package live

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

const (
	reservedReply = "_R_.cotalctl.probe"
	replyRefused  = "Permissions Violation for Publish with Reply"
	anchorID      = "1"
	oldest        = "2.11"
)

// ErrUnsafe means that the server might execute the probed operations instead of only checking them.
var ErrUnsafe = errors.New("this server cannot be probed without side effects")

// Conn is a connection that checks permissions without side effects.
type Conn struct {
	raw     *raw.Conn
	stop    func() bool
	token   string   // random, so that no other client uses it
	anchor  probe.Op // the one real subscription; zero until it exists
	refuses bool     // the server was seen to refuse the reserved reply
}

// Release returns the version of the server.
func (c *Conn) Release() string { return c.raw.Info.Version }

func (c *Conn) Close() {
	c.stop()
	c.raw.Close()
}

// Try returns one verdict for each operation, also after an error. That is [probe.NotAsked] for an invalid operation, for a publish with a
// reply, and for all subscriptions if the user may make no harmless one.
func (c *Conn) Try(ops []probe.Op) ([]probe.Verdict, error) {
	verdicts := make([]probe.Verdict, len(ops))
	if err := c.subscribe(ops); err != nil {
		return verdicts, err
	}
	var pending []int
	for i, op := range ops {
		if op.Valid() && op.Reply == "" && (op.Dir == subject.Pub || c.anchor.Subject != "") {
			pending = append(pending, i)
		}
	}
	slices.SortStableFunc(pending, func(a, b int) int { return risk(ops[a]) - risk(ops[b]) })
	for len(pending) > 0 {
		n := min(len(pending), raw.Batch)
		if !c.refuses && ops[pending[0]].Dir == subject.Pub {
			n = 1
		}
		if err := c.send(ops, pending[:n], verdicts); err != nil {
			return verdicts, err
		}
		pending = pending[n:]
	}
	return verdicts, nil
}

// risk sorts harmless operations first. Until the server is seen to refuse the reserved reply, a publish might really be executed.
func risk(op probe.Op) int {
	switch {
	case op.Dir == subject.Sub:
		return 3
	case !strings.HasPrefix(op.Subject, "$"):
		return 1
	case op.Subject == probe.UserInfo, op.Subject == subject.API+"INFO", strings.HasPrefix(op.Subject, subject.API+"STREAM.INFO."):
		return 0
	}
	return 2
}

func (c *Conn) send(ops []probe.Op, which []int, verdicts []probe.Verdict) (err error) {
	lines := make([]string, len(which))
	for i, at := range which {
		if op := ops[at]; op.Dir == subject.Pub {
			lines[i] = raw.Pub(op.Subject, reservedReply, "")
		} else {
			lines[i] = raw.Sub(op.Subject, op.Queue, anchorID)
		}
	}
	replies, broken := c.raw.Do(lines...)
	if broken != nil {
		replies = replies[:len(replies)-1]
	}
	for i, reply := range replies {
		if verdicts[which[i]], err = c.verdict(ops[which[i]], reply); err != nil {
			return err
		}
	}
	return broken
}

func (c *Conn) verdict(op probe.Op, reply raw.Reply) (probe.Verdict, error) {
	only := func(text string) bool { return len(reply.Errs) == 1 && strings.Contains(reply.Errs[0], text) }
	switch {
	case strings.Contains(strings.Join(reply.Errs, ""), `(sid "`+anchorID+`")`): // the id is free now, so the next probe would really subscribe
		c.Close()
		return probe.NotAsked, errors.New("a reload of the server changed the user's permissions")
	case op.Dir == subject.Pub && len(reply.Errs) == 0:
		return probe.NotAsked, fmt.Errorf("%w: it accepted an empty message on %s that it should have refused", ErrUnsafe, op.Subject)
	case op.Dir == subject.Pub && only(replyRefused):
		c.refuses = true
		return probe.Allowed, nil
	case op.Dir == subject.Sub && (only("maximum subscriptions exceeded") || only(", too many tokens")): // checked after the permission
		return probe.Allowed, nil
	}
	return probe.VerdictOf(op, reply)
}

// harmless turns subscriptions into ones that take no message from another client, because they have a random token in the subject or
// as the queue. Inboxes come first.
func (c *Conn) harmless(ops []probe.Op) []probe.Op {
	var inboxes, private, shared []probe.Op
	for _, op := range ops {
		switch filled := probe.Fill(op.Subject, c.token); {
		case op.Dir != subject.Sub || !op.Valid():
		case filled == op.Subject:
			shared = append(shared, probe.Sub(op.Subject, c.token))
		case strings.HasPrefix(filled, subject.Inbox):
			inboxes = append(inboxes, probe.Sub(filled, op.Queue))
		default:
			private = append(private, probe.Sub(filled, op.Queue))
		}
	}
	return slices.Concat(inboxes, private, shared)
}

// subscribe makes the one real subscription, whose id all probes reuse. It is the first harmless subscription that the server admits.
func (c *Conn) subscribe(ops []probe.Op) error {
	if c.anchor.Subject != "" {
		return nil
	}
	for chunk := range slices.Chunk(c.harmless(ops), 50) {
		lines := slice.Map(chunk, func(op probe.Op) string { return raw.Sub(op.Subject, op.Queue, anchorID) })
		replies, err := c.raw.Do(lines...)
		if err != nil {
			return err
		}
		if at := slices.IndexFunc(replies, func(r raw.Reply) bool { return len(r.Errs) == 0 }); at >= 0 {
			c.anchor = chunk[at]
			return nil
		}
	}
	return nil
}

// Permissions returns the user's permissions as the server reports them. It returns nil if the user may not request them, or may subscribe
// to no inbox in ops. The reply is a real message, so it goes only to an inbox: a stream might store any other subject.
func (c *Conn) Permissions(ops []probe.Op) (*jwt.Permissions, error) {
	err := c.subscribe(append([]probe.Op{probe.Sub(subject.Inbox+".*", "")}, ops...))
	if inbox := c.anchor.Subject; err != nil || !strings.HasPrefix(inbox, subject.Inbox) || !strings.Contains(inbox, c.token) {
		return nil, err
	}
	if got, err := c.Try([]probe.Op{probe.Pub(probe.UserInfo)}); got[0] != probe.Allowed {
		return nil, err
	}
	return probe.PermissionsOf(c.raw, c.anchor.Subject)
}
