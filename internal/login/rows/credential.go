package rows

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/login"
)

// Credential is the parsed credential of the user that reads required rows.
type Credential struct {
	Options []nats.Option
	Claims  *jwt.UserClaims // nil for a seed
	Expires time.Time       // zero if it never expires
	Due     bool            // half of its lifetime has passed
}

// ParseCredential parses a .creds file, or an nkey seed for a server without JWTs. Its errors never quote the text.
func ParseCredential(rules *login.Rules, text []byte, now time.Time) (c Credential, err error) {
	pair, err := jwt.ParseDecoratedUserNKey(text)
	if err != nil {
		return c, errors.New("it is neither a .creds file nor a user's nkey seed")
	}
	key, err := pair.PublicKey()
	if err != nil {
		return c, err
	}
	g, err := rules.Apply(rules.Reader, nil, login.Connection{UserKey: key})
	if err != nil {
		return c, err
	}
	token, _ := jwt.ParseDecoratedJWT(text)
	claims, err := jwt.DecodeUserClaims(token)
	if err != nil {
		return Credential{Options: []nats.Option{nats.Nkey(key, pair.Sign), nats.CustomInboxPrefix(g.Inbox)}}, nil
	}
	if !slices.Contains(claims.Tags, "profile:"+g.Profile.Name) {
		return c, errors.New("it is not a credential of profile " + g.Profile.Name)
	}
	c.Claims = claims
	if claims.Expires != 0 {
		c.Due = 2*now.Unix() >= claims.IssuedAt+claims.Expires
		if c.Expires = time.Unix(claims.Expires, 0); !c.Expires.After(now) {
			return c, fmt.Errorf("it expired at %s", c.Expires.UTC().Format(time.RFC3339))
		}
	}
	c.Options = []nats.Option{nats.UserJWT(func() (string, error) { return token, nil }, pair.Sign),
		nats.CustomInboxPrefix(cmp.Or(connect.Inbox(claims.Sub, key, g.Inbox), g.Inbox))}
	return c, nil
}

// CredentialHint says how to get the reader's credential.
func CredentialHint(rules *login.Rules) string {
	return "give --reader-creds a credential of profile " + rules.Reader.Profile.Name + "; see cotalctl explain callout/logins#required-entries"
}
