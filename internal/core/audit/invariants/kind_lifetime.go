package invariants

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

var lifetime = &Kind{
	Fix:         "declare a lifetime, or name the profile in the invariant's only:",
	NoSubjects:  true,
	title:       func(inv *contract.Invariant) string { return may("be of lifetime class "+inv.Class, inv.By) },
	alsoHolders: func(*Rule) bool { return true },
	jwt:         livesTooLong,
	declared:    declaredLifetimes,
}

func livesTooLong(j *run, r *Rule, u *inventory.User) string {
	if u.JWT == nil || u.IsSentinel() {
		return ""
	}
	forever, lives := u.JWT.Expires == 0, u.JWT.Expires-u.JWT.IssuedAt
	switch {
	case forever && r.Class == contract.LifetimeNone && (len(r.By) > 0 && !r.heldBy(j.Grantee) || r.Trust != "" && j.Trust() != r.Trust):
		if len(r.By) == 0 {
			return "never expires, which is for profiles of trust " + r.Trust
		}
		return "never expires, which is for " + only(r.By)
	case r.Max == 0 || j.Profile == nil || j.Profile.Lifetime.Class != r.Class:
	case forever:
		return fmt.Sprintf("never expires, but the invariant allows at most %s", r.Max)
	case lives > int64(r.Max.Seconds()):
		return fmt.Sprintf("lives %d seconds, but the invariant allows at most %s", lives, r.Max)
	}
	return ""
}

func declaredLifetimes(c *grantee.Contract, r *Rule) (hits []checks.Hit) {
	for _, p := range sorted.Values(c.Profiles) {
		report := func(says string) { hits = append(hits, checks.Hit{Subject: p.Name, At: p.Pos, Says: says}) }
		switch longest := max(p.Lifetime.Default, p.Lifetime.Max); {
		case r.Class != p.Lifetime.Class || len(r.Profiles) > 0 && !slices.Contains(r.Profiles, p.Name):
		case len(r.By) > 0 && !slices.Contains(r.By, p.Name):
			report("is of lifetime class " + r.Class + ", which is for " + only(r.By))
		case r.Trust != "" && p.Trust != r.Trust:
			report(fmt.Sprintf("is of lifetime class %s and of trust %s, but the invariant requires %s", r.Class, p.Trust, r.Trust))
		case r.Max > 0 && longest > r.Max:
			report(fmt.Sprintf("may live %s, but the invariant allows at most %s", longest, r.Max))
		}
	}
	return hits
}
