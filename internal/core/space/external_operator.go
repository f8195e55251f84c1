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
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// Operator is an external operator, under which a directory creates its accounts. [keydir.Dir.Guest] reports whether a directory has one.
//
// Such a directory holds two keys, and the methods of [keydir.Dir] name them as follows:
//   - The signer (SignerKey) is a key of the operator, and signs the directory's accounts. It may be the operator's root key (OperatorKey).
//   - The system key (GuestKey) is a signing key in the operator's system account, and signs the directory's system credentials.
type Operator struct {
	// Key returns the first of the keys whose seed is at hand. op is the operator that the servers trust.
	Key        func(op *jwt.OperatorClaims, keys []string) (nkeys.KeyPair, error)
	KeyIsNamed bool          // the user has named the key
	JWT        string        // the operator's own copy, or ""
	Store      string        // the absolute path of its folder in an nsc store, or ""
	Login      []nats.Option // of a system user; nil takes Request.Creds
	// EditStore, if not nil, passes the operator's own copy of the system account through edit, so that its next push undoes nothing.
	EditStore func(edit func(token string) (string, error)) error
}

// joining puts a signing key of the directory into the system account of servers that run already.
type joining struct {
	space *Space
	made  *keydir.Dir    // nil if the directory does not exist yet
	link  *accounts.Link // to the servers, with a system user of the operator
}

// trustedOperator is the operator that the servers trust, with the key that signs the directory's accounts.
type trustedOperator struct {
	claims *jwt.OperatorClaims
	token  string // a JWT of the operator that names the signer
	signer nkeys.KeyPair
}

// systemJWTs are the JWTs that the servers have for the system account.
type systemJWTs struct {
	all    []string
	newest string
}

// Join puts the directory under the external operator of [Under]. If the directory is under such an operator already, Join replaces a key
// that the servers no longer trust. It returns the plan lines of these changes. Everything that can refuse comes before the first change.
func Join(s *Space) ([]provision.Action, error) {
	req := s.Request
	made, err := record.OpenIfMade(req.Dir)
	mayRejoin := made != nil && made.Guest() && req.Creds != "" && req.Server != "" // with a system user, a guest can replace its system key
	switch {
	case err != nil:
		return nil, err
	case req.operator == nil && !mayRejoin: // the usual case: there is nothing to join
		return nil, CheckDirMade(req)
	case made != nil && !made.Guest():
		return nil, exit.Refused(fmt.Errorf("%s has an operator of its own", show.Path(req.Dir)), "name a new directory with --dir")
	case req.Server == "":
		return nil, exit.Usage(errors.New("an existing operator needs its servers"), "name them with --server URL")
	}
	if err := s.CheckNoSystemProfile(); err != nil {
		return nil, err
	}
	nc, err := loginToOperator(s)
	if err != nil {
		return nil, err
	}
	j := joining{s, made, &accounts.Link{Pusher: nc, Doctor: nc}}
	defer j.link.Close()
	op, err := j.readOperator()
	if err != nil {
		return nil, err
	}
	defer op.signer.Wipe()
	return j.join(op)
}

// join signs the accounts again if the signer has changed. It adds a new system key if the directory is new, or if a server lacks its key.
func (j joining) join(op trustedOperator) ([]provision.Action, error) {
	s := j.space
	system, err := j.readSystem(op.claims)
	if err != nil {
		return nil, err
	}
	actions, err := j.replaceSigner(op, system)
	if err != nil {
		return nil, err
	}
	if len(actions) > 0 && s.Request.PlanOnly { // the accounts still have the old signature
		s.Servers.rekeys = true
	}
	lacksKey := func(token string) bool { return !keydir.ListsSigningKey(token, j.made.GuestKey()) }
	if j.made != nil && !slices.ContainsFunc(system.all, lacksKey) {
		return actions, j.catchUpNscStore(op, system)
	}
	if err := j.checkFit(); err != nil {
		return nil, err
	}
	if signer, _ := op.signer.PublicKey(); j.made == nil && signer == op.claims.Subject {
		fmt.Fprintf(s.Env.Notes, "cotalctl: warning: the directory gets the root key of operator %s; a signing key could be replaced\n",
			op.claims.Name)
	}
	actions = append(actions, j.keyAction(op.claims.Name))
	if s.Request.PlanOnly {
		return actions, nil
	}
	return actions, j.addKey(op, system)
}

