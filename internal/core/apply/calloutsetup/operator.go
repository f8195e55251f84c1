package calloutsetup

import (
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
)

// SentinelConfig is the file in the output folder that sets default_sentinel.
const SentinelConfig = "sentinel.conf"

// Stored is the callout state found in a space directory or an nsc store.
type Stored struct {
	Record   keydir.Callout
	Callout  *jwt.AccountClaims            // nil if the account is not made yet
	Accounts map[string]*jwt.AccountClaims // keyed by the contract's account name
	Names    map[string]string             // the target's names of these accounts, where they differ
}

// Operator is the planned callout setup for servers in operator mode, which use JWTs.
type Operator struct {
	*Secrets
	Record      keydir.Callout // the record to store after this run
	newSentinel bool
}

// ForOperator plans the callout for servers in operator mode: the service's keys, its user, the sentinels, and the record of the keys.
func ForOperator(req Request, plan *Plan, had Stored) (*Operator, error) {
	if had.Callout == nil {
		had.Callout = &jwt.AccountClaims{}
	}
	if had.Callout.Subject == "" && had.Record.Answer != "" || had.Callout.HasExternalAuthorization() && had.Record.Answer == "" {
		return nil, exit.Refused(fmt.Errorf("%s has lost the callout's account or its %s", plan.Target, keydir.CalloutFile),
			"restore it from a backup")
	}
	s, err := open(req, plan, had.Callout.Subject, had.Record.Answer != "")
	if err != nil {
		return nil, err
	}
	if s.replaced {
		plan.Note("logins through the callout are disconnected, and new ones fail until callout serve runs with the new keys")
	}
	withdrawn := had.withdrawn(s.Issuer(), had.Callout)
	s.updateSigners(had.Names, func(name string) calloutkeys.Signer {
		old, account := s.keys.Accounts[name], had.Accounts[name]
		if old.Account != account.Subject {
			return calloutkeys.Signer{Account: account.Subject, Seed: s.newSeed(nkeys.PrefixByteAccount)}
		}
		withdrawn = withdrawn || had.withdrawn(calloutkeys.Public(old.Seed), account)
		return old
	})
	if withdrawn {
		return nil, exit.Refused(fmt.Errorf("%s holds a key that was replaced or removed from its account", req.Out.Path(calloutkeys.KeysFile)),
			rotateHint)
	}
	o := &Operator{Secrets: s}
	o.planRecord(had.Record)
	o.planSentinels(had)
	return o, s.err
}

// withdrawn reports whether a key must not be put back into an account, because it may have leaked.
func (had Stored) withdrawn(key string, account *jwt.AccountClaims) bool {
	return slices.Contains(had.Record.Retired, key) ||
		!had.Record.Unfinished && slices.Contains(had.Record.Keys(), key) && !account.SigningKeys.Contains(key)
}

func (o *Operator) planRecord(old keydir.Callout) {
	o.Record = keydir.Callout{Schema: keydir.CalloutSchema, Answer: o.Issuer(), Signers: map[string]string{}}
	for name, signer := range o.keys.Accounts {
		o.Record.Signers[name] = calloutkeys.Public(signer.Seed)
	}
	current := o.Record.Keys()
	o.Record.Retired = slices.DeleteFunc(old.Keys(), func(key string) bool { return key == "" || slices.Contains(current, key) })
	if old.Unfinished {
		o.plan.Change("~ the last run did not finish")
	}
}

// planSentinels keeps sentinels that still work, even when the service's keys are rotated, because every client has a copy.
func (o *Operator) planSentinels(had Stored) {
	path := o.req.Out.Path(calloutkeys.SentinelFile)
	text, _ := target.ReadFile(path) // an unreadable file is written again
	token, _ := jwt.ParseDecoratedJWT(text)
	if _, err := jwt.ParseDecoratedUserNKey(text); err != nil || !o.works(token, had.Callout, false) {
		o.newSentinel = true
		o.plan.Change("+ %s: for all clients; it has no permissions and never expires", path)
	}
	if !o.req.MQTT {
		if had.Record.Sentinel != "" {
			o.plan.Change("- default_sentinel: no rule grants an MQTT profile")
		}
		return
	}
	if o.works(had.Record.Sentinel, had.Callout, true) {
		o.Record.Sentinel = had.Record.Sentinel
	}
	path = o.req.Out.Path(SentinelConfig)
	if text, _ := target.ReadFile(path); string(text) != o.sentinelSetting() {
		o.plan.Change("+ %s: default_sentinel, which MQTT clients need", path)
	}
}

