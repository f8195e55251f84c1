package space

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// Operator is an operator that exists, and under which a directory becomes a guest. See [keydir.Dir.Guest].
type Operator struct {
	// Key returns the first of the keys whose seed is at hand. op is the operator that the servers trust.
	Key    func(op *jwt.OperatorClaims, keys []string) (nkeys.KeyPair, error)
	OneKey bool          // the user has named the key
	JWT    string        // the operator's own copy, or ""
	Store  string        // the absolute path of its folder in an nsc store, or ""
	Login  []nats.Option // of a system user; nil takes Request.Creds
	// Keep, if not nil, passes the operator's own copy of the system account through edit, so that its next push undoes nothing.
	Keep func(edit func(token string) (string, error)) error
}

// joining puts a signing key of the directory into the system account of servers that run already.
type joining struct {
	*Space
	made *keydir.Dir // nil if the directory does not exist yet
	link *accounts.Link

	host     keydir.ExternalOperator
	operator *jwt.OperatorClaims
	held     []string // the servers' JWTs of the system account
	base     string   // the newest of them
}

// Join makes the directory a guest of the operator of [Under], or gives a guest a new key if its own is no longer in force. Everything that can
// refuse comes before the first change.
func (s *Space) Join() error {
	made, err := record.OpenIfMade(s.Request.Dir)
	switch {
	case err != nil:
		return err
	case s.Request.operator == nil && (made == nil || !made.Guest() || s.Request.Creds == "" || s.Request.Server == ""):
		return s.CheckDirMade()
	case made != nil && !made.Guest():
		return exit.Refused(fmt.Errorf("%s has an operator of its own", show.Path(s.Request.Dir)), "name a new directory with --dir")
	case s.Request.Server == "":
		return exit.Usage(errors.New("an existing operator needs its servers"), "name them with --server URL")
	}
	j := &joining{Space: s, made: made, link: &accounts.Link{}}
	defer j.close()
	if err := target.InTurn(s.CheckNoSystemProfile, j.connect, j.readOperator, j.readSystem, j.replaceSigner); err != nil {
		return err
	}
	if made != nil && !slices.ContainsFunc(j.held, func(token string) bool { return !keydir.SignedBy(token, made.GuestKey()) }) {
		return j.keep(made.GuestKey(), made.FormerGuestKey())
	}
	if err := j.checkFit(); err != nil {
		return err
	}
	if signer, _ := j.host.Signer.PublicKey(); made == nil && signer == j.operator.Subject {
		fmt.Fprintf(s.Env.Notes, "cotalctl: warning: the directory gets the root key of operator %s; a signing key could be replaced\n", j.operator.Name)
	}
	s.joined = append(s.joined, j.action())
	if s.Request.PlanOnly {
		return nil
	}
	return j.addKey()
}

func (j *joining) close() {
	j.link.Close()
	if j.host.Signer != nil {
		j.host.Signer.Wipe()
	}
}

func (j *joining) connect() (err error) {
	to := NewDialer(j.Env, j.Loaded, j.Request)
	switch {
	case j.Request.Creds != "":
		j.link.Pusher, err = to.systemFile(j.Request.Creds)
	case j.Request.operator.Login != nil:
		j.link.Pusher, err = to.Dial(0, j.Request.operator.Login...)
		if errors.Is(connect.Cause(err), nats.ErrAuthorization) {
			err = exit.Refused(errors.New("the server refuses a system user of that operator; nothing was changed"),
				"name the operator that it trusts; if this is the one, push its system account, or log in with --creds")
		}
	default:
		err = exit.Usage(errors.New("the operator's key alone cannot log in"), "name a user of its system account with --creds FILE")
	}
	if err != nil {
		return err
	}
	j.link.Doctor = j.link.Pusher
	if err := j.link.Count(j.Env.Context, min(j.Request.Timeout, doctor.DefaultTimeout), j.Env.Now); err != nil {
		return exit.Failed(fmt.Errorf("the servers cannot be counted with this login: %w", err), "name a user of the system account with --creds FILE")
	}
	return connect.CheckVersion(j.link.Pusher.ConnectedServerVersion(), j.Contract.Broker.Floor)
}

