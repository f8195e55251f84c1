package evict

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/retry"
)

const (
	parallelKicks = 32
	promptAnswer  = 300 * time.Millisecond
	closeTime     = 50 * time.Millisecond // time for a server to stop listing a connection that it is closing
)

type connID struct {
	server string
	cid    uint64
}

// eviction is the state of one call of Evict.
type eviction struct {
	*Evictor
	target  target
	dropped int
	kicked  map[connID]bool
	keys    map[string]bool // user keys of the kicked static credentials
}

// first drops the target's current connections. If a server is silent, those on the others do not wait for it.
func (v *eviction) first(ctx context.Context) error {
	early := make(chan struct{})
	timer := time.AfterFunc(promptAnswer, func() {
		defer close(early)
		hasty := Evictor{config: v.config}
		hasty.config.Timeout = promptAnswer
		servers, _ := hasty.roster(ctx)
		_ = v.dropOn(ctx, servers) // only the whole roster's result counts
	})
	servers, failure := v.roster(ctx)
	if !timer.Stop() {
		<-early
	}
	return cmp.Or(failure, v.dropOn(ctx, servers))
}

// dropOn scans and drops once. It starts with a query by user name, which servers answer much faster: a login is named
// after its principal. The tags still decide which connections are dropped.
func (v *eviction) dropOn(ctx context.Context, servers []server) (failure error) {
	for _, user := range []string{v.target.principal, ""} {
		if user != "" && v.target.match != nil {
			continue
		}
		found, err := v.target.filter(v.connections(ctx, servers, v.config.Accounts, query{User: user, Auth: true}))
		failure = cmp.Or(failure, err, v.drop(ctx, found))
	}
	return failure
}

// last scans and drops until a scan finds nothing.
func (v *eviction) last(ctx context.Context) error {
	for round := range maxRounds {
		found, err := v.target.filter(v.Sweep(ctx, nil))
		closing := slices.ContainsFunc(found, func(c Conn) bool { return v.kicked[c.id()] })
		returned := v.returned(found)
		if err = cmp.Or(err, v.drop(ctx, found), returned); err != nil || len(found) == 0 {
			return err
		}
		if closing {
			_ = retry.Sleep(ctx, closeTime<<round) // the next scan reports a cancelled context
		}
	}
	return fmt.Errorf("%w: %s was still connected in %d scans; revoke its credentials first", ErrReturns, v.target.principal, maxRounds)
}

// returned fails if a static credential has reconnected after a kick. A scan between two of its reconnects would find nothing, and wrongly
// report success.
func (v *eviction) returned(found []Conn) error {
	for _, c := range found {
		if c.UserKey != "" && v.keys[c.UserKey] && !v.kicked[c.id()] {
			return fmt.Errorf("%w: %s uses the static credential %s; revoke that key first", ErrReturns, v.target.principal, c.UserKey)
		}
	}
	return nil
}

func (v *eviction) drop(ctx context.Context, conns []Conn) error {
	var dropped atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelKicks)
	for _, c := range conns {
		again := v.kicked[c.id()]
		v.kicked[c.id()], v.keys[c.UserKey] = true, true
		group.Go(func() error {
			closed, err := v.kick(ctx, c)
			if err != nil {
				return fmt.Errorf("%w: KICK of connection %d on server %s: %w", ErrIncomplete, c.CID, c.ServerName, err)
			}
			if closed && !again {
				dropped.Add(1)
			}
			return nil
		})
	}
	err := group.Wait()
	v.dropped += int(dropped.Load())
	return err
}

// kick closes a connection, and reports whether the server still had it.
func (e *Evictor) kick(ctx context.Context, c Conn) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, e.config.Timeout)
	defer cancel()
	msg, err := e.config.Kicker.RequestWithContext(ctx, "$SYS.REQ.SERVER."+c.ServerID+".KICK", fmt.Appendf(nil, `{"cid":%d}`, c.CID))
	if err != nil {
		return false, err
	}
	var r reply
	if err := json.Unmarshal(msg.Data, &r); err != nil {
		return false, err
	}
	if r.Error != nil && !strings.HasPrefix(r.Error.Description, "no such client") {
		return false, fmt.Errorf("the server answered %q", r.Error.Description)
	}
	return r.Error == nil, nil
}
