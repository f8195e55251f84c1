package provision

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// The server acknowledges a change of replicas before it has copied anything. It then copies all streams at once, and retries an unfinished
// one every five seconds (nats-server migrateMetaRetryInterval).
const (
	standstill = time.Minute
	pollEvery  = 250 * time.Millisecond

	// steadyPolls is how many polls in a row must find all replicas current on servers before 2.15. Those do not report when a change is
	// done, and for the first second they call an empty replica current.
	steadyPolls = 12

	// maxLag is how many operations a replica may be behind its leader on a busy stream.
	maxLag = 1000
)

// peers are the servers that hold a stream, as its leader sees them.
type peers struct {
	Leader   string `json:"leader"`
	Replicas []struct {
		Name    string `json:"name"`
		Current bool   `json:"current"`
		Offline bool   `json:"offline"`
		Lag     int64  `json:"lag"`
	} `json:"replicas"` // without the leader
	// Desired is set while the servers move the replicas of the stream or its consumers (2.15 and later).
	Desired *struct {
		Origin *struct {
			Replicas int64 `json:"replicas"`
		} `json:"origin"`
	} `json:"desired"`
}

// changing reports whether a change to want replicas is in progress.
func (p *peers) changing(want int64) bool {
	switch {
	case p == nil:
		return false
	case p.Desired != nil:
		return p.Desired.Origin != nil && p.Desired.Origin.Replicas != want
	}
	for _, r := range p.Replicas {
		if !r.Offline && r.Lag > maxLag {
			return true
		}
	}
	return false
}

// current counts the up-to-date replicas, including the leader, and describes the others.
func (p *peers) current() (n int64, others []string) {
	if p == nil || p.Leader == "" {
		return 0, []string{"no leader"}
	}
	n = 1
	for _, r := range p.Replicas {
		switch {
		case r.Current:
			n++
		case r.Offline:
			others = append(others, r.Name+" is offline")
		case r.Lag > 0:
			others = append(others, fmt.Sprintf("%s is %d operations behind", r.Name, r.Lag))
		default:
			others = append(others, r.Name+" is not current")
		}
	}
	return n, others
}

// growth tracks a stream whose number of replicas changed, until all are current.
type growth struct {
	declared resources.Config
	want     int64         // the number of replicas
	patience time.Duration // how long to wait without progress
	poll     func(context.Context) (*streamInfo, error)

	reportsChanges bool   // the servers report changes in progress, so they will report the end too
	steady         int    // consecutive polls with all replicas current
	left           int64  // the smallest remaining work seen so far
	seen           string // description of the last poll
}

// follow makes an action wait for its stream's replicas, if their number changes or an earlier run left a change unfinished. It reports
// whether waiting is all that remains to do.
func (p *planner) follow(a *Action, actual *streamInfo, changes []resources.Change, declared resources.Config) bool {
	want, name := resources.Number(declared[replicas]), a.Name
	changed := slices.ContainsFunc(changes, func(c resources.Change) bool { return c.Field == replicas })
	resumed := !changed && actual.Cluster.changing(want)
	if a.Action == Refuse || !changed && !resumed {
		return false
	}
	a.growth = &growth{declared: declared, want: want, left: math.MaxInt64, patience: p.space.Standstill}
	a.growth.poll = func(ctx context.Context) (*streamInfo, error) {
		c, err := p.lazy(ctx, name)
		if err != nil {
			return nil, err
		}
		return c.stream(ctx, name)
	}
	if a.growth.patience == 0 {
		a.growth.patience = max(standstill, p.conn.nc.Opts.Timeout)
	}
	if resumed {
		n, _ := actual.Cluster.current()
		a.Action, a.Diff = Update, append(a.Diff, fmt.Sprintf("current replicas: %d → %d", n, want))
	}
	return resumed && len(changes) == 0
}

// next polls once. It reports whether all replicas are current, and whether there was progress.
func (g *growth) next(ctx context.Context) (done, progress bool, err error) {
	info, err := g.poll(ctx)
	var denied *DeniedError
	switch {
	case ctx.Err() != nil:
		return false, false, ctx.Err()
	case errors.As(err, &denied):
		return false, false, err
	case err != nil: // the server may come back before the wait times out
		g.steady, g.seen = 0, err.Error()
		return false, false, nil
	case info == nil:
		return false, false, errors.New("the stream was deleted meanwhile")
	}
	n, others := info.Cluster.current()
	working := info.Cluster != nil && info.Cluster.Desired != nil
	g.reportsChanges = g.reportsChanges || working
	left := info.Cluster.left(g.want)
	progress, g.left = left < g.left, min(left, g.left)
	g.seen = fmt.Sprintf("%d of %d replicas are current", n, g.want)
	if n != g.want || len(others) > 0 {
		g.steady, g.seen = 0, strings.Join(append([]string{g.seen}, others...), ", ")
		return false, progress, nil
	}
	g.steady++
	g.seen += ", but its consumers' replicas are not"
	if working || !g.reportsChanges && g.steady < steadyPolls {
		return false, progress, nil
	}
	if changes := resources.Diff(info.Config, g.declared); len(changes) > 0 {
		return false, false, fmt.Errorf("the settings that the broker stored differ from those sent: %v", changes)
	}
	return true, true, nil
}

// left measures the remaining work as one number. Missing replicas outweigh lagging operations.
func (p *peers) left(want int64) int64 {
	n, _ := p.current()
	left := max(want-n, n-want) << 48
	if p != nil {
		for _, r := range p.Replicas {
			left += min(r.Lag, 1<<40)
		}
	}
	return left
}

// LaggingError reports that a stream's replicas did not catch up before the timeout.
type LaggingError struct {
	Seen   string // state of the first unfinished stream
	Others int    // number of other unfinished streams
}

func (e *LaggingError) Error() string {
	if e.Others == 0 {
		return e.Seen
	}
	return fmt.Sprintf("%s; %d more streams are not done", e.Seen, e.Others)
}

// Hint says what to do next.
func (e *LaggingError) Hint() string {
	return "the servers are still copying: run it again to wait for the rest, or with a longer --timeout"
}

// timedOut reports whether a request timed out. It may still take effect: servers answer nothing else while they place the replicas of a
// thousand consumers.
func timedOut(ctx context.Context, err error) bool {
	return ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded)
}

// awaitReplicas waits until the replicas of every stream are current. It gives up when progress stops.
func awaitReplicas(ctx context.Context, growing []Action, done int, after func(Action)) error {
	if len(growing) == 0 {
		return nil
	}
	patience := growing[0].growth.patience
	still, tick := time.NewTimer(patience), time.NewTicker(pollEvery)
	defer still.Stop()
	defer tick.Stop()
	for {
		moved := false
		for i := 0; i < len(growing); {
			current, progress, err := growing[i].growth.next(ctx)
			if err != nil {
				return &StepError{Action: growing[i], Done: done, Err: err}
			}
			moved = moved || progress
			if !current {
				i++
				continue
			}
			done++
			after(growing[i])
			growing = slices.Delete(growing, i, i+1)
		}
		if len(growing) == 0 {
			return nil
		}
		if moved {
			still.Reset(patience)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return &StepError{Action: growing[0], Done: done, Err: ctx.Err()}
		case <-still.C:
			return &StepError{Action: growing[0], Done: done, Err: &LaggingError{growing[0].growth.seen, len(growing) - 1}}
		}
	}
}
