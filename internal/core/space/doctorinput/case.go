package doctorinput

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	shapes "github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
)

// Request holds the options of one doctor run.
type Request struct {
	Contract *contract.Contract // nil: check only whether the broker works
	Topology *contract.Topology
	Space    string // the space to examine; "" for none
	Basis    string // names the contract or policy in the report; see [Request.BasisOf]

	Dir   string // space directory; if there is none, only the servers are checked
	Ours  bool   // Dir is known to belong to this broker
	Creds string // file of the system credential, if one was given

	Servers      int            // servers in the cluster; 0: their answers must show that none is missing
	Clusters     map[string]int // number of servers in each further cluster, by its name
	Addresses    map[string]string
	EqualConfig  bool
	SingleServer bool
	Timeout      time.Duration

	Remedies doctor.Remedies // for the hints; [New] sets Provision and Mints if the directory has the space

	Active      bool   // also run the connect and schedule probes
	ActiveCreds string // credential for the probes; "" mints one with the space's keys
}

// BasisOf names the contract or policy that the servers are checked against. file is its path, or "" for the copy that the space stores.
func (r Request) BasisOf(file string) string {
	switch c := r.Contract; {
	case c.Policy && file != "":
		return "policy " + c.Name + " in " + show.Path(file)
	case c.Policy:
		return "policy " + c.Name + " as last applied in " + show.Path(r.Dir)
	case r.Space != "":
		return "contract " + c.Name + " and space " + r.Space
	}
	return "contract " + r.Contract.Name
}

// Case holds what the doctor examines and what it expects to find.
type Case struct {
	largestJWT int // size in bytes of the directory's largest account JWT
	req        Request
	floors     func() (doctor.Floors, error) // the least server limits; computed in the background, since that signs every fixture
	expect     doctor.Expect
	options    doctor.Options
	dir        *keydir.Dir // nil unless the directory belongs to the broker
	env        *space.Env
	space      *Space // nil if the directory lacks the space, unless ActiveCreds is set
	hasPlane   bool   // the space has run a plane
}

// New prepares a run for a contract. It uses the space directory only if that belongs to the broker.
func New(env *space.Env, r Request) (*Case, error) {
	c := &Case{req: r,
		floors: func() (doctor.Floors, error) { return doctor.Floors{}, nil },
		expect: doctor.Expect{Basis: r.Basis, Servers: r.Servers, Clusters: r.Clusters, Named: slices.Sorted(maps.Keys(r.Addresses)),
			EqualConfig: r.EqualConfig, SingleServer: r.SingleServer, NoContract: r.Contract == nil, Remedies: r.Remedies},
		options: doctor.Options{Timeout: r.Timeout, Servers: r.Servers, Clusters: r.Clusters, Identify: true, Addresses: r.Addresses,
			Health: &doctor.HealthOptions{Survey: true}},
	}
	if r.Contract == nil {
		return c, nil
	}
	c.expect.SystemProfiles = append(systemProfiles(r.Contract, r.Topology), keydir.RepairProfile) // the contract's, and the one for repairs
	c.expect.Proof = hasSealedProfile(r.Contract)                                                  // D040 notes if there may be several servers
	c.floors = sync.OnceValues(func() (doctor.Floors, error) { return space.FloorsFor(r.Dir, r.Contract, r.Topology) })
	go c.floors() //nolint:errcheck // Judge gets the same result
	c.expect.Profiles = profilesOf(r.Contract, r.Topology)
	d, err := r.directory()
	if err != nil {
		return nil, err
	}
	var accounts []*keydir.Account // loaded once: all spaces together may have hundreds
	if d != nil {
		if accounts, err = d.Accounts(); err != nil {
			return nil, err
		}
	}
	if c.expect.Credentials, err = credentials(r.Dir, d, accounts, r.Creds); err != nil {
		return nil, err
	}
	if d != nil {
		for _, a := range accounts {
			c.largestJWT = max(c.largestJWT, len(a.JWT))
		}
		c.addAccountNeeds(accounts)
		c.declareLogins(d, accounts)
		c.dir = d
		c.env = env
		if err := c.addDirectory(env, d); err != nil {
			return nil, err
		}
	}
	c.addUses()
	if r.wantsProbes() && c.space == nil { // there are no keys to mint the probes' credentials with
		if r.ActiveCreds == "" {
			return nil, exit.Failed(errors.New("--active needs the keys of a space, and none were found"),
				"name its directory with --dir D, or a credential with --active-creds FILE")
		}
		c.space = &Space{env: env, contract: r.Contract, topology: r.Topology, name: r.Space, replicas: oneReplica}
	}
	return c, nil
}

func (r Request) wantsProbes() bool { return r.Active || r.ActiveCreds != "" }