func (o *Operator) sentinelSetting() string {
	return fmt.Sprintf("default_sentinel: %q\n", o.Record.Sentinel)
}

func (o *Operator) works(sentinel string, account *jwt.AccountClaims, bearer bool) bool {
	c, err := jwt.DecodeUserClaims(sentinel)
	return err == nil && account.DidSign(c) && !account.IsClaimRevoked(c) && c.Expires == 0 && c.BearerToken == bearer &&
		slices.Equal(c.AllowedConnectionTypes, o.sentinel(c.Subject, bearer).AllowedConnectionTypes)
}

func (o *Operator) user(name, key string) *jwt.UserClaims {
	c := jwt.NewUserClaims(key)
	c.Name, c.IssuerAccount = name, o.keys.Callout.Account
	c.AllowedConnectionTypes.Add(jwt.ConnectionTypeStandard, jwt.ConnectionTypeWebsocket)
	return c
}

func (o *Operator) sentinel(key string, bearer bool) *jwt.UserClaims {
	c := o.user("sentinel", key)
	c.Pub.Deny, c.Sub.Deny, c.BearerToken = []string{">"}, []string{">"}, bearer
	if bearer {
		c.AllowedConnectionTypes.Add(jwt.ConnectionTypeMqtt, jwt.ConnectionTypeMqttWS)
	} else if o.req.Leaf {
		c.AllowedConnectionTypes.Add(jwt.ConnectionTypeLeafnode, jwt.ConnectionTypeLeafnodeWS)
	}
	return c
}

// Delegate edits c, the claims of the callout's own account, so that the server hands its logins to the callout service.
func (o *Operator) Delegate(c *jwt.AccountClaims) {
	c.Authorization = jwt.ExternalAuthorization{AuthUsers: []string{o.User()}, XKey: o.Curve()}
	for _, signer := range sorted.Values(o.keys.Accounts) {
		c.Authorization.AllowedAccounts.Add(signer.Account)
	}
	c.Limits.JetStreamLimits, c.Limits.DisallowBearer, c.Limits.LeafNodeConn = jwt.JetStreamLimits{}, !o.req.MQTT, 0
	if o.req.Leaf {
		c.Limits.LeafNodeConn = jwt.NoLimit
	}
}

// Commit signs the users, and stores the files, the record and the accounts, in this order. sentinelKey is a signing key of the
// callout's account that the service does not get.
func (o *Operator) Commit(account string, sentinelKey nkeys.KeyPair, record func(keydir.Callout) error, accounts func() error) error {
	o.keys.Callout.Account = account
	mark := func(unfinished bool) func() error {
		return func() error {
			o.Record.Unfinished = unfinished
			return record(o.Record)
		}
	}
	return target.InTurn(o.signService, func() error { return o.signSentinels(sentinelKey) }, o.Write, mark(true), accounts, mark(false))
}

// signService signs the service's user JWT with the key that signs callout answers, so rotating that key disconnects the old service.
func (o *Operator) signService() error {
	key, err := nkeys.FromSeed([]byte(o.keys.Callout.Seed))
	if err != nil || o.keys.UserJWT != "" {
		return err
	}
	c := o.user("callout", o.User())
	c.Pub.Allow, c.Sub.Allow = []string{Answers}, []string{Requests}
	o.keys.UserJWT, err = keydir.SignUser(c, key, o.req.Now())
	return err
}

func (o *Operator) signSentinels(key nkeys.KeyPair) (err error) {
	seed, bearer := o.newSeed(nkeys.PrefixByteUser), o.newSeed(nkeys.PrefixByteUser)
	if o.err != nil {
		return o.err
	}
	if o.newSentinel {
		token, err := keydir.SignUser(o.sentinel(calloutkeys.Public(seed), false), key, o.req.Now())
		if err != nil {
			return err
		}
		if o.files[calloutkeys.SentinelFile], err = jwt.FormatUserConfig(token, []byte(seed)); err != nil {
			return err
		}
	}
	if o.req.MQTT {
		if o.Record.Sentinel == "" {
			o.Record.Sentinel, err = keydir.SignUser(o.sentinel(calloutkeys.Public(bearer), true), key, o.req.Now())
		}
		o.files[SentinelConfig] = []byte(o.sentinelSetting())
	}
	return err
}
