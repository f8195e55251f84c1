package duty

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// pollInterval is how often the registry is asked for new registrations. It is polled because no profile may watch the records.
const pollInterval = 200 * time.Millisecond

// If [Env.Registered] is set, each notification is followed by eagerPolls polls. After those, the registry is polled only every
// quietInterval, in case a notification was missed.
const eagerPolls, quietInterval = 5, time.Minute

// StartFunc starts the work for one endpoint in a group of its own.
type StartFunc func(ctx context.Context, g *Group, e *Endpoint) error

// endpoints runs a group for each registered endpoint, and a new one when the endpoint's contract changes.
type endpoints struct {
	parent  *Group
	start   StartFunc
	seen    uint64 // the latest revision seen of any endpoint's governance record
	running map[string]*endpointGroup

	registered <-chan struct{}
	ended      chan struct{} // signals that a group has ended
	eager      int           // remaining fast polls
}

type endpointGroup struct {
	*Group
	digests []string
}

// EachEndpoint calls start for every registered endpoint, now and later. It fails if one that is registered now cannot be
// started. A later failure is logged, and start is called again.
func (g *Group) EachEndpoint(ctx context.Context, service string, start StartFunc) error {
	all := &endpoints{parent: g, start: start, running: map[string]*endpointGroup{}, ended: make(chan struct{}, 1)}
	if g.Registered != nil {
		all.registered = g.Registered()
	}
	err := all.update(ctx)
	g.running.Go(func() {
		for logged := ""; err == nil && all.pause() == nil; {
			if err := all.update(g.ctx); err != nil && g.ctx.Err() == nil {
				if g.Count(service, "failed"); err.Error() != logged {
					logged = err.Error()
					g.Log.Error("failed", "service", service, "error", logged)
				}
				all.eager = eagerPolls
				_ = retry.Sleep(g.ctx, time.Second)
			}
		}
		<-g.ctx.Done()
		for _, group := range all.running {
			if group != nil {
				group.Stop()
			}
		}
	})
	return err
}

// pause waits until the next poll of the registry is due.
func (all *endpoints) pause() error {
	g := all.parent
	if all.eager = max(all.eager-1, 0); g.Registered == nil || all.eager > 0 {
		return retry.Sleep(g.ctx, pollInterval)
	}
	select {
	case <-all.registered:
		all.registered, all.eager = g.Registered(), eagerPolls
	case <-all.ended:
		return retry.Sleep(g.ctx, pollInterval)
	case <-time.After(retry.Aligned(quietInterval)):
	case <-g.ctx.Done():
	}
	return g.ctx.Err()
}

// update starts or restarts the endpoints that are new, changed or failed. One endpoint's failure does not stop the others.
func (all *endpoints) update(ctx context.Context) (failures error) {
	var names []string
	for name, group := range all.running {
		if group == nil || group.ctx.Err() != nil {
			names = append(names, name)
		}
	}
	for head, err := range all.parent.Registry.Records.List(ctx, "govern.*", all.seen) {
		if head.Seq == 0 {
			failures = err
			break
		}
		all.seen, names = head.Seq, append(names, ep.Name(strings.TrimPrefix(head.Key, "govern.")))
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if err := all.restart(ctx, name); err != nil {
			failures = errors.Join(failures, fmt.Errorf("endpoint %s: %w", name, err))
		}
	}
	return failures
}

func (all *endpoints) restart(ctx context.Context, name string) error {
	old := all.running[name]
	e, err := all.parent.Registry.Lookup(ctx, name)
	if err == nil && old != nil && old.ctx.Err() == nil && slices.Equal(old.digests, e.ClusterDigests) {
		return nil
	}
	if all.running[name] = nil; old != nil {
		old.Stop()
	}
	if ep.CodeOf(err) == ep.NotFound {
		delete(all.running, name)
		return nil
	} else if err != nil {
		return err
	}
	group := NewGroup(all.parent.ctx, all.parent.Env)
	if err := all.start(ctx, group, e); err != nil {
		group.Stop()
		return err
	}
	all.running[name] = &endpointGroup{group, e.ClusterDigests}
	context.AfterFunc(group.ctx, func() { wake.Up(all.ended) })
	return nil
}
