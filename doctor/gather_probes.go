package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

// Active configures the active probes of [Gather]. They leave no lasting change.
type Active struct {
	// Connect connects to address with the space's largest credential, and disconnects. It returns the ID of the server that accepted it,
	// because a client library may fall back to another server. If nil, the probe is skipped.
	Connect func(ctx context.Context, address string) (server string, err error)
	Line    int // size of that credential's CONNECT line in bytes
	// Schedule schedules a message in a scratch stream, waits for it and removes the stream. It returns how late the message arrived. If
	// nil, the probe is skipped.
	Schedule func(ctx context.Context) (late time.Duration, err error)
	Timeout  time.Duration // time limit for all probes together; 0 means DefaultActiveTimeout
}

// DefaultActiveTimeout is the default of Active.Timeout. It is long because schedules fire in whole seconds.
const DefaultActiveTimeout = 10 * time.Second

// Proof holds the results of the active probes.
type Proof struct {
	Line     int            `json:"connect_bytes"` // size of the CONNECT line; 0 if not probed
	Connects []ConnectProof `json:"connects"`      // sorted by server id
	Schedule *ScheduleProof `json:"schedule"`      // nil if not probed
}

// ConnectProof is the result of one attempt to connect with the space's largest credential (see Active.Connect).
type ConnectProof struct {
	Of      string `json:"of"` // server id
	Address string `json:"address"`
	Tried
}

// ScheduleProof is the result of the schedule probe.
type ScheduleProof struct {
	Late time.Duration `json:"late_ns"`
	Tried
}

// Tried is the outcome of a probe.
type Tried struct {
	Error string `json:"error"` // empty on success
	Blind bool   `json:"blind"` // inconclusive: the server was unreachable or too slow
}

// tried classifies the error of a probe. A timeout is inconclusive, and so is a credential that may not connect or run the probe.
func tried(err error) Tried {
	t := Tried{Error: Explain(err)}
	for _, unseen := range []error{nats.ErrTimeout, nats.ErrNoServers, nats.ErrPermissionViolation, nats.ErrAuthorization, nats.ErrAuthExpired,
		nats.ErrAuthRevoked, context.DeadlineExceeded, context.Canceled, syscall.ECONNREFUSED} {
		t.Blind = t.Blind || errors.Is(err, unseen)
	}
	t.Blind = t.Blind || err != nil && natserr.TimedOut(err)
	return t
}

// runProbes runs the active probes. It runs last, so that a credential is sent only to servers that are linked to the connected server, at
// addresses verified to be theirs.
func (g *gathering) runProbes(ctx context.Context) {
	if g.o.Active == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(g.o.Active.Timeout, DefaultActiveTimeout))
	defer cancel()
	proof := &Proof{Line: g.o.Active.Line, Connects: []ConnectProof{}}
	var wait sync.WaitGroup
	var mu sync.Mutex
	for _, m := range newView(g.snap).members {
		address := g.verifiedAddress(m)
		if g.o.Active.Connect == nil || address == "" {
			continue
		}
		wait.Go(func() {
			server, err := g.o.Active.Connect(ctx, address)
			if err == nil && server != m.ID {
				err = fmt.Errorf("the connection reached server %s instead of %s", server, m.ID)
			}
			c := ConnectProof{Of: m.ID, Address: address, Tried: tried(err)}
			mu.Lock()
			defer mu.Unlock()
			proof.Connects = append(proof.Connects, c)
		})
	}
	if g.o.Active.Schedule != nil {
		wait.Go(func() {
			late, err := g.o.Active.Schedule(ctx)
			proof.Schedule = &ScheduleProof{Late: late, Tried: tried(err)}
		})
	}
	wait.Wait()
	slices.SortFunc(proof.Connects, func(a, b ConnectProof) int { return cmp.Compare(a.Of, b.Of) })
	g.snap.Proof = proof
}

// verifiedAddress returns an address that is verified to be m's, or "". The operator must have stated it, or the connected server must advertise it.
// Otherwise an attacker could answer for a silent server with an address of their own, replay that server's INFO, and relay the credential.
func (g *gathering) verifiedAddress(m *member) string {
	if why, _ := m.unreadable(); why != "" {
		return ""
	}
	known := namedAddresses(append(g.nc.Servers(), g.nc.Opts.Servers...))
	for _, id := range g.snap.Identities {
		vouched := m.ID == g.snap.Connected.ID || id.Stated || slices.Contains(known, id.Address)
		if id.Of == m.ID && id.Found.ID == m.ID && id.Error == "" && vouched {
			return id.Address
		}
	}
	return ""
}