// loginToOperator connects as a user of the external operator's system account.
func loginToOperator(s *Space) (*nats.Conn, error) {
	to := NewDialer(s.Env, s.Loaded, s.Request)
	if s.Request.Creds != "" {
		return to.systemFile(s.Request.Creds)
	}
	if s.Request.operator.Login == nil {
		return nil, exit.Usage(errors.New("the operator's key alone cannot log in"), "name a user of its system account with --creds FILE")
	}
	nc, err := to.Dial(unknownSize, s.Request.operator.Login...)
	if errors.Is(connect.Cause(err), nats.ErrAuthorization) {
		return nil, exit.Refused(errors.New("the server refuses a system user of that operator; nothing was changed"),
			"name the operator that it trusts; if this is the one, push its system account, or log in with --creds")
	}
	return nc, err
}

// readOperator takes the operator from the server, because only the server knows which keys it trusts. The caller wipes the signer.
func (j joining) readOperator() (none trustedOperator, err error) {
	s := j.space
	if err := j.link.Count(s.Env.Context, min(s.Request.Timeout, doctor.DefaultTimeout), s.Env.Now); err != nil {
		return none, exit.Failed(fmt.Errorf("the servers cannot be counted with this login: %w", err),
			"name a user of the system account with --creds FILE")
	}
	if err := connect.CheckVersion(j.link.Pusher.ConnectedServerVersion(), s.Contract.Broker.Floor); err != nil {
		return none, err
	}
	trust := j.link.Census.Connected.Trust
	if trust.System == "" {
		return none, exit.Failed(errors.New("this login may not ask the server for its operator"),
			"name a system user that may publish to "+sysapi.Ping+"VARZ")
	}
	refusal := exit.Refused(errors.New("the server trusts no operator"), "for users in its configuration, see cotalctl explain adopt")
	for _, op := range trust.Operators {
		signer, err := j.signerOf(op)
		if err != nil {
			refusal = err
			continue
		}
		found, err := j.withSigner(op, signer)
		if err != nil {
			signer.Wipe()
		}
		return found, err
	}
	return none, refusal
}

// withSigner finds a JWT of the operator that names the signer: the server's JWT, or else the nsc store's or the directory's.
func (j joining) withSigner(op *jwt.OperatorClaims, signer nkeys.KeyPair) (none trustedOperator, err error) {
	trust := j.link.Census.Connected.Trust
	if op.SystemAccount != trust.System {
		return none, exit.Refused(fmt.Errorf("the JWT of operator %s does not name the server's system account", op.Name),
			"name it with nsc edit operator --system-account, and give the server the new JWT")
	}
	tokens := slices.Clone(trust.Tokens)
	if given := j.space.Request.operator; given != nil {
		tokens = append(tokens, given.JWT)
	}
	if j.made != nil {
		tokens = append(tokens, j.made.OperatorJWT())
	}
	public, err := signer.PublicKey()
	if err != nil {
		return none, err
	}
	for _, token := range tokens {
		c, err := jwt.DecodeOperatorClaims(token)
		if err == nil && c.Subject == op.Subject && (public == c.Subject || c.SigningKeys.Contains(public)) {
			return trustedOperator{c, token, signer}, nil
		}
	}
	return none, exit.Refused(fmt.Errorf("the server does not show the JWT of operator %s", op.Name), "name a store that has it with --operator")
}

// signerOf returns the signer to use under op: the directory's own, unless the user has named a key or op no longer trusts that signer.
// Among the user's keys, a signing key is preferred to the root key, because it can be replaced.
func (j joining) signerOf(op *jwt.OperatorClaims) (nkeys.KeyPair, error) {
	keys := slices.Clone(op.SigningKeys)
	if !op.StrictSigningKeyUsage {
		keys = append(keys, op.Subject)
	}
	given := cmp.Or(j.space.Request.operator, &Operator{})
	if own, err := jwt.DecodeOperatorClaims(given.JWT); err == nil && own.Subject != op.Subject {
		return nil, exit.Refused(fmt.Errorf("the server trusts the operator %s (%.8s), not %s (%.8s); nothing was changed",
			op.Name, op.Subject, own.Name, own.Subject), "name that one with --operator, or other servers with --server")
	}
	if j.made == nil { // Join accepts a new directory only if the user has given an operator, so given.Key is set
		return given.Key(op, keys)
	}
	otherOperator := j.made.OperatorKey() != op.Subject
	trusted := slices.Contains(keys, j.made.SignerKey())
	irreplaceable := !trusted && given.Key == nil // the operator has retired the signer, and the user offers no other key
	switch {
	case otherOperator || irreplaceable:
		return nil, exit.Refused(fmt.Errorf("the server does not trust %s, the key that signs the accounts of %s",
			j.made.SignerKey(), show.Path(j.space.Request.Dir)),
			"name the servers that do; if their operator has retired the key, give the directory another with --operator or --operator-key")
	case trusted && !given.KeyIsNamed: // the directory keeps its signer
		return j.made.OperatorSigner() // the key pair of SignerKey
	}
	return given.Key(op, keys)
}

