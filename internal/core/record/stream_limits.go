package record

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Adjustable reports whether a space may set a stream's max_bytes. The contract says so with when-full, or by setting both max_bytes and
// max_age and protecting neither.
func Adjustable(r *contract.Resource) bool {
	open := func(key string) bool {
		limit, _ := r.Config[key].(int64)
		return limit > 0 && !slices.Contains(r.Protect, key)
	}
	return r.WhenFull != "" || r.Update && !r.Bucket && open("max_bytes") && open("max_age")
}

// Limited returns the contract with a space's stream limits applied.
func Limited(c *contract.Contract, info keydir.SpaceInfo) *contract.Contract {
	l := info.Limits
	if l == (keydir.Limits{}) {
		return c
	}
	out := *c
	out.Resources = maps.Clone(c.Resources)
	for id, r := range c.Resources {
		if Adjustable(r) {
			own := *r
			own.Config = maps.Clone(r.Config)
			if byPlane := Trimmed(r) && info.Plane && info.Shares; !byPlane {
				own.Config["max_bytes"] = cmp.Or(l.MaxBytes, r.Config["max_bytes"].(int64))
			}
			if r.WhenFull != contract.RefuseNew {
				own.Config["max_age"] = cmp.Or(int64(l.MaxAge), r.Config["max_age"].(int64))
			} else if l.MaxBytes != 0 {
				own.Config["discard"] = "new"
			}
			out.Resources[id] = &own
		}
	}
	return &out
}

func Trimmed(r *contract.Resource) bool { return r.WhenFull == contract.Trim }
