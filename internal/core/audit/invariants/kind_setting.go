package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

var setting = &Kind{
	Fix:        "configure the resource as the invariant says, and keep the setting in its protect:",
	NoSubjects: true,
	title: func(inv *contract.Invariant) string {
		return some(inv.On, "") + " has the settings and protects the keys that are listed"
	},
	declared: func(c *grantee.Contract, r *Rule) (hits []checks.Hit) {
		for _, id := range r.On {
			res := c.Resources[id]
			if res == nil {
				continue
			}
			report := func(says string) { hits = append(hits, checks.Hit{Subject: res.ID, At: res.Pos, Says: says}) }
			for _, key := range sorted.Keys(r.Settings) {
				if got, want := res.Setting(key), r.Settings[key]; got != want {
					hits = append(hits, checks.Hit{Subject: res.ID, At: res.Pos, Was: settingDiffers(key, got, want),
						Says: settingDiffers(key, contract.Readable(key, got), contract.Readable(key, want))})
				}
			}
			if age, _ := res.Config["max_age"].(int64); time.Duration(age) < r.MinAge {
				report(settingDiffers("max_age", time.Duration(age), "a limit of at least "+r.MinAge.String()))
			}
			for _, key := range r.Protect {
				if !slices.Contains(res.Protect, key) {
					report(key + " is not protected, so provisioning does not refuse to weaken it")
				}
			}
		}
		return hits
	},
}

func settingDiffers(key string, got, want any) string {
	return fmt.Sprintf("%s is %v, but the invariant requires %v", key, cmp.Or[any](got, "none"), cmp.Or[any](want, "none"))
}
