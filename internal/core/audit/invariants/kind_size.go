package invariants

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

var size = &Kind{
	Fix:        "narrow the profile, or split its permissions over several credentials",
	NoSubjects: true,
	title: func(inv *contract.Invariant) string {
		return fmt.Sprintf("a JWT of %s has at most %d bytes", some(inv.Profiles, "any profile"), inv.Bytes)
	},
	jwt: func(j *run, r *Rule, u *inventory.User) string {
		n := u.Size
		if j.Source == grantee.Sample { // a sample has no JWT, so compute the size
			tags, err := j.Scope.Tags()
			if err == nil {
				n, err = mint.Size(u.Set, j.Profile, tags)
			}
			j.Contract.Fail(err)
		}
		if n <= r.Bytes {
			return ""
		}
		return fmt.Sprintf("the JWT has %d bytes, but the invariant allows at most %d", n, r.Bytes)
	},
}