// readOperator takes the operator from the server, because only that says which keys it trusts.
func (j *joining) readOperator() error {
	trust := j.link.Census.Connected.Trust
	if trust.System == "" {
		return exit.Failed(errors.New("this login may not ask the server for its operator"), "name a system user that may publish to "+sysapi.Ping+"VARZ")
	}
	refusal := exit.Refused(errors.New("the server trusts no operator"), "for users in its configuration, see cotalctl explain adopt")
	for _, op := range trust.Operators {
		if j.host.Signer, refusal = j.signerOf(op); refusal != nil {
			continue
		}
		if op.SystemAccount != trust.System {
			return exit.Refused(fmt.Errorf("the JWT of operator %s does not name the server's system account", op.Name),
				"name it with nsc edit operator --system-account, and give the server the new JWT")
		}
		return j.useOperator(op, trust.Tokens)
	}
	return refusal
}

// useOperator finds a JWT of the operator that names the signer: the server's, or else the store's or the directory's.
func (j *joining) useOperator(op *jwt.OperatorClaims, tokens []string) error {
	if j.Request.operator != nil {
		tokens = append(tokens, j.Request.operator.JWT)
	}
	if j.made != nil {
		tokens = append(tokens, j.made.OperatorJWT())
	}
	signer, err := j.host.Signer.PublicKey()
	if err != nil {
		return err
	}
	for _, token := range tokens {
		if c, err := jwt.DecodeOperatorClaims(token); err == nil && c.Subject == op.Subject && (signer == c.Subject || c.SigningKeys.Contains(signer)) {
			j.host.Operator, j.operator = token, c
			return nil
		}
	}
	return exit.Refused(fmt.Errorf("the server does not show the JWT of operator %s", op.Name), "name a store that has it with --operator")
}

// signerOf returns the key that signs the directory's accounts. A signing key is preferred, because it can be replaced.
func (j *joining) signerOf(op *jwt.OperatorClaims) (nkeys.KeyPair, error) {
	keys := slices.Clone(op.SigningKeys)
	if !op.StrictSigningKeyUsage {
		keys = append(keys, op.Subject)
	}
	given := cmp.Or(j.Request.operator, &Operator{})
	if own, err := jwt.DecodeOperatorClaims(given.JWT); err == nil && own.Subject != op.Subject {
		return nil, exit.Refused(fmt.Errorf("the server trusts the operator %s (%.8s), not %s (%.8s); nothing was changed",
			op.Name, op.Subject, own.Name, own.Subject), "name that one with --operator, or other servers with --server")
	}
	if j.made == nil {
		return given.Key(op, keys)
	}
	trusted := slices.Contains(keys, j.made.SignerKey())
	switch {
	case j.made.OperatorKey() != op.Subject || !trusted && given.Key == nil:
		return nil, exit.Refused(fmt.Errorf("the server does not trust %s, the key that signs the accounts of %s", j.made.SignerKey(), show.Path(j.Request.Dir)),
			"name the servers that do; if their operator has retired the key, give the directory another with --operator or --operator-key")
	case trusted && !given.OneKey:
		return j.made.OperatorSigner()
	}
	return given.Key(op, keys)
}

