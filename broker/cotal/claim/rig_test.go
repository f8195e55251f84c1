//go:build integration

package claim_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/cotal/claim"
	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/matrix"
	"github.com/cotalctl/cotalctl/wire"
)

var _ cotal.Claim = (*claim.Claim)(nil)

const (
	uid        = "0123456789abcdefghijklmnop"
	authStream = "KV_cotal_auth_main"
	authPrefix = "$KV.cotal_auth_main."
	scanName   = "cotal-ledger-scan"
)

var cotalContract = sync.OnceValue(func() *contract.Contract { return must.Get(matrix.Embedded("cotal-v0.5")) })

// rig is a provisioned space with its evictor on the first server.
type rig struct {
	*testing.T
	space   *spacetest.Space
	evictor *evictor.Service
	oracle  claim.Oracle
	auth    *ledger.Store         // writes as the plane writes intents
	admin   *nats.Conn            // has all permissions in the buckets' account, to damage them
	js      nats.JetStreamContext // uses admin
}

func single(t *testing.T) *rig {
	t.Parallel()
	return newRig(t, spacetest.New(t, cotalContract(), "split", 1), spacetest.Patience)
}

func newRig(t *testing.T, s *spacetest.Space, silence time.Duration) *rig {
	r := &rig{T: t, space: s}
	authority, home, caller := s.Account(t, s.Home(t, "auth")), s.Home(t, "evictor"), map[string]any{"uid": uid}
	scan := must.Get(evict.New(evict.Config{Observer: r.connect(s.Options(t, contract.SystemAccount, "membership-observer", nil)...),
		Accounts: []string{authority.PublicKey()}, Timeout: silence}))
	r.evictor = must.Get(evictor.Serve(r.connect(s.Options(t, home, "evictor", map[string]any{"instance": uid, "epoch": "1"})...),
		evictor.Config{Space: s.Name, Instance: uid, Epoch: 1, Evictor: scan}))
	r.oracle = evictor.NewClient(r.connect(s.Options(t, home, "auth", caller)...), s.Name, wire.Principal{Owner: "local", Actor: "auth"}, uid)
	r.auth = must.Get(ledger.Open(t.Context(), r.connect(s.Options(t, s.Home(t, "auth"), "auth", caller)...), "cotal_auth_"+s.Name,
		ledger.Table{ledger.Intents(rows.Intents)}, ledger.Patience(spacetest.Patience)))
	r.admin = r.connect(authority.User(t, jwt.Permissions{}).Option())
	r.js = must.Get(natstest.LegacyJetStream(r.admin))
	return r
}

func (r *rig) connect(options ...nats.Option) *nats.Conn {
	nc := must.Get(nats.Connect(r.space.URL(0), append(options, connect.Quiet(), nats.Timeout(spacetest.Patience))...))
	r.Cleanup(nc.Close)
	return nc
}

// want checks that err wraps kind, and that its text and hint contain the words. It returns text and hint.
func (r *rig) want(err, kind error, words ...string) (text string) {
	r.Helper()
	if !errors.Is(err, kind) {
		r.Fatalf("got %v, want %v", err, kind)
	}
	if err != nil {
		text = err.Error()
	}
	if hinted, ok := err.(interface{ Hint() string }); ok {
		text += "\n" + hinted.Hint()
	}
	for _, word := range words {
		if !strings.Contains(text, word) {
			r.Errorf("got %q, want %q in it", text, word)
		}
	}
	return text
}

func (r *rig) put(key, value string) { must.Get(r.js.Publish(authPrefix+key, []byte(value))) }

func (r *rig) mark(key, operation string) {
	must.Get(r.js.PublishMsg(&nats.Msg{Subject: authPrefix + key, Header: nats.Header{"KV-Operation": {operation}}}))
}

func (r *rig) stored() rows.Plane {
	return must.Get(rows.Parse[rows.Plane](must.Get(r.auth.Get(r.Context(), "plane"))))
}

