package main

import (
	"hash/fnv"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// perTrust sets how many profiles of each trust class receive an entry of another profile.
var perTrust = []struct {
	trust string
	n     int
}{{contract.TrustUntrusted, 3}, {contract.TrustSinglePurpose, 2}, {contract.TrustProvisioning, 1}, {contract.TrustSystem, 1}, {contract.TrustSealed, 1}}

// targets picks profiles of every trust class that do not have the row, preferring those with a credential in the entry's account. The
// choice depends only on the row. So all rows together cover most profiles, and every run picks the same.
func (p *planner) targets(b *base, row *contract.Row) []*contract.Profile {
	var out []*contract.Profile
	for _, class := range perTrust {
		var here, elsewhere []*contract.Profile
		for _, profile := range sorted.Values(p.w.c.Profiles) {
			switch {
			case profile.Trust != class.trust || row.Holds(profile.Name) || p.w.of(profile.Name) == nil:
			case p.w.in(profile.Name, b.account) != nil:
				here = append(here, profile)
			default:
				elsewhere = append(elsewhere, profile)
			}
		}
		all := append(rotate(here, row.ID), rotate(elsewhere, row.ID)...)
		out = append(out, all[:min(class.n, len(all))]...)
	}
	return out
}

// rotate rotates a list by the hash of a text.
func rotate(list []*contract.Profile, by string) []*contract.Profile {
	if len(list) == 0 {
		return nil
	}
	h := fnv.New32a()
	h.Write([]byte(by))
	at := int(h.Sum32() % uint32(len(list)))
	return slices.Concat(list[at:], list[:at])
}
