package inventory

import (
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// FoundPowers returns the permissions of an access.
func FoundPowers(a contract.Access) *Powers {
	p := jwt.Permissions{Pub: jwt.Permission{Allow: a.Publish.Allow, Deny: a.Publish.Deny}, Sub: jwt.Permission{Allow: a.Subscribe.Allow, Deny: a.Subscribe.Deny}}
	if a.Responses {
		p.Resp = new(jwt.ResponsePermission(a.ResponseLimits))
	}
	return NewPowers(p)
}

// AsFound returns the users that a policy has as found.
func AsFound(c *contract.Contract) (users []*User) {
	for _, f := range contract.AsFound(c) {
		users = append(users, &User{Origin: Origin{Name: f.Name, At: f.Pos}, Label: f.Name, May: FoundPowers(f.Access),
			Types: f.ConnectionTypes, found: &f.Terms, Login: Login{Account: f.Account}})
	}
	return users
}
