package space

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// Unledgered returns the credentials that were minted before the space had a plane, still work, and would now come from the plane.
// The plane tags its own with their key.
func (r *Resident) Unledgered() (found []trust.Issued, err error) {
	issued, err := r.Dir.Issued(r.Name, r.env.Now())
	issued = slices.DeleteFunc(issued, func(i trust.Issued) bool {
		p := r.Contract.Profiles[i.Profile]
		return p == nil || !Ledgered(p) || slices.Contains(i.Tags, "credential:"+i.User)
	})
	if err != nil || len(issued) == 0 {
		return nil, err
	}
	for _, name := range r.Topology.Accounts {
		account, err := r.Dir.Account(r.Name, trust.AccountID(r.Topology.Accounts, name))
		if err != nil {
			return nil, err
		}
		for _, i := range issued {
			if account.Claims.SigningKeys.Contains(i.Issuer) && !jwtplan.IsRevoked(account.Claims.Revocations, i) {
				found = append(found, i)
			}
		}
	}
	return found, nil
}
