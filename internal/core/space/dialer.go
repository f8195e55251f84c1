package space

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Dialer connects to a space's broker with the tool's own credentials.
type Dialer struct {
	Env       *Env
	Dir       *keydir.Dir
	contract  *contract.Contract
	topology  *contract.Topology
	space     string
	url       string
	opts      []nats.Option
	Timeout   time.Duration
	renews    *renewal          // how the dialer of a [Space] renews the system credentials; nil in any other dialer
	fitIDs    []string          // ids of the servers that passed the doctor; nil if the doctor did not run
	connected map[string]string // names of the servers connected to so far, by id
	clustered bool              // one of the connected servers is in a cluster
}

// NewDialer returns a dialer for the servers that req names. To connect only to the system account, it is enough that s.Dir is set.
func NewDialer(env *Env, s record.Loaded, req Request) *Dialer {
	return &Dialer{Env: env, Dir: s.Dir, contract: s.Contract, topology: s.Topology, space: s.Name, url: req.Server, opts: req.Options,
		Timeout: req.Timeout}
}

// belongsToSpace reports whether [Space.Attach] has made the dialer. A mint and a service, for example, dial without a Space.
func (d *Dialer) belongsToSpace() bool { return d.renews != nil }

// at returns a dialer for another URL, which the doctor need not have examined.
func (d *Dialer) at(url string) *Dialer {
	other := *d
	other.url = url
	other.fitIDs = nil
	other.connected = nil
	return &other
}

// Connect mints a one-time credential of a profile and connects with it.
func (d *Dialer) Connect(ctx context.Context, account, profile string, in compile.Input) (*provision.Conn, error) {
	p, err := record.FindProfile(d.contract, profile)
	if err != nil {
		return nil, err
	}
	cred, _, err := d.Env.IssueIn(d.Dir, d.space, account, credential.Order{Contract: d.contract, Topology: d.topology, Profile: p, Input: in})
	if err != nil {
		return nil, err
	}
	claims, err := cred.Claims()
	if err != nil {
		return nil, err
	}
	if getsReplies, _ := connect.Hears(claims.Sub, claims.Subject); !getsReplies { // the server would carry out requests, and each would time out
		return nil, exit.Failed(fmt.Errorf("profile %s cannot receive replies", profile), connect.InboxHint)
	}
	return d.login(ctx, cred)
}

// observer is the profile of the user that [Dialer.observe] mints. The user's key exists only in memory.
var observer = contract.Profile{Name: "cotalctl-plan", Trust: contract.TrustSinglePurpose,
	Lifetime: contract.Lifetime{Class: contract.LifetimeOneShot, Default: time.Minute}}

// observe implements [provision.Space.Observe]: it connects as a one-minute user who may send only the given JetStream API requests.
func (d *Dialer) observe(ctx context.Context, account string, requests ...string) (*provision.Conn, error) {
	key, err := d.Env.signingKey(d.Dir, d.space, keydir.AccountID(d.topology.Accounts, account))
	if err != nil {
		return nil, err
	}
	seed, public, errKey := d.Env.Minter().NewUserKey()
	now, errTime := d.Env.Minter().IssueTime(key.account.Claims.Revocations[jwt.All]) // later than the last revocation of all users
	if err := cmp.Or(errKey, errTime); err != nil {
		return nil, err
	}
	allow := func(prefix string, tails ...string) compile.List {
		entry := func(tail string) compile.Entry { return compile.Entry{Pattern: prefix + tail} }
		return compile.List{Mode: compile.ModePatterns, Allow: slice.Map(tails, entry)}
	}
	set := &compile.PermissionSet{Profile: observer.Name, Pub: allow(subject.API, requests...), Sub: allow(connect.OwnInbox(public), ".>")}
	cred, err := key.issuer.Mint(mint.Request{Set: set, Profile: &observer, Name: observer.Name, UserSeed: seed, Now: now})
	if err != nil {
		return nil, err
	}
	return d.login(ctx, cred)
}

