package minting

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Request asks for a credential of a profile, signed by the keys of a space.
type Request struct {
	Dir     string
	Space   string // "" means the directory's only space
	Profile string
	Account string          // "" means the profile's own account
	Scoped  string          // name of the scoped signing key to use, if any
	KeyFile string          // file with an existing user's seed; "": generate a new user
	User    string          // public key of a user who keeps the seed; KeyFile, if set, must match it
	Earlier *jwt.UserClaims // the claims of User's previous credential, if no file has them; may be nil
	Out     string          // the file that the caller will write, or ""
	record.Params
	TTL        time.Duration     // 0 means the profile's default
	Window     credential.Window // the period of validity; if it has an end time, TTL is ignored
	MaxPayload int64             // bytes; can only lower the profile's limit; 0: no change
	Gate       *int              // maximum size of the user JWT in bytes; nil means the profile's limit
	Server     string            // URLs of servers to run the doctor on first, if any
	Timeout    time.Duration
	Options    []nats.Option    // used to connect to Server
	Fit        space.FitRequest // options for the doctor
	Unledgered bool             // issue the credential even if the plane cannot enter it in its ledger (see ledger.go)
}

// Minted is a credential that is recorded but not yet written to a file.
type Minted struct {
	*mint.Credential
	Text    []byte // contents of the .creds file; only the JWT part if the seed is unknown
	Space   string
	Profile string
	Inbox   string   // inbox prefix that the client must use, or ""
	Others  []string // other accounts in which the profile has rows; each needs its own credential

	Name      string            // the user's name, such as web.alice, or else the profile's
	Of        *contract.Profile // the profile that Profile names
	Policy    bool              // the contract is a policy
	Consumers []Consumer        // the consumers that the policy gives this user
	Kept      bool              // the file already has this credential, see [Batch.Mint]
	from      *run              // the run that minted the credential
	claims    *jwt.UserClaims
	record    keydir.Issued
	logged    []keydir.LogEntry // the doctor's result, if it ran
}

// run is the state of one mint.
type run struct {
	Request
	env           *space.Env
	dir           *keydir.Dir
	record        record.Record
	contract      *contract.Contract
	topology      *contract.Topology
	profile       *contract.Profile
	accounts      func() (map[string]*keydir.Account, error) // the space's accounts by public key; read once
	params        *compile.Input                             // the parameters, once read
	serverAnswers *sync.Map                                  // the results of [run.askServers], by account

	version      string // the contract's version, if the space stores the contract
	policyDigest string // the digest of the applied policy, taken before loading the policy; "" for any other contract

	userKey
	temporarySeed []byte // the user's seed for a BriefMinter, which records nothing
	resumed       bool   // a killed run generated the user key for Out
	replaces      bool   // a batch renews the credential in Out
	fetched       bool   // the user fetches a new credential when needed; see [keydir.Issued]
	deferRecord   bool   // leave the recording to [Batch.Commit]
}

// Mint compiles, signs and records a credential. The caller writes the file. The steps are [run.mint], which validates the request, [run.sign] and
// [run.finish].
func Mint(env *space.Env, r Request) (*Minted, error) {
	m, err := openRun(env, keydir.Open, r.Dir, r.Space)
	if err != nil {
		return nil, err
	}
	return m.mint(r)
}

// openRun opens a space, checks that it may sign credentials, and loads its contract.
func openRun(env *space.Env, open func(string) (*keydir.Dir, error), dir, spaceName string) (m *run, err error) {
	m = &run{Request: Request{Dir: dir}, env: env}
	if m.dir, m.record, err = record.OpenWith(open, dir, spaceName); err != nil {
		return nil, err
	}
	facts := condition.Facts{Dir: m.dir, Spaces: []record.Record{m.record}, Serving: func() bool { return m.dir.Serving(env.Context) != nil }}
	if err := condition.Check(facts, condition.Sign, env.Notes); err != nil {
		return nil, err
	}
	m.accounts = sync.OnceValues(m.accountsByKey)
	m.serverAnswers = &sync.Map{}
	if record.ManagedByApply(m.record) {
		m.policyDigest = record.Digest(record.Choice{}, m.record)
	}
	m.contract, m.topology, m.version, err = space.LoadProvisioned(env, record.Choice{}, m.record)
	return m, err
}

