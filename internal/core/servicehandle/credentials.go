package servicehandle

import (
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// HostCredentials returns the valid credentials that cotalctl mint, and not the plane, is responsible for. See [minting.OfHost].
func (r *Resident) HostCredentials() ([]keydir.Issued, error) {
	return r.valid(func(i keydir.Issued) bool { return minting.OfHost(r.Contract, i) })
}

// Unledgered returns the valid credentials that were minted before the space had a plane, and that only the plane may issue now.
func (r *Resident) Unledgered() ([]keydir.Issued, error) {
	return r.valid(func(i keydir.Issued) bool {
		p := r.Contract.Profiles[i.Profile]
		return p != nil && record.Ledgered(p) && !minting.ByPlane(i) // Ledgered: a principal's profile
	})
}

// valid returns the recorded credentials for which keep returns true. It omits credentials that are expired or revoked, or whose key was removed.
func (r *Resident) valid(keep func(keydir.Issued) bool) (found []keydir.Issued, err error) {
	issued, err := r.Dir.Issued(r.Name, r.env.Now())
	issued = slice.Filter(issued, keep)
	if err != nil || len(issued) == 0 {
		return nil, err
	}
	for _, name := range r.Topology.Accounts {
		account, err := r.loaded().Account(name)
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