// replaceSigner signs the directory's accounts again, if the operator's key is no longer the key that has signed them. The user may have
// named another key, or the operator may have retired the old key. It returns the plan line of that change.
func (j joining) replaceSigner(op trustedOperator, system systemJWTs) ([]provision.Action, error) {
	env := j.space.Env
	req := j.space.Request
	public, err := op.signer.PublicKey()
	if err != nil || j.made == nil || public == j.made.SignerKey() {
		return nil, err
	}
	if err := j.link.CheckTrusts(noAccount, public); err != nil {
		return nil, exit.Refused(err, "restart every server with the operator's current JWT first; nothing was changed")
	}
	actions := []provision.Action{{Kind: provision.KindKey, Name: "operator key", Action: provision.Update,
		Diff: []string{j.made.SignerKey() + " → " + public + "; provision each other space of the directory too"}}}
	if req.PlanOnly {
		return actions, nil
	}
	return actions, Edit(env, req.Dir, req.Timeout, func(d *keydir.Dir) error {
		all, err := d.Accounts()
		if err := cmp.Or(err, condition.Find(condition.Migrating, condition.OfDirectory(d, env.Now())).Refusal()); err != nil {
			return err
		}
		serverJWTs := slices.Clone(system.all)
		for _, a := range all {
			versions, err := j.link.Read(env.Context, a.Public)
			if err != nil {
				return connect.Explained("account "+a.Name, err)
			}
			serverJWTs = append(serverJWTs, versions.All()...)
		}
		resign := func(r accounts.Locked) error { return r.Resign(op.token, op.signer, serverJWTs) }
		return WriterOf(env, d, noSpace, req.Timeout).Update(env.Context, resign)
	})
}

// readSystem reads the system account from the servers. The newest JWT is chosen among those that the operator has signed.
func (j joining) readSystem(op *jwt.OperatorClaims) (system systemJWTs, err error) {
	versions, err := j.link.Read(j.space.Env.Context, op.SystemAccount)
	if j.link.TakesNoPush() {
		return system, exit.Refused(errors.New("no server has a resolver of type full, so none can take a new account"),
			"nsc generate config --nats-resolver prints such a configuration")
	}
	if err != nil {
		return system, connect.Explained("the system account", err)
	}
	system.all = slice.Filter(versions.All(), func(token string) bool { return token != "" })
	var latest int64
	for _, token := range system.all {
		c, err := jwt.DecodeAccountClaims(token)
		if err == nil && c.Subject == op.SystemAccount && op.DidSign(c) && c.IssuedAt >= latest {
			system.newest = token
			latest = c.IssuedAt
		}
	}
	if system.newest == "" {
		return system, exit.Refused(fmt.Errorf("the servers lack the system account of operator %s", op.Name), "push it: nsc push --all")
	}
	return system, nil
}

// checkFit runs the doctor's required checks with the operator's login, so that servers that cannot carry the space are left as they are.
func (j joining) checkFit() error {
	s := j.space
	r := s.Request.Fit
	if r == nil || r.SkipDoctor != "" {
		return nil
	}
	floors, err := FloorsFor(s.Request.Dir, s.Contract, s.Topology)
	if err != nil {
		return err
	}
	answers, err := Consult(s.Env, j.link.Doctor, doctor.Options{Timeout: r.Wait, Servers: r.Servers, Clusters: r.Cluster})
	if err != nil {
		return err
	}
	report := answers.Judge(floors)
	if err := clocksAgree(report); err != nil {
		return err
	}
	required := func(c doctor.Result) bool { return slices.Contains(GateChecks, c.ID) }
	report.Checks = slice.Filter(report.Checks, required) // the doctor's next run warns of the other checks
	return s.Env.refuseUnfit(report)
}

