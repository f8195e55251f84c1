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

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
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

const refusedOnWindows = syscall.Errno(10061) // WSAECONNREFUSED

// tried classifies the error of a probe. A timeout is inconclusive, and so is a credential that may not connect or run the probe.
func tried(err error) Tried {
	t := Tried{Error: Explain(err)}
	for _, unseen := range []error{nats.ErrTimeout, nats.ErrNoServers, nats.ErrPermissionViolation, nats.ErrAuthorization, nats.ErrAuthExpired,
		nats.ErrAuthRevoked, context.DeadlineExceeded, context.Canceled, syscall.ECONNREFUSED, refusedOnWindows} {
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
	if g.o.Active.Connect != nil {
		wait.Go(func() { proof.Connects = append(proof.Connects, g.connectToEach(ctx)...) })
	}
	if g.o.Active.Schedule != nil {
		wait.Go(func() {
			late, err := g.o.Active.Schedule(ctx)
			proof.Schedule = &ScheduleProof{Late: late, Tried: tried(err)}
		})
	}
	wait.Wait()
	g.snap.Proof = proof
}

// connectToEach tries the largest credential at each server's verified address. An address may be that of a load balancer, so a success
// counts for the server that was reached, and the connection's own address is tried again while that can find another server.
func (g *gathering) connectToEach(ctx context.Context) []ConnectProof {
	members := newView(g.snap).members
	proofs := map[string]ConnectProof{}
	var mu sync.Mutex
	try := func(meant, address string) error {
		server, err := g.o.Active.Connect(ctx, address)
		if err == nil && !slices.ContainsFunc(members, func(m *member) bool { return m.ID == server }) {
			err = fmt.Errorf("the connection reached server %s instead of %s", server, meant)
		}
		if err != nil {
			server = meant
		}
		mu.Lock()
		defer mu.Unlock()
		if proofs[server].Error == "" { // a failure stays
			proofs[server] = ConnectProof{Of: server, Address: address, Tried: tried(err)}
		}
		return err
	}
	var wait sync.WaitGroup
	for _, m := range members {
		if address := g.verifiedAddress(m); address != "" {
			wait.Go(func() { _ = try(m.ID, address) })
		}
	}
	wait.Wait()
	works := slices.ContainsFunc(sorted.Values(proofs), func(p ConnectProof) bool { return p.Error == "" })
	for idle := 0; works && len(proofs) < len(members) && idle < greeting.BalancerTries && ctx.Err() == nil; idle++ {
		known := len(proofs)
		if try(g.snap.Connected.ID, g.nc.ConnectedAddr()) != nil {
			break
		}
		if len(proofs) > known {
			idle = -1
		}
	}
	return sorted.Values(proofs)
}

// verifiedAddress returns an address that is verified to be m's, or "". The operator must have stated it, or the connected server must advertise it.
// Otherwise an attacker could answer for a silent server with an address of their own, replay that server's INFO, and relay the credential.
func (g *gathering) verifiedAddress(m *member) string {
	if why, _ := m.unreadable(); why != "" {
		return ""
	}
	known := urlsByAddress(append(g.nc.Servers(), g.nc.Opts.Servers...))
	for _, id := range g.snap.addressesOf(m.ID) {
		vouched := m.ID == g.snap.Connected.ID || id.Stated || known[id.Address] != ""
		if id.Found.ID == m.ID && id.Error == "" && vouched {
			return id.Address
		}
	}
	return ""
}
