package doctorinput

import (
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/doctor"
)

func TestRevokedCredential(t *testing.T) {
	user := jwt.NewUserClaims("ann")
	user.Issuer = "shop"
	user.IssuedAt = 100
	for _, c := range []struct {
		revocations jwt.RevocationList
		want        bool
	}{
		{jwt.RevocationList{"ann": 100}, true},
		{jwt.RevocationList{jwt.All: 100}, true},
		{jwt.RevocationList{"ann": 99, jwt.All: 99, "bob": 100}, false},
	} {
		account := jwt.NewAccountClaims("shop")
		account.Revocations = c.revocations
		var got doctor.Credential
		signers{"shop": account}.judge(&got, user)
		if got.Revoked != c.want {
			t.Errorf("%v: got revoked %t, want %t", c.revocations, got.Revoked, c.want)
		}
	}
}