// login connects with cred. It refuses a server that the doctor has not examined, or that is older than the contract allows.
func (d *Dialer) login(ctx context.Context, cred *mint.Credential) (*provision.Conn, error) {
	opts, err := connect.User(cred)
	if err != nil {
		return nil, err
	}
	conn, err := provision.Dial(ctx, d.url, append(opts, d.Options()...)...)
	if err != nil {
		return nil, d.Unreachable(err, cred.ConnectBytes(ClientName))
	}
	nc := conn.NATS()
	if err := errors.Join(d.checkExamined(nc), connect.CheckVersion(nc.ConnectedServerVersion(), d.contract.Broker.Floor)); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// system connects with the directory's system credential for a role.
func (d *Dialer) system(role string) (*nats.Conn, error) {
	path, err := SystemCreds(d.Dir, d.contract, role)
	if err != nil {
		return nil, err
	}
	return d.SystemCreds(path)
}

// pusher connects with a credential that may push account JWTs: the named file, or else the directory's credential.
func (d *Dialer) pusher(file string) (*nats.Conn, error) {
	if file != "" {
		return d.systemFile(file)
	}
	return d.system(contract.RolePushClaims)
}

// listener connects as a user who may subscribe to the pushes of account JWTs. The rescue credential, which renews the other system
// credentials, may do so unless an earlier release minted it.
func (d *Dialer) listener() (*nats.Conn, error) {
	for _, file := range d.Dir.Rescuers() {
		if parsed, err := mint.ReadCreds(file.Data); err == nil && parsed.Claims.Sub.Allow.Contains(keydir.PushSubjects()[0]) {
			return d.systemText(file)
		}
	}
	return nil, keydir.ErrNotFound
}

func (d *Dialer) systemText(file files.File) (*nats.Conn, error) {
	opts, connectBytes, err := connect.UnexpiredText(file.Path, file.Data, d.Env.Now())
	if err != nil {
		return nil, err
	}
	return d.Dial(connectBytes, opts...)
}

// preferAnswering makes all connections go to the server that sends its INFO first, so that a frozen server does not delay them.
func (d *Dialer) preferAnswering() {
	if urls := strings.Split(d.url, ","); len(urls) > 1 {
		ctx, cancel := context.WithTimeout(d.Env.Context, d.Timeout/2)
		defer cancel()
		d.url = strings.Join(connect.FirstToGreet(ctx, urls, d.opts), ",")
	}
}

func (d *Dialer) systemFile(path string) (*nats.Conn, error) {
	opts, connectBytes, err := connect.Unexpired(path, d.Env.Now())
	if err != nil {
		return nil, err
	}
	return d.Dial(connectBytes, opts...)
}

// unknownSize is the connectBytes of a login whose CONNECT line was not measured.
const unknownSize = 0

// Dial connects with opts. connectBytes is the size of the CONNECT line, for the error message.
func (d *Dialer) Dial(connectBytes int, opts ...nats.Option) (*nats.Conn, error) {
	nc, err := connect.To(d.Env.Context, d.url, append(opts, d.Options()...)...)
	if err != nil {
		return nil, d.Unreachable(err, connectBytes+len(ClientName))
	}
	if err := d.checkExamined(nc); err != nil {
		nc.Close()
		return nil, err
	}
	return nc, nil
}

// checkExamined adds nc's server to the connected servers, and refuses it if the doctor has run without examining it. One of several URLs may
// lead to another broker, and a restarted server may have other settings.
func (d *Dialer) checkExamined(nc *nats.Conn) error {
	id := nc.ConnectedServerId()
	if d.connected == nil {
		d.connected = map[string]string{}
	}
	d.connected[id] = nc.ConnectedServerName()
	d.clustered = d.clustered || nc.ConnectedClusterName() != ""
	if d.fitIDs == nil || slices.Contains(d.fitIDs, id) {
		return nil
	}
	return exit.Failed(fmt.Errorf("server %s (%s) is not among those that the doctor checked", nc.ConnectedServerName(), id),
		"run it again; all URLs in --server must belong to one broker")
}

// ClientName is the connection name that servers see.
const ClientName = "cotalctl"

// Options returns the options of every connection. The URLs are tried in their given order, because the later URLs may be leaf nodes.
func (d *Dialer) Options() []nats.Option {
	return append([]nats.Option{nats.Timeout(d.Timeout), nats.NoReconnect(), nats.DontRandomize(), nats.Name(ClientName),
		connect.Quiet()}, d.opts...)
}

// Unreachable explains why a connection has failed. connectBytes is the size of the CONNECT line.
func (d *Dialer) Unreachable(err error, connectBytes int) error {
	margin := 0
	if d.contract != nil { // the dialer that renews system credentials has no contract
		margin = d.contract.Broker.Margin
	}
	return connect.NotConnected("server "+connect.Redacted(d.url), err, connectBytes, margin)
}

// SelfRenewing is the suffix of a connection's name if its process mints its own credential. A key rotation does not wait for such clients.
const SelfRenewing = " (self-renewing)"
