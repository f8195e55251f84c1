package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

// DefaultTimeout is the default of Options.Timeout.
const DefaultTimeout = 2 * time.Second

// Limits on all answers of one gathering. They are far above what a real broker sends, yet need little memory.
const (
	maxAnswers = 1 << 14
	maxBytes   = 64 << 20
	queued     = 256 // answers that wait to be read
)

const subjectVarz = "$SYS.REQ.SERVER.PING.VARZ"

// Options configures [Gather].
type Options struct {
	Timeout  time.Duration  // time limit for the whole gathering; 0 means DefaultTimeout
	Servers  int            // servers expected in the connected cluster; 0 if unknown. Extra answers are still recorded
	Clusters map[string]int // the expected size of each further cluster, by name
	Accounts []Account      // accounts to examine
	// Inspect connects as an account's inspector, the user that reads stream and consumer info. If nil, only the servers are asked.
	Inspect  func(ctx context.Context, account Account) (*nats.Conn, error)
	Streams  map[string][]string // streams for the inspector to read, by account public key
	Identify bool                // dial each server's address to verify which server is there
	TLS      *tls.Config         // used to dial servers that require TLS; nil uses the system's certificate authorities
	// Dial opens the connections for Identify, for example through a proxy. If nil, they are direct.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Addresses overrides, by server name, advertised addresses that cannot be reached from this machine.
	Addresses map[string]string
	Active    *Active        // nil disables the active probes
	Health    *HealthOptions // nil disables the checks from D060 on
	// Progress, if not nil, is told how many of the known servers have answered everything, and which answer is still awaited.
	Progress func(done, known int, what string)
	Now      func() time.Time // nil means time.Now
}

// Gather sends the monitoring requests to every server. nc must be a system-account connection that may publish them and subscribe below
// its inbox prefix. Gather returns once every known server has answered every request, or at the timeout. Silent servers and refused
// requests are not errors: [Judge] reports them.
//
// With Options.Health, nc may have any login or none. If no server answers it as a system user, Gather takes the timeout once more to read
// what that login can see.
//
// Gather fails only if it learned nothing, because nc is not connected or ctx ended.
func Gather(ctx context.Context, nc *nats.Conn, o Options) (*Snapshot, error) {
	defer retry.Mention(ctx, "the servers to answer")()
	if !nc.IsConnected() {
		return nil, fmt.Errorf("gather: the connection must be CONNECTED, but is %s", strings.ToUpper(nc.Status().String()))
	}
	if o.Timeout <= 0 {
		o.Timeout = DefaultTimeout
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	bounded, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	me := whoami.Claimed(nc)
	var unknown error
	if o.Health != nil && (me.May == nil || !me.Allows(subjectVarz)) {
		brief, cancel := context.WithTimeout(bounded, o.Timeout/4)
		me, unknown = me.Ask(brief, nc)
		cancel()
	}
	asker := me
	if errors.Is(unknown, whoami.ErrRefused) && knownOrdinary(nc) { // each further request would be refused and logged too
		asker.May = &jwt.Permissions{Pub: jwt.Permission{Deny: jwt.StringList{">"}}}
	}
	g := newGathering(nc, asker, o)
	err := g.run(bounded, o.Timeout/4)
	if errors.Is(err, errIdle) {
		again := newGathering(nc, asker, o)
		err = again.run(bounded, o.Timeout)
		more := cmp.Compare(len(again.snap.Varz.Answers), len(g.snap.Varz.Answers))
		if more > 0 || more == 0 && (err == nil || again.count >= g.count) { // the timeout may have cut the second attempt short
			g = again
		}
	}
	if ctx.Err() != nil {
		return nil, fmt.Errorf("gather: %w", context.Cause(ctx))
	}
	// The second attempt waits for the whole timeout before it returns errIdle, so that is a timeout too, even if bounded has not ended yet.
	timedOut := bounded.Err() != nil || errors.Is(err, errIdle)
	if err != nil && !timedOut {
		return nil, fmt.Errorf("gather: %w", err)
	}
	if h := g.snap.Health; h != nil && len(g.snap.Varz.Answers) == 0 && nc.IsConnected() && !nc.IsSystemAccount() {
		own, cancel := context.WithTimeout(ctx, o.Timeout)
		defer cancel()
		h.Login = asUser(own, nc, me, unknown, o.Health.Streams)
	}
	g.tryTokens(ctx)
	g.runProbes(ctx)
	g.finish()
	return g.snap, nil
}
