package whocan

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// AddTopologies adds the profiles that have a direct grant only in another topology of the contract, if its rows differ by topology.
func (a *Holders) AddTopologies(s *input.Input, q Question) {
	if s.Estate != nil || !slices.ContainsFunc(s.Contract.Rows, func(row *contract.Row) bool { return len(row.Topologies) > 0 }) {
		return
	}
	for _, t := range s.Contract.Topologies {
		lacksAccount := q.Account != "" && q.Account != contract.SystemAccount && !slices.Contains(t.Accounts, q.Account)
		if t == s.Contract.Placed || lacksAccount {
			continue
		}
		other, err := canIn(s, t, q)
		if err != nil {
			other = &Holders{Partial: []string{fmt.Sprintf("topology %s could not be asked: %v", t.Name, err)}}
		}
		a.Partial = deputy.Union(a.Partial, other.Partial...)
		a.Complete = a.Complete && other.Complete
		for _, h := range other.Holders {
			direct := slice.Filter(a.Holders, func(known *Grantee) bool { return !known.Indirect })
			if !h.Indirect && !slices.ContainsFunc(direct, h.sameGrants) {
				h.Topology = t.Name
				a.Holders = slices.Insert(a.Holders, len(direct), h)
			}
		}
	}
}

func (h *Grantee) sameGrants(other *Grantee) bool {
	return h.Profile == other.Profile && h.Ways[0].Grant == other.Ways[0].Grant
}

func canIn(s *input.Input, t *contract.Topology, q Question) (*Holders, error) {
	placed, err := input.Open(audit.Config{Contract: s.Contract.Contract, Topology: t.Name, Space: s.Contract.SampleSpace, Now: s.Now})
	if err != nil {
		return nil, err
	}
	return Can(placed, q)
}
