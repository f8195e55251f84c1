package target

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// furtherAccounts returns the accounts that a policy finds by name. Its first account stays the same under any name.
func furtherAccounts(policy *contract.Contract) []string { return policy.Topologies[0].Accounts[1:] }

// rememberAway returns the versions that had an account which the policy has left. Runs need not look there, but a consumer can outlive
// its grant, and deliver again when the policy returns.
func (s *Stores) rememberAway() []*version {
	away := slices.Clone(s.history.Away)
	for _, v := range s.history.Versions {
		for _, account := range v.accounts {
			left := !slices.Contains(furtherAccounts(s.req.Policy), account)
			mayHaveConsumers := v.unchecked() || len(v.Suspects) > 0 || v.Account == account
			if !left || !mayHaveConsumers {
				continue
			}
			away = slices.DeleteFunc(away, func(other *version) bool { return other.Account == account && bytes.Equal(other.Text, v.Text) })
			away = append(away, &version{Text: v.Text, Suspects: []string{}, Until: v.Until, Account: account})
		}
	}
	return away[max(0, len(away)-maxVersions):]
}

// wasLeft reports whether the version is kept because the policy left that account. Like --conf and --nsc, it ignores case.
func (v *version) wasLeft(account string) bool { return strings.EqualFold(v.Account, account) }

// recall brings back the versions of the accounts that a policy returns to.
func (h *history) recall(policy *contract.Contract) {
	returns := func(v *version) bool { return slices.ContainsFunc(furtherAccounts(policy), v.wasLeft) }
	h.Versions = append(h.Versions, slice.Filter(h.Away, returns)...)
	h.Away = slices.DeleteFunc(h.Away, returns)
}

// leftBehind reports whether a consumer may be from before the policy left its account. A younger durable is another program's.
func (s *Stores) leftBehind(c *consumer, v *version) bool {
	if c.First || !v.wasLeft(c.Account) {
		return false
	}
	created, err := time.Parse(time.RFC3339, c.info.Created)
	older := err == nil && c.asked.Add(created.Sub(c.info.Now)).Before(v.Until)
	return !c.Durable() || older
}