// Options returns the options with which the doctor queries the servers over nc. It also keeps nc, so that the connections which inspect
// and probe the space use nc's URL, proxy and TLS settings.
func (c *Case) Options(nc *nats.Conn) (doctor.Options, error) {
	o := c.options
	way, err := connect.Way(nc)
	o.TLS, o.Dial = way.TLS, way.Dial
	if err != nil || c.space == nil {
		return o, err
	}
	c.space.doctorConn, c.space.url = nc, connect.Redacted(nc.ConnectedUrl())
	c.space.addresses = sorted.Values(c.req.Addresses)
	if c.req.wantsProbes() {
		o.Active, err = c.active()
	}
	return o, err
}

// InDirectory reports whether the space directory belongs to the broker.
func (c *Case) InDirectory() bool { return c.expect.Operator != "" }

// Applied holds the result of planning cotalctl apply for a policy file. It is the zero value if the run has no policy file.
type Applied struct {
	Enforcement *doctor.Enforcement
	Plan        *apply.Plan // may be nil
	Command     string      // the command that applies the file
	Home        string      // where apply keeps its records
}

// Judge compares a snapshot with what c expects. It does not contact the callout or other services.
func (c *Case) Judge(s *doctor.Snapshot, applied Applied) (*doctor.Report, error) {
	e := c.expect
	if c.hasPlane || c.ownCallout() != "" || applied.Plan != nil && applied.Plan.Callout != "" {
		e.Unasked = []string{"whether the callout and other services run"}
	}
	return c.judge(s, applied, e)
}

// judge completes e from the plan of apply and from the snapshot, and then runs the doctor's checks.
func (c *Case) judge(s *doctor.Snapshot, applied Applied, e doctor.Expect) (*doctor.Report, error) {
	floors, err := c.floors()
	if err != nil {
		return nil, err
	}
	if c.largestJWT > largeJWT { // a server must take the account's next JWT as one message, or no user can be revoked
		floors.Payload = max(floors.Payload, min(c.largestJWT+largeJWT, jwt.MaxTokenSize))
	}
	e.Enforcement = applied.Enforcement
	e.Remedies.Provision = cmp.Or(applied.Command, e.Remedies.Provision)
	if plan := applied.Plan; plan != nil {
		if plan.Listed != nil {
			e.Users = listedUsers(plan.Listed)
		}
		e.Leftovers = slices.Concat(e.Leftovers, plan.LeftConsumers)
		if e.Shape == nil { // without the directory's space, only the plan knows the policy's accounts
			e.Served = slice.Map(plan.Accounts, func(a apply.Served) doctor.ServedAccount { return doctor.ServedAccount(a) })
		}
	}
	planned := e.Enforcement != nil && e.Enforcement.Unknown == ""
	streamsCompared := e.Shape != nil || planned
	if !streamsCompared && c.req.Contract != nil && s.Health != nil { // find the contract's streams by their names instead
		e.Recognized = recognize(c.req.Contract, c.req.Topology, s.Health.StreamNames())
	}
	return doctor.Judge(s, floors, e), nil
}

// addUses sets the space whose subjects and stores the profiles must be able to use, and the number of tokens in their longest subscription.
// For a contract this needs the directory, which tells the name of the space. A policy's space has the name of the policy.
func (c *Case) addUses() {
	c.expect.Used = c.expect.Shape
	if policy := c.req.Contract; c.expect.Used == nil && policy.Policy {
		c.expect.Used, _ = shapes.Declare(policy, c.req.Topology, policy.Name, oneReplica) // apply reports the error
	}
	if c.expect.Used == nil {
		return
	}
	for _, u := range shapes.UsesOf(c.expect.Used) {
		for _, p := range u.Subscribes {
			c.options.Health.Tokens = max(c.options.Health.Tokens, p.NumTokens())
		}
	}
}

// oneReplica stands in for the number of replicas of a space that has no record.
const oneReplica = 1

// recognize finds the spaces of a contract on the servers, by matching the streams' names against the contract's name patterns.
func recognize(ct *contract.Contract, t *contract.Topology, streams []string) (spaces []*shapes.Space) {
	const marker = "zzspacezz" // shows where the name of a stream contains the name of its space
	if len(streams) == 0 {
		return nil
	}
	template, err := shapes.Declare(ct, t, marker, oneReplica)
	if err != nil { // the contract's spaces cannot have this name
		return nil
	}
	names := map[string]bool{}
	for _, d := range template.Streams {
		before, after, varies := strings.Cut(d.Name, marker)
		for _, stream := range streams {
			rest, begins := strings.CutPrefix(stream, before)
			name, ends := strings.CutSuffix(rest, after)
			if varies && begins && ends {
				names[name] = true
			} else if stream == d.Name { // a fixed name, as in a policy, whose space is named after the policy
				names[ct.Name] = true
			}
		}
	}
	for _, name := range sorted.Keys(names) {
		if shape, err := shapes.Declare(ct, t, name, oneReplica); err == nil {
			spaces = append(spaces, shape)
		}
	}
	return spaces
}

