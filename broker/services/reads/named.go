package reads

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// namePattern is a key, or a subject below its prefix, with or without wildcards.
var namePattern = lazy.Regexp(`^(([\w=-]+|\*)\.)+([\w=-]+|\*|>)$`)

// source is a store that no profile may watch, so waiting reads must poll it.
type source struct {
	store.Store
	prefix string

	mu    sync.Mutex
	head  uint64
	asked time.Time
}

// named reads one fact or record by name, or a page of those that match a pattern.
func (s *service) named(ctx context.Context, c *call, from *source, may func(context.Context, *call) (bool, error)) error {
	const maxName = 1024
	if len(c.Name) > maxName || !namePattern().MatchString(c.Name) {
		return ep.Refuse(ep.BadRequest, "%.200q is not a valid name of a fact or record", c.Name)
	}
	if allowed, err := may(ctx, c); err != nil {
		return err
	} else if !allowed {
		return denied(c)
	} else if err := from.await(ctx, c); err != nil {
		return err
	}
	return s.confirm(ctx, c, len(c.page.Items))
}

// await polls until there is an item or the call's waiting time is over. The interval grows with the time waited. At longer intervals it reads
// only if the store's last sequence has changed; all waiting calls share that check.
func (from *source) await(ctx context.Context, c *call) error {
	const first, last, shared = 2 * time.Millisecond, time.Second, 50 * time.Millisecond
	var seen uint64
	for began, changed := time.Now(), true; ; {
		if changed {
			if err := from.read(ctx, c); err != nil || len(c.page.Items) > 0 || c.page.Next != 0 {
				return err
			}
		}
		pause, left := min(max(time.Since(began)/8, first), last), time.Until(c.until)
		if left <= 0 {
			return nil
		} else if err := retry.Sleep(ctx, min(pause, left)); err != nil {
			return err
		}
		if changed = true; pause > shared && pause < left {
			head := from.lastSeq(ctx, shared)
			changed, seen = head == 0 || head != seen, head
		}
	}
}

// lastSeq returns the store's last sequence plus one, cached for up to age. It returns 0 if the sequence is unknown.
func (from *source) lastSeq(ctx context.Context, age time.Duration) uint64 {
	from.mu.Lock()
	defer from.mu.Unlock()
	if time.Since(from.asked) > age {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		e, err := from.Get(ctx, from.prefix+">")
		if from.head, from.asked = e.Seq+1, time.Now(); err != nil && e.Seq == 0 {
			from.head = 0
		}
	}
	return from.head
}

func (from *source) read(ctx context.Context, c *call) error {
	if strings.ContainsAny(c.Name, "*>") {
		return list(ctx, c, from.Store, from.prefix+c.Name, func(e store.Entry) bool { return isJSON(e.Data) })
	}
	e, err := from.Get(ctx, from.prefix+c.Name)
	if errors.Is(err, store.ErrMarker) || err == nil && e.Seq != 0 && !isJSON(e.Data) {
		return ep.Refuse(ep.FailedPrecondition, "%s is deleted or damaged", c.Name)
	} else if err == nil && e.Seq > c.After {
		c.page.add(ep.Stored{Subject: e.Key, Seq: e.Seq, Data: e.Data})
	}
	return err
}

// list fills the page with the entries that match pattern and pass good. After maxSkipped other entries it ends the page early.
func list(ctx context.Context, c *call, from store.Store, pattern string, good func(store.Entry) bool) error {
	const maxSkipped = 256
	after, skipped := c.After, 0
	for e, err := range from.List(ctx, pattern, after) {
		if e.Seq == 0 {
			return err
		} else if err != nil || !good(e) {
			skipped++
		} else if !c.page.add(ep.Stored{Subject: e.Key, Seq: e.Seq, Data: e.Data}) {
			c.page.Next = after
			break
		}
		if after = e.Seq; c.page.full() || skipped > maxSkipped {
			c.page.Next = after
			break
		}
	}
	return nil
}

// artifact reads a contract artifact. It needs no grant: contracts are public, and the reader verifies them (§13.9).
func (s *service) artifact(ctx context.Context, c *call) error {
	data, err := s.Registry.Artifact(ctx, c.Name)
	if data == nil {
		return err
	} else if !isJSON(data) {
		return ep.Refuse(ep.ContractInvalid, "artifact %s is not valid JSON", c.Name)
	}
	c.page.add(ep.Stored{Subject: s.Space.Artifact(c.Name), Data: data})
	return nil
}

func (s *service) mapping(ctx context.Context, c *call) error {
	if c.Name != c.who.ID {
		if served, err := s.instances.served(ctx, c.who); err != nil {
			return err
		} else if len(served) == 0 {
			return denied(c)
		}
	}
	m, err := duty.Mapping(ctx, s.Registry.Records, c.Name)
	if err != nil || m.Revision == 0 {
		return err
	}
	return c.page.addValue(ep.MappingKey(c.Name), m.Revision, m)
}

// peer tells any principal whether another is active or retired, because a message to a retired one is lost.
func (s *service) peer(ctx context.Context, c *call) error {
	m, err := duty.Mapping(ctx, s.Registry.Records, c.Name)
	if err != nil || m.Revision == 0 {
		return err
	}
	return c.page.addValue(c.Name, 1, m.State)
}

// relation answers an instance about a call to its own endpoint.
func (s *service) relation(ctx context.Context, c *call) error {
	var r ep.Relation
	if ep.UnmarshalClosed([]byte(c.Name), &r) != nil || !r.Mode.NeedsRelation() || !r.Caller.Valid() || !r.Target.Valid() {
		return ep.Refuse(ep.BadRequest, "%.200q is not a relation", c.Name)
	}
	if served, err := s.instances.served(ctx, c.who); err != nil {
		return err
	} else if !slices.Contains(served, r.Endpoint) {
		return denied(c)
	}
	answer, err := ep.Related{Holds: true}, s.CheckRelation(ctx, r)
	if refusal, ok := errors.AsType[*ep.Error](err); ok && refusal.Code == ep.PermissionDenied {
		answer = ep.Related{Why: refusal.Message}
	} else if err != nil {
		return err
	}
	return c.page.addValue(string(r.Mode), 1, answer)
}
