package trust

import (
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// shutTag marks the JWT of a shut account. Only servers hold such a JWT: the directory keeps the account as it is when open.
const shutTag = "cotalctl:shut"

// IsShut reports whether an account JWT is one of [Dir.Shut].
func IsShut(token string) bool {
	c, err := jwt.DecodeAccountClaims(token)
	return err == nil && c.Tags.Contains(shutTag)
}

// newest is when the last of some JWTs was issued.
func newest(tokens ...string) (issued int64) {
	for _, token := range tokens {
		if c, err := jwt.DecodeAccountClaims(token); err == nil {
			issued = max(issued, c.IssuedAt)
		}
	}
	return issued
}

// Passage is what the tool reaches in a shut account.
type Passage struct {
	Services []string
	Out, In  string // subjects of streams, out of it and into it
}

// Shut signs a JWT of an account that takes no connection, and replaces those that the servers hold. Its users stay valid, so that they
// are told to retry. Nothing passes between it and other accounts, but for the passage, which takes a token of its signing key. The way in
// is open only to a visitor that is named; it may be nil.
func (d *Dir) Shut(token string, held []string, p Passage, visitor nkeys.KeyPair, now time.Time) (string, error) {
	c, err := jwt.DecodeAccountClaims(token)
	if err != nil {
		return "", err
	}
	c.Tags.Add(shutTag)
	c.Limits.Conn, c.Limits.LeafNodeConn, c.Limits.Exports, c.Limits.WildcardExports = 0, 0, jwt.NoLimit, true
	c.Imports, c.Mappings, c.Authorization = nil, nil, jwt.ExternalAuthorization{}
	c.Exports = jwt.Exports{{Subject: jwt.Subject(p.Out), Type: jwt.Stream, TokenReq: true}}
	for _, subject := range p.Services {
		c.Exports.Add(&jwt.Export{Subject: jwt.Subject(subject), Type: jwt.Service, TokenReq: true, ResponseThreshold: time.Hour})
	}
	if visitor != nil {
		in := &jwt.Import{Subject: jwt.Subject(p.In), Type: jwt.Stream}
		in.Account, _ = visitor.PublicKey()
		if in.Token, err = SignActivation(visitor, "", c.Subject, in.Subject, in.Type, now); err != nil {
			return "", err
		}
		c.Limits.Imports, c.Imports = jwt.NoLimit, jwt.Imports{in}
	}
	return d.signAccount(c, later(now, max(c.IssuedAt, newest(held...))))
}

func (d *Dir) signAccount(c *jwt.AccountClaims, now time.Time) (string, error) {
	c.Type, c.Version = jwt.AccountClaim, claimsVersion
	if err := validClaims(c); err != nil {
		return "", err
	}
	text, err := unsigned(c, &c.ClaimsData, d.operator.Subject, now)
	if err != nil {
		return "", err
	}
	return d.sealAsOperator(text)
}

// Visitor makes an account that imports the passage of a shut one, its services under a prefix. It is kept nowhere, and servers drop it
// when it expires. The caller wipes the key, which signs its users.
func (d *Dir) Visitor(a *Account, p Passage, prefix string, now, until time.Time, rand io.Reader) (nkeys.KeyPair, string, error) {
	key, public, err := newKey(nkeys.PrefixByteAccount, rand)
	if err != nil {
		return nil, "", err
	}
	c := jwt.NewAccountClaims(public)
	c.Name, c.Expires = a.Name+" (transfer)", until.Unix()
	harden(c)
	c.Exports.Add(&jwt.Export{Subject: jwt.Subject(p.In), Type: jwt.Stream, TokenReq: true})
	c.Imports.Add(&jwt.Import{Subject: jwt.Subject(p.Out), Type: jwt.Stream})
	for _, subject := range p.Services {
		c.Imports.Add(&jwt.Import{Subject: jwt.Subject(subject), LocalSubject: jwt.RenamingSubject(prefix + subject), Type: jwt.Service})
	}
	for _, in := range c.Imports {
		var failed error
		in.Account = a.Public
		in.Token, failed = d.Activation(a.Space, a.Account, public, in.Subject, in.Type, now)
		err = errors.Join(err, failed)
	}
	var token string
	if err == nil {
		token, err = d.signAccount(c, now)
	}
	if err != nil {
		key.Wipe()
		return nil, "", err
	}
	return key, token, nil
}

// Reopen signs an account again where the servers hold a later JWT, such as the one that shut it, and returns its JWT.
func (d *Dir) Reopen(a *Account, held []string, now time.Time) (string, error) {
	last := int64(0)
	for _, token := range held {
		if token != a.JWT {
			last = max(last, newest(token))
		}
	}
	if last < a.Claims.IssuedAt {
		return a.JWT, nil
	}
	token, err := d.signAgain(a.JWT, nil, later(now, last))
	if err == nil {
		err = d.writeMerged(a, a.follow(nil))
	}
	if err == nil {
		_, err = d.write(accountRel(a.Space, a.Account), []byte(token))
	}
	return token, err
}

// signAgain has this operator sign the claims of an account, also those that this release does not know, with more revocations.
func (d *Dir) signAgain(token string, revoked jwt.RevocationList, at time.Time) (string, error) {
	all, err := tokenEntries(token)
	if err != nil {
		return "", err
	}
	for user, since := range revoked {
		if p := (position{claim: revocations, name: user}); seconds(all[p]) < since {
			all[p] = json.Number(strconv.FormatInt(since, 10))
		}
	}
	text, err := all.unsigned(d.operator.Subject, at)
	if err != nil {
		return "", err
	}
	return d.sealAsOperator(text)
}