// mint validates a request and signs it. The receiver is a copy, so one opened space can serve many requests.
func (m run) mint(r Request) (_ *Minted, err error) {
	m.Request = r
	maxGate := m.contract.Broker.MostGate() // the largest JWT with which a client can still connect
	if r.Gate != nil && (*r.Gate <= 0 || *r.Gate > maxGate) {
		return nil, exit.Usage(fmt.Errorf("--gate must be 1 to %d, not %d: max_control_line is %d, less a margin of %d and %d bytes for the client",
			maxGate, *r.Gate, m.contract.Broker.MaxControlLine, m.contract.Broker.Margin, contract.ConnectOverhead),
			"a larger gate has no effect: the server would refuse such a credential")
	}
	if m.profile, err = record.FindProfile(m.contract, r.Profile); err != nil {
		return nil, err
	}
	// If the space has a plane, only the plane issues the credentials of principals (Ledgered) and of endpoint instances.
	if m.record.Plane && record.Ledgered(m.profile) {
		return nil, record.OnlyByPlane(m.record.Space, m.profile, record.ActivateHint)
	} else if m.record.Plane && record.OfInstance(m.profile) {
		return nil, record.OnlyByPlane(m.record.Space, m.profile, "ask the plane: cotalctl endpoint add NAME -o FILE")
	}
	belowProfile := m.profile.MaxPayload <= 0 || r.MaxPayload < m.profile.MaxPayload
	if r.MaxPayload > 0 && belowProfile {
		p := *m.profile // a copy, because other requests share the contract
		p.MaxPayload = r.MaxPayload
		m.profile = &p
	}
	if r.KeyFile != "" || r.User != "" {
		if m.userKey, err = readUserKey(r); err != nil {
			return nil, err
		}
		if err := m.checkUserKey(); err != nil {
			return nil, err
		}
	}
	if err := m.checkKeyNotLost(); err != nil {
		return nil, err
	}
	return m.sign()
}

// sign chooses the key: the scoped key that the request names, the key of a policy's profile, or the account's signing key.
func (m *run) sign() (*Minted, error) {
	switch {
	case m.Scoped != "":
		return m.mintScoped()
	case m.contract.Policy && !m.profile.Builtin:
		return m.mintForPolicy()
	}
	return m.mintUnscoped()
}

// mintUnscoped mints a credential whose JWT carries its own permissions.
func (m *run) mintUnscoped() (*Minted, error) {
	account, err := record.AccountOf(m.contract, m.topology, m.profile, m.Account)
	if err != nil {
		return nil, err
	}
	if account == contract.SystemAccount {
		return nil, exit.Refused(fmt.Errorf("profile %s is in the system account, whose signing key is not kept", m.profile.Name),
			"its credential was minted with the directory: "+filepath.Join(show.Path(m.Dir), "creds", m.profile.Name+".creds")+
				"; cotalctl rotate system renews it")
	}
	in, err := m.input()
	if err != nil {
		return nil, err
	}
	fitness, err := m.runDoctor()
	if err != nil {
		return nil, err
	}
	cred, issuer, err := m.env.IssueIn(m.dir, m.record.Space, account, m.order(in))
	if err != nil {
		return nil, err
	}
	out, err := m.finish(cred, issuer, nil, in, fitness)
	if err == nil && m.Account == "" {
		out.Others = compile.Accounts(m.contract, m.topology, m.profile)[1:] // the first is the profile's own account
	}
	return out, err
}

func (m *run) order(in compile.Input) credential.Order {
	o := credential.Order{Contract: m.contract, Topology: m.topology, Profile: m.profile, Input: in, TTL: m.TTL, Window: m.Window,
		Key: m.key, Seed: m.seed}
	if m.Gate != nil {
		o.Gate = *m.Gate
	}
	if m.temporarySeed != nil {
		o.Key, o.Seed = in.UserKey, m.temporarySeed
		o.Sample = true // the parameters may be generated, so one that grants nothing is no error
	}
	return o
}

// renews reports whether the user has had a credential before. It also returns true if the records cannot be read.
func (m *run) renews() bool {
	if m.replaces || m.earlier != nil {
		return true
	}
	if m.key == "" || m.resumed {
		return false
	}
	issued, err := m.dir.Issued(m.record.Space, time.Time{}) // the zero time includes expired credentials
	return err != nil || slices.ContainsFunc(issued, func(i keydir.Issued) bool { return i.User == m.key })
}

// runDoctor runs the doctor on the named servers, if there are any. For a new user, the space's streams must be healthy too.
func (m *run) runDoctor() (*space.Fitness, error) {
	if m.Server == "" {
		return nil, nil
	}
	r := m.Fit
	r.Command = "mint " + m.profile.Name
	var accountKeys map[string]string // by name: the accounts whose streams are checked
	if !m.renews() && len(m.contract.Resources) > 0 {
		accounts, err := m.accounts()
		if err != nil {
			return nil, err
		}
		accountKeys = map[string]string{}
		for key, a := range accounts {
			accountKeys[cmp.Or(a.Account, m.topology.Accounts[0])] = key
		}
	}
	return m.dialer().Fit(r, accountKeys)
}