// hasSealedProfile reports whether the contract has a sealed profile. Only one process at a time may have a credential of such a profile. That
// guarantee relies on the doctor's proof that there is a single server.
func hasSealedProfile(ct *contract.Contract) bool {
	return slices.ContainsFunc(sorted.Values(ct.Profiles), func(p *contract.Profile) bool { return p.Trust == contract.TrustSealed })
}

// directory opens the space directory. It returns nil if there is none, or if the credential shows that it belongs to another broker.
func (r Request) directory() (*keydir.Dir, error) {
	d, err := keydir.Open(r.Dir)
	switch {
	case errors.Is(err, keydir.ErrNotMade):
		return nil, nil
	case err != nil:
		return nil, err
	case r.Ours:
		return d, nil
	case r.Creds == "": // nothing shows that the directory belongs to the broker
		return nil, nil
	}
	f, err := record.ReadCredsFile(r.Creds, show.Path(r.Creds))
	if err != nil || f.Parsed == nil || f.Parsed.Claims.IssuerAccount != d.SystemAccount() {
		return nil, err
	}
	return d, nil
}

// addDirectory adds the directory's operator, system account and space to the expectations.
func (c *Case) addDirectory(env *space.Env, d *keydir.Dir) error {
	ct, t, name := c.req.Contract, c.req.Topology, c.req.Space
	e := &c.expect
	e.SystemAccount, e.Operator, e.Signer = d.SystemAccount(), d.OperatorKey(), d.SignerKey()
	names, err := d.Spaces()
	if err != nil {
		return err
	}
	if name == "" && len(names) > 1 {
		fmt.Fprintf(env.Notes, "cotalctl: note: the directory has %d spaces, and none was checked: name one with --space\n", len(names))
	}
	if !slices.Contains(names, name) { // examine only the system account
		name = ""
	}
	if c.options.Accounts, e.Accounts, err = accountsOf(d, ct, t, name); err != nil {
		return err
	}
	if name == "" {
		return nil
	}
	info, err := d.Space(name)
	if err != nil {
		return err
	}
	c.space = &Space{env: env, dir: d, contract: record.Limited(ct, info), topology: t, name: name, replicas: info.Replicas}
	if err := c.space.addSpace(&c.options, e); err != nil {
		return err
	}
	scratch, err := c.space.scratch()
	if err != nil {
		return err
	}
	if scratch != nil {
		e.Scratch = scratch.Stream
	}
	addStreamNeeds(e)
	if err := c.addClients(d, info); err != nil {
		return err
	}
	return addOverprivileged(e, d, name, env.Now())
}

// addOverprivileged adds the credentials that have more permissions than the contract now gives, if the space stores its contract.
func addOverprivileged(e *doctor.Expect, d *keydir.Dir, name string, now time.Time) error {
	if stored, err := keydir.ContractsOf(d.Path(), name); err != nil || stored.Current == "" {
		return err
	}
	all, err := minted.OverprivilegedIn(d, name, now)
	e.RevokeOutdated = minted.RevokeCommand(name)
	e.Outdated = slice.Map(all, func(o minted.Overprivileged) doctor.Difference {
		return doctor.Difference{Object: "profile " + o.Profile, Text: o.String()}
	})
	return err
}

// addAccountNeeds reads from the accounts' claims whether they admit leaf nodes or use an auth callout.
func (c *Case) addAccountNeeds(accounts []*keydir.Account) {
	c.expect.LeafAccounts = map[string]bool{}
	for _, acc := range accounts {
		c.expect.LeafAccounts[acc.Public] = acc.Claims.Limits.LeafNodeConn != 0
		if acc.Claims.HasExternalAuthorization() {
			c.expect.AuthTimeout = calloutTime
		}
	}
}

// calloutTime is the least auth_timeout for an auth callout: the server waits only that long for an answer (docs/broker-facts.md#auth-callout).
const calloutTime = 2 * time.Second

// addStreamNeeds sums up what the declared streams and durables ask of every server.
func addStreamNeeds(e *doctor.Expect) {
	for _, s := range e.Shape.Streams {
		e.APILevel = max(e.APILevel, jsmodel.APILevel(s.Config))
		e.Duplicates = max(e.Duplicates, time.Duration(shapes.Number(s.Config["duplicate_window"])))
		bytes := max(0, shapes.Number(s.Config["max_bytes"]))
		if s.Config["storage"] == "memory" {
			e.Memory += bytes
		} else {
			e.Storage += bytes
		}
		if shapes.Number(s.Config["num_replicas"]) > 1 {
			e.HAAssets++
		}
	}
	for _, d := range e.Shape.Durables {
		e.AckPending = max(e.AckPending, int(shapes.Number(d.Config["max_ack_pending"])))
	}
}

// largeJWT is the size from which an account's JWT sets a minimum for max_payload: the JWT's size, plus largeJWT for revocations.
const largeJWT = 16 << 10