func (r *rig) intend(p *plane, id string) error {
	_, err := r.auth.Put(r.Context(), ledger.Row{Key: "stage." + id + ".intent", Value: []byte(`{"state":"running"}`)}, ledger.Fence(p.Row()))
	return err
}

// plane is a candidate for the claim, whose traffic the test can watch and pause.
type plane struct {
	*claim.Claim
	rig    *rig
	config claim.Config
	conns  map[string]*nats.Conn
	paused sync.RWMutex
	sends  atomic.Pointer[func([]byte)]
}

func (r *rig) candidate(server int) *plane {
	p := &plane{rig: r, conns: map[string]*nats.Conn{}}
	p.config = claim.Config{Space: "main", Oracle: r.oracle}
	p.config.Dial = func(_ context.Context, profile string, o ...nats.Option) (*nats.Conn, error) {
		nc, err := natstest.Dial(r.space.URL(server), slices.Concat(r.space.Options(r, r.space.Home(r, profile), profile, nil),
			[]nats.Option{nats.SetCustomDialer(p), connect.Quiet()}, o)...)
		p.conns[profile] = nc
		r.Cleanup(nc.Close)
		return nc, err
	}
	return p
}

func (p *plane) take() (err error) {
	p.Claim, err = claim.Take(p.rig.Context(), p.config)
	for profile, nc := range p.conns {
		if err != nil && nc != nil && !nc.IsClosed() {
			p.rig.Errorf("a loser keeps its %s", profile)
		}
	}
	return err
}

func (r *rig) holder() *plane {
	r.Helper()
	p := r.candidate(0)
	r.want(p.take(), nil)
	return p
}

// successor takes the claim once the servers have noticed that its holder, if any, is gone.
func (r *rig) successor(server int) *plane {
	r.Helper()
	natstest.Await(r, r.remainingHolder)
	p := r.candidate(server)
	r.want(p.take(), nil)
	return p
}

// remainingHolder returns "" if the claim is free, or if no server has a connection of its holder.
func (r *rig) remainingHolder() string {
	row, err := r.auth.Get(r.Context(), "plane")
	if errors.Is(err, ledger.ErrAbsent) {
		return ""
	}
	r.want(err, nil)
	last := must.Get(rows.Parse[rows.Plane](row))
	if last.State != rows.Held {
		return ""
	}
	first, second, err := r.oracle.PlaneLiveness(r.Context(), evictor.Connection(last.Ledger), evictor.Connection(last.Records))
	if first != evictor.Gone || second != evictor.Gone {
		return fmt.Sprintf("the holder's connections are %s and %s: %v", first, second, err)
	}
	return ""
}

func (p *plane) awaitFence(words ...string) string {
	p.rig.Helper()
	select {
	case <-p.Done():
	case <-time.After(2 * spacetest.Patience):
		p.rig.Fatal("the plane goes on")
	}
	return p.rig.want(p.Err(), claim.ErrFenced, words...)
}

// before runs f just before the n-th next write that contains text.
func (p *plane) before(n int32, text string, f func()) {
	var seen atomic.Int32
	p.sends.Store(new(func(data []byte) {
		if bytes.Contains(data, []byte(text)) && seen.Add(1) == n {
			f()
		}
	}))
}

func (p *plane) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	if err != nil {
		return nil, err
	}
	return tap{conn, p}, nil
}

type tap struct {
	net.Conn
	plane *plane
}

func (t tap) Read(data []byte) (int, error) {
	n, err := t.Conn.Read(data)
	t.plane.paused.RLock()
	defer t.plane.paused.RUnlock()
	return n, err
}

func (t tap) Write(data []byte) (int, error) {
	if f := t.plane.sends.Load(); f != nil {
		(*f)(data)
	}
	return t.Conn.Write(data)
}

// verdicts is an oracle with a fixed answer.
type verdicts [2]evictor.Verdict

func (v verdicts) PlaneLiveness(context.Context, evictor.Connection, evictor.Connection) (evictor.Verdict, evictor.Verdict, error) {
	return v[0], v[1], nil
}
