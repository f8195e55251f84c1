// Package cotal is the authority plane of a Cotal space (SPEC 13.1): it activates, takes over and retires lifecycles, and records every
// credential in a ledger before it is handed out. Start in operation.go: its table of kinds names the steps of each operation.
//
// A [Plane] holds no key and signs nothing. Its caller signs credentials, and hands one out only after the plane has recorded it. [CodeOf]
// returns the specification's code for every error.
package cotal

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Params are parameters of a profile of the contract: strings, booleans, and lists and maps of them.
type Params = map[string]any

// Config describes a [Plane]. Its functions and interfaces must be safe for concurrent use.
type Config struct {
	Space string
	// Connect opens a connection with a new credential of a profile, in the account of the auth and records buckets. It adds
	// the parameter space. The connections of the profiles auth and mapping-reader stay open until [Plane.Close], so they
	// must reconnect and renew their credentials. Every other connection is used for a single write.
	Connect     func(ctx context.Context, profile string, params Params) (*nats.Conn, error)
	Claim       Claim
	Evictor     Evictor
	Provisioner Provisioner
	// RevokeKeys revokes users in their accounts, and returns nil only when every server enforces the revocation. It must be idempotent. If
	// it is nil, the plane records no static credential, and an operation that has to revoke one fails.
	RevokeKeys func(ctx context.Context, keys []UserKey) error
	// Drain ends all work that is bound to a retiring lifecycle. It returns nil only when the connections that it used for this can no
	// longer write (SPEC 13.1). It must be idempotent. If it is nil, a retirement waits until the work ends by itself.
	Drain func(ctx context.Context, opID, lifecycleUID string) error
	// Dependants lists, for a principal, the further principals that connect with its credentials. They are evicted with it.
	Dependants map[string][]string

	Now      func() time.Time // time.Now if nil
	Rand     io.Reader        // the source of UIDs; crypto/rand if nil
	MaxSkew  time.Duration    // how far Now may be from the broker's clock for a mint; 30 s if 0
	Patience time.Duration    // how long one read or write waits for a leader; 15 s if 0

	MaxSturdy time.Duration // the longest validity of a sturdy handle; 30 days if 0
}

// Claim is the right to be the one plane of a space, with the sealed scanners that come with it (SPEC 13.13).
type Claim interface {
	Space() string
	// Row is the claim entry as this process wrote it. An intent is written only while this entry is still at that revision.
	Row() ledger.Row
	// Err is nil until the claim is lost or released. It must not block.
	Err() error
	// Fence ends the claim. The plane calls it when the broker refuses a fenced write.
	Fence(cause error)
	// ScanLedger returns all entries of the auth bucket whose keys match a pattern, or an error; never a partial result. A deletion marker
	// causes [ledger.ErrMarker].
	ScanLedger(ctx context.Context, pattern string) ([]ledger.Row, error)
	// ScanRecords does the same for keys below "oblig." in the records bucket.
	ScanRecords(ctx context.Context, pattern string) ([]ledger.Row, error)
}

// Evictor finds and drops connections. Both methods fail unless every server has answered. [evictor.Client] implements it.
type Evictor interface {
	// Evict drops the connections of a principal and verifies that they are gone. With tags in only, such as "uid:abc", it
	// skips a connection that has a tag with the same name (uid) but with none of the listed values.
	Evict(ctx context.Context, principal string, only ...string) (int, error)
	PrincipalLiveness(ctx context.Context, principal string, only ...string) (evictor.Verdict, error)
}

// Provisioner manages the durables and the ACL entry of a lifecycle. params are those of the profile agent. All methods must be idempotent.
type Provisioner interface {
	Check(params Params) error // rejects parameters that give no valid credential or durable
	Provision(ctx context.Context, params Params) error
	Frontiers(ctx context.Context, params Params) (map[string]uint64, error) // returns the last sequence of each stream that the lifecycle reads
	Remove(ctx context.Context, params Params) error
}

// UserKey identifies a static credential. To take effect, a revocation's time must not be before IssuedAt.
type UserKey struct {
	Account, User     string // public keys
	IssuedAt, Expires time.Time
}

// Plane is the authority plane of one space. It is safe for concurrent use.
type Plane struct {
	config        Config
	conns         []*nats.Conn
	auth, records *ledger.Store
	ops           *ledger.Operations
	clock         brokerClock

	bars atomic.Pointer[[]Bar]

	settledIntents, settledSessions atomic.Uint64 // see [Plane.scanOpen]
}

// keepIntents is how long the id of a finished operation is recognized.
const keepIntents = 7 * 24 * time.Hour

// Open connects and checks the configuration of both buckets. Call [Plane.Resume] next.
func Open(ctx context.Context, c Config) (*Plane, error) {
	if err := wire.ValidateSpace(c.Space); err != nil {
		return nil, refuse(BadRequest, "%w", err)
	}
	if c.Connect == nil || c.Claim == nil || c.Evictor == nil || c.Provisioner == nil {
		return nil, refuse(BadRequest, "a plane needs Connect, Claim, Evictor and Provisioner")
	}
	if c.Claim.Space() != c.Space {
		return nil, refuse(BadRequest, "the claim is for space %s, not %s", c.Claim.Space(), c.Space)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Rand == nil {
		c.Rand = rand.Reader
	}
	c.MaxSkew, c.Patience = cmp.Or(c.MaxSkew, 30*time.Second), cmp.Or(c.Patience, 15*time.Second)
	p := &Plane{config: c}
	if err := p.bind(ctx); err != nil {
		p.Close()
		return nil, explain(err)
	}
	p.ops = &ledger.Operations{Store: p.auth, Pattern: rows.Intents, Kinds: p.kinds(), Fence: new(c.Claim.Row()), Keep: keepIntents}
	return p, nil
}

func (p *Plane) bind(ctx context.Context) error {
	uid, err := drawUID(rand.Reader)
	if err != nil {
		return err
	}
	auth, err := p.connect(ctx, "auth", Params{"uid": uid})
	if err != nil {
		return err
	}
	p.conns = append(p.conns, auth)
	reader, err := p.connect(ctx, "mapping-reader", Params{})
	if err != nil {
		return err
	}
	p.conns = append(p.conns, reader)
	space, patience := ep.Space(p.config.Space), ledger.Patience(p.config.Patience)
	if p.auth, err = ledger.Open(ctx, auth, space.Bucket("auth"), rows.Auth(), ledger.NoDirect(), patience); err != nil {
		return err
	}
	if p.records, err = ledger.Open(ctx, reader, space.Bucket("records"), rows.Records(), patience); err != nil {
		return err
	}
	p.clock.nc, p.clock.bucket = auth, space.Bucket("auth")
	return p.clock.read(ctx, p.config.Patience)
}

func (p *Plane) connect(ctx context.Context, profile string, params Params) (*nats.Conn, error) {
	nc, err := p.config.Connect(ctx, profile, params)
	if err != nil {
		return nil, refuse(Unavailable, "connect as %s: %w", profile, err)
	}
	return nc, nil
}

// Close closes the plane's own connections. It does not release the claim.
func (p *Plane) Close() {
	for _, nc := range p.conns {
		nc.Close()
	}
}

// checkClaim fails once this process has lost or released the claim on its space.
func (p *Plane) checkClaim() error {
	if err := p.config.Claim.Err(); err != nil {
		return fmt.Errorf("%w: %w", ledger.ErrFenced, err)
	}
	return nil
}
