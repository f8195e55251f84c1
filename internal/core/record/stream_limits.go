package record

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Adjustable reports whether a space may set a stream's max_bytes. The contract allows this if it says what the full stream does (when-full), or
// if the stream is updatable and sets both max_bytes and max_age without protecting either.
func Adjustable(r *contract.Resource) bool {
	unprotected := func(key string) bool {
		limit, _ := r.Config[key].(int64)
		return limit > 0 && !slices.Contains(r.Protect, key)
	}
	updatableStream := r.Update && !r.Bucket
	bothLimitsFree := unprotected("max_bytes") && unprotected("max_age")
	return r.WhenFull != "" || updatableStream && bothLimitsFree
}

// Limited returns the contract with a space's stream limits applied to each [Adjustable] stream. There are two exceptions. A stream keeps its
// max_bytes if the plane limits each sender instead (--shares). A stream whose when-full is refuse keeps its max_age, and if the space sets
// max_bytes, the stream discards new messages in place of old ones.
func Limited(c *contract.Contract, info keydir.SpaceInfo) *contract.Contract {
	limits := info.Limits
	if limits == (keydir.Limits{}) {
		return c
	}
	out := *c
	out.Resources = maps.Clone(c.Resources)
	for id, r := range c.Resources {
		if Adjustable(r) {
			limited := *r
			limited.Config = maps.Clone(r.Config)
			if limitedByPlane := Trimmed(r) && info.Plane && info.Shares; !limitedByPlane {
				limited.Config["max_bytes"] = cmp.Or(limits.MaxBytes, r.Config["max_bytes"].(int64))
			}
			if r.WhenFull != contract.RefuseNew {
				limited.Config["max_age"] = cmp.Or(int64(limits.MaxAge), r.Config["max_age"].(int64))
			} else if limits.MaxBytes != 0 {
				limited.Config["discard"] = "new"
			}
			out.Resources[id] = &limited
		}
	}
	return &out
}

// Trimmed reports whether a stream's when-full is trim: the stream drops its oldest messages, unless a plane limits each of its senders.
func Trimmed(r *contract.Resource) bool { return r.WhenFull == contract.Trim }
