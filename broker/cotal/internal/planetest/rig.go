// Package planetest runs an authority plane on test servers, with the real claim and evictor and with credentials of the
// contract's own profiles. It can kill the plane before any write.
package planetest

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

// Space is the name of every rig's space.
const Space = "main"

// SomeID is a valid lifecycle UID and instance id.
const SomeID = "aaaaaaaaaaaaaaaaaaaaaaaaaa"

// Rig is a space with the streams and buckets that a plane uses, and a running evictor.
type Rig struct {
	Contract *contract.Contract
	Topology *contract.Topology
	Fleet    *natstest.Fleet // nil for one server
	URL      string          // the server that new connections go to

	t         testing.TB
	accounts  map[string]*natstest.Account
	serverIDs []string
	patience  time.Duration
	admins    map[string]nats.JetStreamContext
	minted    sync.Map
	began     time.Time
	shift     atomic.Int64

	mu      sync.Mutex
	revoked []cotal.UserKey
	clients []*nats.Conn
}

var loadContract = sync.OnceValues(func() (*contract.Contract, error) { return matrix.Embedded("cotal-v0.5") })

func newRig(t testing.TB, topology string, patience time.Duration) *Rig {
	r := &Rig{t: t, Contract: natstest.Must(loadContract())(t), patience: patience, began: time.Now().Truncate(time.Second),
		accounts: map[string]*natstest.Account{}, admins: map[string]nats.JetStreamContext{}}
	r.Topology, _ = r.Contract.Topology(topology)
	return r
}

// New starts one server in this process. The topology is "split" or "single".
func New(t testing.TB, topology string) *Rig {
	t.Helper()
	r := newRig(t, topology, 3*time.Minute)
	server := natstest.Start(t, natstest.FullResolver(t), func(o *server.Options) {
		o.AuthTimeout, o.DisableShortFirstPing = 120, true // either would end a login that takes 2 s on a busy machine
	})
	r.URL, r.serverIDs, r.accounts[contract.SystemAccount] = server.URL(), []string{server.ID()}, server.System
	for _, name := range r.Topology.Accounts {
		a := server.NewAccount(t, name)
		r.accounts[name] = a
		natstest.OK(t, server.AccountResolver().Store(a.PublicKey(), a.JWT(t)))
		natstest.AwaitReady(t, []*natstest.Server{server}, a.User(t, jwt.Permissions{}))
	}
	r.setUp()
	return r
}

// NewFleet starts three stock servers, which can be frozen. The plane's timeout is patience, and the evictor's is a tenth of that.
func NewFleet(t testing.TB, patience time.Duration) *Rig {
	t.Helper()
	r := newRig(t, "split", patience)
	r.Fleet = natstest.StartFleet(t, natstest.Layout{Clusters: []natstest.Cluster{{Name: "test", Size: 3}}, FullResolver: true,
		Accounts: r.Topology.Accounts})
	r.accounts[contract.SystemAccount] = r.Fleet.System
	for _, name := range r.Topology.Accounts {
		r.accounts[name] = r.Fleet.AccountNamed(t, name)
	}
	for _, server := range r.Fleet.All() {
		r.URL = server.URL()
		r.serverIDs = append(r.serverIDs, r.standing("space", "probe", nil).ConnectedServerId())
	}
	r.setUp()
	return r
}

func (r *Rig) setUp() {
	t := r.t
	session := r.space(time.Minute).Open()
	defer session.Close()
	plan := natstest.Must(session.Plan(t.Context(), nil))(t)
	plan.Actions = slices.DeleteFunc(plan.Actions, func(a provision.Action) bool { return !used(a.Name) })
	natstest.OK(t, plan.Apply(t.Context(), nil))
	var keys []string
	for _, name := range slices.Compact([]string{"space", r.Home("auth")}) {
		keys = append(keys, r.accounts[name].PublicKey())
		nc := natstest.Must(nats.Connect(r.URL, r.accounts[name].User(t, jwt.Permissions{}).Option(), nats.Timeout(time.Minute)))(t)
		t.Cleanup(nc.Close)
		r.admins[name] = natstest.Must(nc.JetStream(nats.MaxWait(r.patience)))(t)
	}
	e := natstest.Must(evict.New(evict.Config{Accounts: keys, Wait: time.Millisecond, Timeout: r.patience / 10,
		Observer: r.standing(contract.SystemAccount, "membership-observer", nil),
		Kicker:   r.standing(contract.SystemAccount, "connection-evictor", nil)}))(t)
	nc := r.standing("space", "evictor", cotal.Params{"instance": SomeID, "epoch": "1"})
	natstest.Must(evictor.Serve(nc, evictor.Config{Space: Space, Instance: SomeID, Epoch: 1, Evictor: e}))(t)
}

func (r *Rig) space(timeout time.Duration, options ...nats.Option) *provision.Space {
	sp := &provision.Space{Contract: r.Contract, Topology: r.Topology, Name: Space, Replicas: len(r.serverIDs), Settings: map[string]string{}}
	for _, s := range r.Contract.Settings {
		for name, value := range s.Values[s.Default] {
			sp.Settings[name] = value
		}
	}
	sp.Connect = func(_ context.Context, account, profile string, in compile.Input) (*provision.Conn, error) {
		login, err := r.login(account, profile, in.Values)
		if err != nil {
			return nil, err
		}
		return provision.Dial(context.Background(), r.URL, slices.Concat(login, options, []nats.Option{nats.Timeout(timeout)})...)
	}
	return sp
}

// Home returns the account that contains a resource.
func (r *Rig) Home(resource string) string {
	return r.Topology.Account(resource, r.Contract.Resources[resource].Home)
}

// Admin returns a client with all permissions in the account of a resource, for setting up tests and inspecting results.
func (r *Rig) Admin(resource string) nats.JetStreamContext { return r.admins[r.Home(resource)] }

// Now is the planes' clock. It only moves with [Rig.Advance], so that two runs write the same entries.
func (r *Rig) Now() time.Time { return r.began.Add(time.Duration(r.shift.Load())) }

// Advance moves the planes' clock forward.
func (r *Rig) Advance(d time.Duration) { r.shift.Add(int64(d)) }
