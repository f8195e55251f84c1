package keydir

import (
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// Activation returns a token that lets importer import one subject of a private export. The exporter's signing key signs it.
func (d *Dir) Activation(space, account, importer string, subject jwt.Subject, kind jwt.ExportType, now time.Time) (string, error) {
	key, exporter, err := d.SigningKey(space, account)
	if err != nil {
		return "", err
	}
	defer key.Wipe()
	return SignActivation(key, exporter.Public, importer, subject, kind, now)
}

// SignActivation returns the activation token with which importer can import a private export. key is a key of the exporter.
func SignActivation(key nkeys.KeyPair, exporter, importer string, subject jwt.Subject, kind jwt.ExportType, now time.Time) (string, error) {
	c := jwt.NewActivationClaims(importer)
	c.Name, c.ImportSubject, c.ImportType, c.IssuerAccount = string(subject), subject, kind, exporter
	c.Type, c.Version = jwt.ActivationClaim, claimsVersion
	vr := jwt.CreateValidationResults()
	c.Validate(vr)
	if err := errors.Join(vr.Errors()...); err != nil {
		return "", fmt.Errorf("activation of %s for %s: %w", subject, importer, err)
	}
	return encode(c, &c.ClaimsData, key, now)
}

// keepTokens reuses an old activation token if the new token differs only in its time. Otherwise every run would change the account.
func keepTokens(next, had jwt.Imports) {
	for _, in := range next {
		for _, old := range had {
			sameImport := in.Account == old.Account && in.Subject == old.Subject && in.Type == old.Type
			if sameImport && sameToken(in.Token, old.Token) {
				in.Token = old.Token
			}
		}
	}
}

func sameToken(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	x, errX := jwt.DecodeActivationClaims(a)
	y, errY := jwt.DecodeActivationClaims(b)
	if errX != nil || errY != nil {
		return false
	}
	for _, c := range []*jwt.ActivationClaims{x, y} {
		c.IssuedAt, c.ID = 0, ""
	}
	return x.String() == y.String()
}