// finish records a credential before it is handed out. Without a record, the credential could not be revoked by its key, and a key rotation would
// overlook it. scope has the permissions of the scoped key, and is nil if the JWT carries its own permissions.
func (m *run) finish(cred *mint.Credential, issuer *mint.Issuer, scope *jwt.UserScope, in compile.Input, fitness *space.Fitness) (*Minted, error) {
	text, err := cred.Creds()
	if m.User != "" && !cred.HasSeed() {
		text, err = jwt.DecorateJWT(cred.JWT)
	}
	if err != nil {
		return nil, err
	}
	if m.temporarySeed != nil { // the credential never leaves this process, so it is not recorded
		return &Minted{Credential: cred, Text: text}, nil
	}
	claims, err := cred.Claims()
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(fitness.CheckConnectSize(cred), m.checkServers(claims, issuer.Account(), scope)); err != nil {
		return nil, err
	}
	inbox, err := m.inbox(claims, scope, in)
	if err != nil {
		return nil, err
	}
	rec := keydir.Issued{User: cred.PublicKey, Account: issuer.Account(), Issuer: issuer.PublicKey(),
		Profile: m.profile.Name, Tags: claims.Tags, IssuedAt: cred.IssuedAt, Expires: cred.Expires, KeyReused: m.key != "" && !m.resumed,
		Fetched: m.fetched, Placed: m.Account, Values: record.StoredValues(in)}
	if version := record.VersionOr(m.version, m.record.Contract); version != "" && scope == nil {
		rec.Contract = version
	}
	var consumers []Consumer
	if m.contract.Policy {
		rec.Name, in.UserKey = claims.Name, claims.Subject
		if consumers, err = m.consumers(in); err != nil {
			return nil, err
		}
	}
	out := &Minted{Credential: cred, Text: text, Space: m.record.Space, Profile: m.profile.Name, Inbox: inbox, Consumers: consumers,
		Name: cmp.Or(claims.Name, m.profile.Name), Of: m.profile, Policy: m.contract.Policy, from: m, claims: claims, record: rec,
		logged: fitness.Entries(cred.PublicKey)}
	if !m.deferRecord {
		if err := m.recordAll(out); err != nil {
			return nil, err
		}
	}
	m.warnLostPermissions(claims)
	return out, nil
}

// recordAll writes credentials to the space's logs and to its record of issued credentials. If the space has a plane, they also go into its ledger.
func (m *run) recordAll(all ...*Minted) error {
	var logged []keydir.LogEntry
	var records []keydir.Issued
	for _, one := range all {
		logged = append(logged, one.logged...)
		records = append(records, one.record)
	}
	if err := m.recordIfStillAllowed(all, func() error {
		if err := m.dir.AppendLog(m.record.Space, m.env.Now(), logged...); err != nil {
			return err
		}
		if err := m.log(records); err != nil {
			return err
		}
		return m.dir.RecordIssued(m.record.Space, m.env.Now(), records...)
	}); err != nil {
		return err
	}
	if err := effect.Before(m.env.Context); err != nil {
		return err
	}
	return m.enterInLedger(records)
}

// input reads the parameters once, because standard input cannot be read twice. For a policy, it reports all missing parameters in one error.
func (m *run) input() (compile.Input, error) {
	if m.params != nil {
		return *m.params, nil
	}
	in, err := m.Input(m.profile, m.record.Space)
	if err != nil {
		return in, err
	}
	if !m.contract.Policy || m.Scoped != "" { // only mintForPolicy may ask for the parameters twice
		return in, nil
	}
	m.params = &in
	var names, flags []string
	for _, p := range m.profile.Params {
		required := !p.Optional && p.Default == nil
		if _, given := in.Values[p.Name]; required && !given {
			names = append(names, "{"+p.Name+"}")
			flags = append(flags, "--set "+p.Name+"=VALUE")
		}
	}
	if len(names) > 0 {
		return in, exit.Usage(fmt.Errorf("profile %s needs a value for %s", m.profile.Name, strings.Join(names, ", ")),
			"add "+strings.Join(flags, " "))
	}
	return in, nil
}

// log adds credentials to the change log. It omits credentials that programs fetch repeatedly, because the plane's ledger lists them.
func (m *run) log(records []keydir.Issued) error {
	e := changelog.Entry{Event: changelog.Mint}
	for _, i := range records {
		if !i.Fetched {
			e.Issued = append(e.Issued, minted.MintedLogin(m.contract, i))
		}
	}
	if e.Issued == nil {
		return nil
	}
	e.Origin = changelog.OriginOf(m.env.Context, "mint")
	return changelog.Append(record.Folder(m.dir, m.record.Space), m.env.Now(), e)
}

func (m *run) loaded() record.Loaded {
	return record.Loaded{Name: m.record.Space, Dir: m.dir, Info: m.record.SpaceInfo, Contract: m.contract, Topology: m.topology, Version: m.version}
}

// Signed is a credential that a service has signed itself.
type Signed struct {
	Credential *mint.Credential
	Issuer     *mint.Issuer
	Profile    *contract.Profile
	Input      compile.Input
	Fetched    bool // the user fetches a new credential when needed; see [keydir.Issued]
}

// Record records a credential that a service has signed, as [Mint] records its own.
func Record(env *space.Env, s record.Loaded, c Signed) (*Minted, error) {
	m := &run{env: env, dir: s.Dir, record: s.Record(), contract: s.Contract, topology: s.Topology, version: s.Version,
		profile: c.Profile, fetched: c.Fetched}
	return m.finish(c.Credential, c.Issuer, nil, c.Input, nil)
}