// keyAction returns the plan line of the new system key. For an existing directory the action is an update, so that a plan reports drift.
func (j joining) keyAction(operator string) provision.Action {
	s := j.space
	a := provision.Action{Kind: provision.KindKey, Name: "SYS signing key", Account: contract.SystemAccount, Action: provision.Create,
		Diff: []string{"in the system account of " + operator + ", for the credentials " +
			strings.Join(sorted.Keys(SystemProfiles(s.Contract, s.Topology, s.Name)), ", ")}}
	if j.made != nil {
		a.Action = provision.Update
		a.Diff = append(a.Diff, "it replaces "+j.made.GuestKey()+", which a server lacks")
	}
	return a
}

// addKey makes a new system key in place of any old one, and gives it to the directory, the servers and the nsc store. The directory is
// first, so that the system account never has a key whose seed is lost.
func (j joining) addKey(op trustedOperator, system systemJWTs) error {
	env := j.space.Env
	key, public, err := j.space.newSigningKey()
	if err != nil {
		return err
	}
	old := ""
	if j.made != nil {
		old = j.made.GuestKey()
	}
	pushed, err := accounts.SwapKey(system.newest, public, old, op.signer, env.Now())
	if err != nil {
		return err
	}
	if err := j.writeDirectory(keydir.ExternalOperator{Operator: op.token, Signer: op.signer, System: pushed, SystemKey: key}); err != nil {
		return err
	}
	if err := j.link.Push(env.Context, pushed); err != nil {
		return connect.Explained("the system account", err)
	}
	return j.editNscStoreIfLacking(public, func(token string) (string, error) {
		if token == system.newest {
			return pushed, nil
		}
		return accounts.SwapKey(token, public, old, op.signer, env.Now()) // the copy's own changes stay unpushed
	})
}

// writeDirectory makes the directory under the operator, or gives the existing directory its new key.
func (j joining) writeDirectory(operator keydir.ExternalOperator) error {
	s := j.space
	if j.made != nil {
		return Edit(s.Env, s.Request.Dir, s.Request.Timeout, func(d *keydir.Dir) error {
			return WriterOf(s.Env, d, noSpace, s.Request.Timeout).Update(s.Env.Context, func(accounts.Locked) error {
				return keydir.Rejoin(d, operator, s.Env.Now(), s.Env.Rand)
			})
		})
	}
	ctx, cancel := context.WithTimeout(s.Env.Context, retry.Limit(s.Env.Context, s.Request.Timeout))
	defer cancel()
	_, made, err := keydir.EnsureUnderOperator(ctx, s.Request.Dir, operator, dirOptions(s))
	if err == nil && !made {
		return exit.Failed(fmt.Errorf("another command has just made %s", show.Path(s.Request.Dir)), "run it again")
	}
	return err
}

// catchUpNscStore adds the system key of an earlier run to the nsc store's copy of the system account. A copy that is at least as new as
// the servers' JWT gets only a warning, because its owner may have removed the key after a leak.
func (j joining) catchUpNscStore(op trustedOperator, system systemJWTs) error {
	env := j.space.Env
	key := j.made.GuestKey()
	replacedKey := j.made.FormerGuestKey()
	return j.editNscStoreIfLacking(key, func(token string) (string, error) {
		if issuedAt(token) >= issuedAt(system.newest) {
			fmt.Fprintf(env.Notes, "cotalctl: warning: the store's system account lacks the directory's key %s; "+
				"after you push it, run this again\n", key)
			return token, nil
		}
		fmt.Fprintf(env.Notes, "cotalctl: note: the directory's key %s is added to the store's system account\n", key)
		return accounts.SwapKey(token, key, replacedKey, op.signer, env.Now())
	})
}

// editNscStoreIfLacking passes the nsc store's JWT of the system account through edit, if it lacks key. Without a store, or in a plan,
// it does nothing.
func (j joining) editNscStoreIfLacking(key string, edit func(token string) (string, error)) error {
	req := j.space.Request
	if req.operator == nil || req.operator.EditStore == nil || req.PlanOnly {
		return nil
	}
	return req.operator.EditStore(func(token string) (string, error) {
		if keydir.ListsSigningKey(token, key) {
			return token, nil
		}
		return edit(token)
	})
}

func issuedAt(token string) int64 {
	var claims jwt.ClaimsData
	_ = keydir.Payload(token, &claims) // it was decoded before
	return claims.IssuedAt
}
