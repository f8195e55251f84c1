package keydir

import (
	"encoding/base64"
	"errors"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// shrink returns a readable version of an account JWT that an earlier release stored although it was too large. No server can have loaded
// that JWT. The result has its revocations and the scoped keys whose seeds were stored. Those keys allow nothing, until the next command
// that writes the account gives them their templates again.
func (d *Dir) shrink(token string) (string, error) {
	c := &jwt.AccountClaims{Account: jwt.Account{SigningKeys: jwt.SigningKeys{}}}
	if err := Payload(token, c); err != nil {
		return "", err
	}
	dot := strings.LastIndexByte(token, '.')
	signature, _ := base64.RawURLEncoding.DecodeString(token[dot+1:]) // a damaged signature fails the check below
	issuer, err := nkeys.FromPublicKey(c.Issuer)
	signedByOperator := err == nil && d.operator.DidSign(c) && issuer.Verify([]byte(token[:dot]), signature) == nil
	if !signedByOperator {
		return "", errors.New("the JWT is too large, and the operator did not sign it")
	}
	none := jwt.Permission{Deny: jwt.StringList{">"}}
	for key, scope := range c.SigningKeys {
		if user, scoped := scope.(*jwt.UserScope); scoped {
			user.Template.Permissions = jwt.Permissions{Pub: none, Sub: none}
			if stored, err := d.HasSeed(key); err != nil {
				return "", err
			} else if !stored {
				c.SigningKeys.Remove(key)
			}
		}
	}
	text, err := unsigned(c, &c.ClaimsData, d.SignerKey(), Date{Time: time.Unix(c.IssuedAt, 0)})
	if err != nil {
		return "", err
	}
	return d.sealAsOperator(text)
}
