package space

import (
	"errors"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/apply/target"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/mint"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// signerID names a signing key: a scoped one, or for "" the account's own.
type signerID struct{ account, scoped string }

// userOrder is the credential that a listed user is to get.
type userOrder struct {
	Order
	signer signerID
	tags   []string
	inbox  string
}

// tryIssuing makes an order for each user who is due, and signs it with a key that nobody trusts. So what cannot be minted stops the
// run before the old credential is revoked.
func (r *Rollout) tryIssuing() error {
	if len(r.due) == 0 {
		return nil
	}
	_, account, err := trust.NewSigningKey(r.s.env.Rand)
	if err != nil {
		return err
	}
	key, _, err := trust.NewSigningKey(r.s.env.Rand)
	if err != nil {
		return err
	}
	issuer, err := IssuerFrom(key, account)
	if err != nil {
		return err
	}
	templates := map[string]*compile.Template{}
	for _, u := range r.due {
		o, err := r.orderFor(u, templates)
		if err == nil {
			_, err = r.s.env.Issue(o.Order, issuer)
		}
		if err != nil {
			return apply.Invalid(u.Pos, "user "+u.Name, err)
		}
		r.orders = append(r.orders, o)
	}
	return nil
}

// orderFor uses the profile's scoped key if that can express the user's values. templates is a cache, by profile.
func (r *Rollout) orderFor(u contract.User, templates map[string]*compile.Template) (o userOrder, err error) {
	s, p := r.s, r.s.contract.Profiles[u.Profile]
	o.Order = Order{Contract: s.contract, Topology: s.topology, Profile: p, Account: s.topology.Account(p.Name, p.Home), Name: u.Name}
	if o.Input, err = apply.Input(s.contract, p, u.Values); err != nil {
		return o, err
	}
	if o.Seed, o.Key, err = r.keyOf(u); err != nil {
		return o, err
	}
	o.Input.UserKey, o.signer = o.Key, signerID{account: o.Account}
	scope, err := NewScope(s.contract, s.topology, p, o.Input)
	if err != nil {
		return o, err
	}
	if o.inbox, err = scope.Text(p.Inbox); err != nil {
		return o, err
	}
	if k, ok := s.info.ScopedKey(p.Name); ok {
		if templates[p.Name] == nil {
			if templates[p.Name], err = s.template(k, nil); err != nil {
				return o, err
			}
		}
		o.Template, o.signer.scoped = templates[p.Name], k.Key
	}
	if o.tags, err = o.Order.tags(scope); errors.As(err, &unfitError{}) {
		o.Template, o.signer.scoped = nil, ""
		o.tags, err = scope.Tags()
	}
	return o, err
}

// keyOf is the holder's own key, else the one on the roster, else a new one.
func (r *Rollout) keyOf(u contract.User) (seed []byte, public string, err error) {
	if u.Key != "" {
		return nil, u.Key, nil
	}
	if m := r.roster.Users[u.Name]; m != nil {
		return m.Seed, m.Newest().User, nil
	}
	return r.s.env.newUserKey()
}

type userSigner struct {
	*mint.Issuer
	revoked jwt.RevocationList
}

func (s *Space) userSigner(id signerID) (*userSigner, error) {
	var (
		key nkeys.KeyPair
		acc *trust.Account
		err error
	)
	if account := trust.AccountID(s.topology.Accounts, id.account); id.scoped == "" {
		key, acc, err = s.dir.SigningKey(s.name, account)
	} else {
		key, acc, _, err = s.dir.ScopedSigner(s.name, account, id.scoped)
	}
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	issuer, err := IssuerFrom(key, acc.Public)
	return &userSigner{issuer, acc.Claims.Revocations}, err
}

// issueUsers mints the orders. They are on the roster before any file holds them, so each can be revoked.
func (r *Rollout) issueUsers() (err error) {
	signers, files := map[signerID]*userSigner{}, map[string][]byte{}
	for n, o := range r.orders {
		if signers[o.signer] == nil {
			if signers[o.signer], err = r.s.userSigner(o.signer); err != nil {
				return err
			}
		}
		if files[r.fileOf(r.due[n])], err = r.issueUser(r.due[n], o, signers[o.signer]); err != nil {
			return err
		}
	}
	return target.InTurn(r.writeRoster, func() error { return r.writeFiles(files) }, r.removeEndedFiles)
}

// issueUser returns the text of the user's file.
func (r *Rollout) issueUser(u contract.User, o userOrder, signer *userSigner) ([]byte, error) {
	o.After = max(signer.revoked[jwt.All], signer.revoked[o.Key])
	cred, err := r.s.env.Issue(o.Order, signer.Issuer)
	if err != nil {
		return nil, err
	}
	text := []byte(cred.JWT)
	if o.Seed != nil {
		if text, err = cred.Creds(); err != nil {
			return nil, err
		}
	}
	m := r.roster.Users[u.Name]
	if m == nil {
		m = &trust.Member{Seed: o.Seed, Values: u.Values}
		r.roster.Users[u.Name] = m
	}
	alias := o.userName()
	if alias == u.Profile { // without values, nothing says that it is the same user
		alias = ""
	}
	m.Add(trust.Issued{User: cred.PublicKey, Account: signer.Account(), Issuer: signer.PublicKey(), Profile: u.Profile, Name: u.Name,
		Alias: alias, Tags: o.tags, IssuedAt: cred.IssuedAt, Expires: cred.Expires})
	m.RenewAt, m.Digest = cred.Expires-(cred.Expires-cred.IssuedAt)/3, digest(text)
	r.written = append(r.written, apply.Credential{User: u.Name, Key: cred.PublicKey, File: r.fileOf(u), Expires: cred.Expires, Inbox: o.inbox})
	return text, nil
}

func (r *Rollout) writeRoster() error { return r.s.dir.WriteRoster(r.s.name, r.roster, r.s.env.Now()) }