// replaceSigner signs a guest's accounts again, if the user has named another key of the operator, or that has retired the guest's.
func (j *joining) replaceSigner() error {
	public, err := j.host.Signer.PublicKey()
	if err != nil || j.made == nil || public == j.made.SignerKey() {
		return err
	}
	if err := j.link.CheckTrusts("", public); err != nil {
		return exit.Refused(err, "restart every server with the operator's current JWT first; nothing was changed")
	}
	j.joined = append(j.joined, provision.Action{Kind: provision.KindKey, Name: "operator key", Action: provision.Update,
		Diff: []string{j.made.SignerKey() + " → " + public + "; provision each other space of the directory too"}})
	if j.Request.PlanOnly {
		j.Servers.rekeys = true
		return nil
	}
	return Edit(j.Env, j.Request.Dir, j.Request.Timeout, func(d *keydir.Dir) error {
		all, err := d.Accounts()
		if err := cmp.Or(err, condition.Find(condition.Migrating, condition.OfDirectory(d, j.Env.Now())).Refusal()); err != nil {
			return err
		}
		held := slices.Clone(j.held)
		for _, a := range all {
			v, err := j.link.Read(j.Env.Context, a.Public)
			if err != nil {
				return connect.Explained("account "+a.Name, err)
			}
			held = append(held, v.All()...)
		}
		resign := func(r accounts.Locked) error { return r.Resign(j.host.Operator, j.host.Signer, held) }
		return WriterOf(j.Env, d, "", j.Request.Timeout).Update(j.Env.Context, resign)
	})
}

func (j *joining) readSystem() error {
	v, err := j.link.Read(j.Env.Context, j.operator.SystemAccount)
	if j.link.TakesNoPush() {
		return exit.Refused(errors.New("no server has a resolver of type full, so none can take a new account"),
			"nsc generate config --nats-resolver prints such a configuration")
	}
	if err != nil {
		return connect.Explained("the system account", err)
	}
	j.held = slice.Filter(v.All(), func(token string) bool { return token != "" })
	var newest int64
	for _, token := range j.held {
		c, err := jwt.DecodeAccountClaims(token)
		if err == nil && c.Subject == j.operator.SystemAccount && j.operator.DidSign(c) && c.IssuedAt >= newest {
			j.base, newest = token, c.IssuedAt
		}
	}
	if j.base == "" {
		return exit.Refused(fmt.Errorf("the servers lack the system account of operator %s", j.operator.Name), "push it: nsc push --all")
	}
	return nil
}

// checkFit runs the doctor's gate with the operator's login, so that servers that cannot carry the space are left as they are.
func (j *joining) checkFit() error {
	r := j.Request.Fit
	if r == nil || r.SkipDoctor != "" {
		return nil
	}
	floors, err := FloorsFor(j.Request.Dir, j.Contract, j.Topology)
	if err != nil {
		return err
	}
	answers, err := Consult(j.Env, j.link.Doctor, doctor.Options{Timeout: r.Wait, Servers: r.Servers, Clusters: r.Cluster})
	if err != nil {
		return err
	}
	report := answers.Judge(floors)
	if err := clocksAgree(report); err != nil {
		return err
	}
	report.Checks = slice.Filter(report.Checks, func(c doctor.Result) bool { return slices.Contains(GateChecks, c.ID) }) // the next run warns of the rest
	return j.Env.refuseUnfit(report)
}

// action describes the new key. That a directory has lost its key is drift.
func (j *joining) action() provision.Action {
	a := provision.Action{Kind: provision.KindKey, Name: "SYS signing key", Account: contract.SystemAccount, Action: provision.Create,
		Diff: []string{"in the system account of " + j.operator.Name + ", for the credentials " +
			strings.Join(sorted.Keys(SystemProfiles(j.Contract, j.Topology, j.Name)), ", ")}}
	if j.made != nil {
		a.Action, a.Diff = provision.Update, append(a.Diff, "it replaces "+j.made.GuestKey()+", which a server lacks")
	}
	return a
}

