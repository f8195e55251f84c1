package planetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/cotal/claim"
	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

// Process simulates a plane's process: a test can cut all its sockets at once, and observe its writes on the wire.
type Process struct {
	*cotal.Plane
	Config cotal.Config
	Ctx    context.Context // ends when the process is killed

	cancel context.CancelFunc
	mu     sync.Mutex
	socks  []net.Conn
	before func(write string)
	random *rand.ChaCha8
}

// Start takes the claim and opens a plane, without resuming anything. Any predecessor must have been killed. Every process generates the
// same sequence of UIDs. Unless edit changes it, the allowed clock skew is a year.
func (r *Rig) Start(t testing.TB, edit ...func(*cotal.Config)) *Process {
	t.Helper()
	return natstest.Must(r.TryStart(t, edit...))(t)
}

// TryStart is Start for a plane that may be refused. If edit sets Claim, it takes no claim of its own.
func (r *Rig) TryStart(t testing.TB, edit ...func(*cotal.Config)) (_ *Process, err error) {
	t.Helper()
	p := &Process{random: rand.NewChaCha8([32]byte{})}
	p.Ctx, p.cancel = context.WithCancel(t.Context())
	t.Cleanup(p.Kill)
	tap, timeout := nats.SetCustomDialer(dialer{p}), nats.Timeout(r.patience)
	asker := natstest.Must(r.Dial("space", "auth", cotal.Params{"uid": SomeID}, tap))(t)
	client := evictor.NewClient(asker, Space, wire.Principal{Owner: "local", Actor: "auth"}, SomeID)
	p.Config = cotal.Config{Space: Space, Evictor: client, Now: r.Now, Rand: source{p}, MaxSkew: 366 * 24 * time.Hour, Patience: r.patience,
		Provisioner: provision.Holders{Space: r.space(r.patience, tap), Lifecycle: "principal"},
		RevokeKeys:  func(ctx context.Context, keys []cotal.UserKey) error { return r.revokeKeys(ctx, keys, tap, timeout) },
		Connect: func(_ context.Context, profile string, params cotal.Params) (*nats.Conn, error) {
			return r.Dial(r.Home("auth"), profile, params, tap, timeout)
		}}
	for _, e := range edit {
		e(&p.Config)
	}
	if p.Config.Claim == nil {
		p.Config.Claim, err = r.take(t, client, tap)
	}
	if err == nil {
		p.Plane, err = cotal.Open(p.Ctx, p.Config)
	}
	if err != nil {
		p.Kill()
	}
	return p, err
}

// take takes the claim once the server has noticed that the predecessor is gone.
func (r *Rig) take(t testing.TB, oracle claim.Oracle, tap nats.Option) (*claim.Claim, error) {
	dial := func(_ context.Context, profile string, options ...nats.Option) (*nats.Conn, error) {
		return r.Dial(r.Home("auth"), profile, nil, append(options, tap, nats.NoReconnect())...)
	}
	r.awaitHolderGone(t, oracle)
	return claim.Take(t.Context(), claim.Config{Space: Space, Oracle: oracle, Dial: dial})
}

// awaitHolderGone waits until no server has a connection of the claim's holder, if there is one.
func (r *Rig) awaitHolderGone(t testing.TB, oracle claim.Oracle) {
	stored, err := r.Admin("auth").GetLastMsg("KV_"+bucket("auth"), "$KV."+bucket("auth")+".plane")
	if errors.Is(err, nats.ErrMsgNotFound) {
		return
	}
	natstest.OK(t, err)
	var last rows.Plane
	if json.Unmarshal(stored.Data, &last) != nil || last.State != rows.Held {
		return
	}
	natstest.Await(t, func() string {
		first, second, err := oracle.PlaneLiveness(t.Context(), evictor.Connection(last.Ledger), evictor.Connection(last.Records))
		if first != evictor.Gone || second != evictor.Gone {
			return fmt.Sprintf("the holder's connections are %s and %s: %v", first, second, err)
		}
		return ""
	})
}

// Twin opens a second plane under p's claim. A test can use it while p is held up in [Process.Before].
func (r *Rig) Twin(t testing.TB, p *Process, edit ...func(*cotal.Config)) *Process {
	t.Helper()
	return r.Start(t, append([]func(*cotal.Config){func(c *cotal.Config) { c.Claim = p.Config.Claim }}, edit...)...)
}

// Kill cuts every socket, as kill -9 does.
func (p *Process) Kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cancel()
	for _, s := range p.socks {
		_ = s.Close() // s may be closed already
	}
	p.socks = nil
}

// Before calls f, one call at a time, before each write leaves the process. A write is named by its key, or is "evict",
// "revoke keys", "CREATE.<stream>" or "DELETE.<stream>". The connection is blocked meanwhile. f may call Kill, and may be nil.
func (p *Process) Before(f func(write string)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var turn sync.Mutex
	p.before = func(write string) {
		turn.Lock()
		defer turn.Unlock()
		if f != nil {
			f(write)
		}
	}
}

type source struct{ p *Process }

func (s source) Read(b []byte) (int, error) {
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	return s.p.random.Read(b)
}

type dialer struct{ p *Process }

func (d dialer) Dial(network, address string) (net.Conn, error) {
	d.p.mu.Lock()
	defer d.p.mu.Unlock()
	c, err := new(net.Dialer).DialContext(d.p.Ctx, network, address)
	if err != nil {
		return nil, err
	}
	d.p.socks = append(d.p.socks, c)
	return socket{c, d.p}, nil
}

type socket struct {
	net.Conn
	p *Process
}

var writes = lazy.Regexp(`(?m)^H?PUB (?:\$KV\.\w+\.(\S+)|\$JS\.API\.CONSUMER\.((?:CREATE|DELETE)\.\w+)\S+|` +
	`\S+\.(evict)-principal|\$SYS\.REQ\.\S*CLAIMS\.UPDATE)`)

func (s socket) Write(b []byte) (int, error) {
	s.p.mu.Lock()
	before := s.p.before
	s.p.mu.Unlock()
	if before == nil {
		return s.Conn.Write(b)
	}
	for _, m := range writes().FindAllStringSubmatch(string(b), -1) {
		switch name := m[1] + m[2] + m[3]; {
		case strings.Contains(m[0], ".cotal-ledger-scan"), strings.Contains(m[0], ".cotal-records-scan"): // a scan only reads
		case name == "":
			before("revoke keys")
		default:
			before(name)
		}
	}
	return s.Conn.Write(b)
}
