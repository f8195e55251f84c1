package jwtplan

import (
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
)

// EndOfLogins returns the first expiry that ends all logins of an account, or the zero value. The servers' JWT of the operator counts, and
// the stored one only if no server has shown its own.
func EndOfLogins(links []*accounts.Link, stored *jwt.OperatorClaims, account *jwt.AccountClaims) expiry.Item {
	all := expiry.OfAccount(account)
	shown := false
	for _, l := range links {
		if l.Census == nil {
			continue
		}
		for _, s := range l.Census.Members() {
			for _, operator := range s.Operators {
				own := operator.Subject == stored.Subject
				shown = shown || own
				if end, enforced := expiry.OfOperator(operator).EndOfLogins(s.Version); own && enforced {
					all = append(all, end)
				}
			}
		}
	}
	if !shown {
		all = append(all, expiry.OfOperator(stored)...)
	}
	end, _ := all.EndOfLogins()
	return end
}
