package jwtplan

import (
	"errors"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
)

// SignerID names a signing key of an account. Scoped is the public key of a scoped signing key, or "" for the unscoped one.
type SignerID struct{ Account, Scoped string }

// UserOrder describes the credential to mint for a user that the policy lists.
type UserOrder struct {
	credential.Order
	Token  string // the JWT, after Mint
	Signer SignerID
	tags   []string
	inbox  string
}

// tryIssuing makes an order for each user who needs a credential. One that cannot be minted stops the run before the old one is revoked.
func (r *Planner) tryIssuing() error {
	if len(r.due) == 0 {
		return nil
	}
	try, err := r.trial()
	if err != nil {
		return err
	}
	for _, u := range r.due {
		o, err := try(u)
		if err != nil {
			return err
		}
		r.Orders = append(r.Orders, o.UserOrder)
	}
	return nil
}

type triedOrder struct {
	UserOrder
	trialJWT string
}

// trial returns a function that makes the order for a user, and signs it with a throwaway key.
func (r *Planner) trial() (func(contract.User) (triedOrder, error), error) {
	issuer, err := r.trialIssuer()
	templates := map[string]*compile.Template{}
	return func(u contract.User) (triedOrder, error) {
		o, err := r.orderFor(u, templates)
		if err != nil {
			return triedOrder{}, apply.Invalid(u.Pos, "user "+u.Name, err)
		}
		issued, err := r.Minter().Issue(o.Order, issuer)
		if err != nil {
			return triedOrder{}, apply.Invalid(u.Pos, "user "+u.Name, err)
		}
		return triedOrder{o, issued.JWT}, nil
	}, err
}

func (r *Planner) trialIssuer() (*mint.Issuer, error) {
	_, account, err := keydir.NewSigningKey(r.Req.Rand)
	if err != nil {
		return nil, err
	}
	key, _, err := keydir.NewSigningKey(r.Req.Rand)
	if err != nil {
		return nil, err
	}
	return credential.IssuerFrom(key, account)
}

// orderFor uses the profile's scoped key if that can express the user's values. templates is a cache, by profile.
func (r *Planner) orderFor(u contract.User, templates map[string]*compile.Template) (o UserOrder, err error) {
	p := r.Req.Policy.Profiles[u.Profile]
	o.Order = credential.Order{Contract: r.Req.Policy, Topology: r.Topology, Profile: p, Account: r.Topology.Account(p.Name, p.Home), Name: u.Name}
	o.Marks = r.Marks
	if o.Input, err = apply.Input(r.Req.Policy, p, u.Values); err != nil {
		return o, err
	}
	if o.Seed, o.Key, err = r.keyOf(u); err != nil {
		return o, err
	}
	o.Input.UserKey, o.Signer = o.Key, SignerID{Account: o.Account}
	scope, err := credential.NewScope(r.Req.Policy, r.Topology, p, o.Input)
	if err != nil {
		return o, err
	}
	if o.inbox, err = scope.Text(p.Inbox); err != nil {
		return o, err
	}
	if k, ok := r.keys[p.Name]; ok {
		if templates[p.Name] == nil {
			if templates[p.Name], err = Template(r.Req.Policy, k); err != nil {
				return o, err
			}
		}
		o.Template, o.Signer.Scoped = templates[p.Name], k.Key
	}
	if o.tags, err = o.Tags(scope); errors.As(err, &credential.UnfitError{}) {
		o.Template, o.Signer.Scoped = nil, ""
		o.tags, err = scope.Tags()
	}
	return o, err
}

// keyOf returns the user's own key if the policy has one, else the key on the roster, else a new key.
func (r *Planner) keyOf(u contract.User) (seed []byte, public string, err error) {
	if u.Key != "" {
		if !nkeys.IsValidPublicUserKey(u.Key) {
			return nil, "", errors.New("key is not a public user key: its checksum is wrong")
		}
		return nil, u.Key, nil
	}
	if m := r.Roster.Users[u.Name]; m != nil {
		return m.Seed, m.Newest().User, nil
	}
	return r.Minter().NewUserKey()
}

// Signer signs users of an account. Revoked is that account's revocation list.
type Signer struct {
	*mint.Issuer
	Revoked jwt.RevocationList
	End     expiry.Item // see [EndOfLogins]
}

// Mint signs the ordered credentials and adds them to the roster. Store the roster before WriteFiles, so that each can be revoked.
func (r *Planner) Mint(open func(SignerID) (*Signer, error)) (err error) {
	r.Roster.Leaving = nil // the accounts already contain their revocations
	signers := map[SignerID]*Signer{}
	for n, o := range r.Orders {
		if signers[o.Signer] == nil {
			if signers[o.Signer], err = open(o.Signer); err != nil {
				return err
			}
		}
		if r.files[r.fileOf(r.due[n])], err = r.issueUser(r.due[n], &r.Orders[n], signers[o.Signer]); err != nil {
			return err
		}
	}
	return nil
}

// issueUser returns the text of the user's file.
func (r *Planner) issueUser(u contract.User, o *UserOrder, signer *Signer) ([]byte, error) {
	o.After = max(signer.Revoked[jwt.All], signer.Revoked[o.Key])
	cred, err := r.Minter().Issue(o.Order, signer.Issuer)
	if err != nil {
		return nil, err
	}
	o.Token = cred.JWT
	text := []byte(cred.JWT)
	if o.Seed != nil {
		if text, err = cred.Creds(); err != nil {
			return nil, err
		}
	}
	m := r.Roster.Users[u.Name]
	if m == nil {
		m = &keydir.Member{Seed: o.Seed, Values: u.Values}
		r.Roster.Users[u.Name] = m
	}
	alias := o.UserName()
	if alias == u.Profile { // a profile without parameters does not identify the user
		alias = ""
	}
	m.Add(keydir.Issued{User: cred.PublicKey, Account: signer.Account(), Issuer: signer.PublicKey(), Profile: u.Profile, Name: u.Name,
		Alias: alias, Tags: o.tags, IssuedAt: cred.IssuedAt, Expires: cred.Expires})
	m.RenewAt, m.Digest = cred.Expires-(cred.Expires-cred.IssuedAt)/3, Digest(text)
	written := apply.Credential{User: u.Name, Key: cred.PublicKey, File: show.Name(r.fileOf(u)), Inbox: o.inbox, Above: signer.End}
	if !mint.Unlimited(cred.IssuedAt, cred.Expires) {
		written.Expires = cred.Expires
	}
	r.written = append(r.written, written)
	return text, nil
}
