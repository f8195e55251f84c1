// Package spaceservers plans a cluster of natstest that trusts a space directory.
package spaceservers

import (
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Plan describes n servers in the test's process, on the directory's configuration and with stores of their own.
func Plan(t testing.TB, d *keydir.Dir, n int) natstest.Plan {
	return natstest.Plan{
		Size:  n,
		Users: func() []natstest.Creds { return Users(t, d) },
		Config: func(at natstest.Place, store string) string {
			return string(natstest.Must(d.ServerConfig(keydir.ServerOptions{ServerName: at.Name, Port: at.Port, Store: store}))(t))
		},
	}
}

// Users signs a user with all permissions for each account that has JetStream. The directory keeps no record of them.
func Users(t testing.TB, d *keydir.Dir) (users []natstest.Creds) {
	t.Helper()
	all := jwt.Permission{Allow: jwt.StringList{">"}}
	for _, a := range natstest.Must(d.Accounts())(t) {
		if a.Claims.Limits.IsJSEnabled() {
			signer := natstest.Account{Key: natstest.Must(d.SignerOf(a, a.Signing))(t)}
			users = append(users, signer.User(t, jwt.Permissions{Pub: all, Sub: all}, func(u *jwt.UserClaims) { u.IssuerAccount = a.Public }))
		}
	}
	return users
}