// addKey stores a new key before it pushes it, so that the system account never has one that nobody holds.
func (j *joining) addKey() error {
	key, public, err := j.newSigningKey()
	if err != nil {
		return err
	}
	old := ""
	if j.made != nil {
		old = j.made.GuestKey()
	}
	j.host.SystemKey = key
	if j.host.System, err = accounts.SwapKey(j.base, public, old, j.host.Signer, j.Env.Now()); err != nil {
		return err
	}
	if err := j.store(); err != nil {
		return err
	}
	if err := j.link.Push(j.Env.Context, j.host.System); err != nil {
		return connect.Explained("the system account", err)
	}
	return j.keep(public, old)
}

func (j *joining) store() error {
	if j.made != nil {
		return Edit(j.Env, j.Request.Dir, j.Request.Timeout, func(d *keydir.Dir) error {
			return WriterOf(j.Env, d, "", j.Request.Timeout).Update(j.Env.Context, func(accounts.Locked) error {
				return keydir.Rejoin(d, j.host, j.Env.Now(), j.Env.Rand)
			})
		})
	}
	ctx, cancel := context.WithTimeout(j.Env.Context, retry.Limit(j.Env.Context, j.Request.Timeout))
	defer cancel()
	_, made, err := keydir.EnsureUnderOperator(ctx, j.Request.Dir, j.host, j.dirOptions())
	if err == nil && !made {
		return exit.Failed(fmt.Errorf("another command has just made %s", show.Path(j.Request.Dir)), "run it again")
	}
	return err
}

// keep puts the key into the operator's own copy of the system account. Changes in that copy that were never pushed stay unpushed. A key
// of an earlier run is not put into a copy that was edited since: its owner may have removed it because it has leaked.
func (j *joining) keep(key, old string) error {
	if j.Request.operator == nil || j.Request.operator.Keep == nil || j.Request.PlanOnly {
		return nil
	}
	earlier := j.host.System == ""
	return j.Request.operator.Keep(func(token string) (string, error) {
		switch {
		case keydir.SignedBy(token, key):
			return token, nil
		case earlier && dateOf(token) >= dateOf(j.base):
			fmt.Fprintf(j.Env.Notes, "cotalctl: warning: the store's system account lacks the directory's key %s; after you push it, run this again\n", key)
			return token, nil
		case earlier:
			fmt.Fprintf(j.Env.Notes, "cotalctl: note: the directory's key %s is added to the store's system account\n", key)
		case token == j.base:
			return j.host.System, nil
		}
		return accounts.SwapKey(token, key, old, j.host.Signer, j.Env.Now())
	})
}

func dateOf(token string) int64 {
	var claims jwt.ClaimsData
	_ = keydir.Payload(token, &claims) // it was decoded before
	return claims.IssuedAt
}

// LostKey explains why the servers refuse a directory's system credential. It returns other errors as they are.
func LostKey(d *keydir.Dir, urls string, err error) error {
	if d == nil || !errors.Is(connect.Cause(err), nats.ErrAuthorization) {
		return err
	}
	if own, stranger := ownServers(d, urls); stranger && (own != "" || !d.Guest()) {
		return exit.Failed(cmp.Or(errors.Unwrap(err), err), "it seems to belong to another deployment, so check --server and --dir; the servers of "+
			show.Path(d.Path())+" are "+cmp.Or(own, "not on record"))
	}
	if !d.Guest() {
		return exit.Failed(cmp.Or(errors.Unwrap(err), err), "check that this address does not lead to another deployment; a server of this one may "+
			"have an earlier system account, as after a start with an empty disk and a configuration from before rotate system; "+
			"only then restart it on the output of cotalctl broker config --dir "+show.Arg(d.Path()))
	}
	spaces, _ := d.Spaces() // the hint can do without
	return exit.Failed(fmt.Errorf("the server refuses the system credentials of %s; a push of the system account from elsewhere, as by nsc push, "+
		"removes their signing key %s", show.Path(d.Path()), d.GuestKey()),
		"the space's users are not affected; add a new key with cotalctl provision space "+cmp.Or(append(spaces, "NAME")...)+
			" and --operator NAME, or --creds FILE of a system user")
}
