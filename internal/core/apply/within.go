package apply

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/compare"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Within reports whether everything that policy a allows a profile is also allowed by policy b. If that cannot be proved, it returns false.
func Within(a, b *contract.Contract, profile string) bool {
	return GrantsWithin(a, b, profile) && sameLimits(a.Profiles[profile], b.Profiles[profile])
}

// GrantsWithin is [Within] without the limits, networks and connection types.
func GrantsWithin(a, b *contract.Contract, profile string) bool {
	if a == nil || b == nil {
		return false
	}
	p, q := a.Profiles[profile], b.Profiles[profile]
	if p == nil || q == nil || keptTerms(p) != keptTerms(q) || ChangedParam(p, q) != "" || !slices.Equal(rawRows(a, profile), rawRows(b, profile)) {
		return false
	}
	for round := range 2 { // one sample value could equal a literal token by chance
		in := sampleUser(a, p, round)
		was, errA := newUser(a, p, in)
		is, errB := newUser(b, q, in)
		if errA != nil || errB != nil || was.account != is.account || compare.Grants(is.grants, was.grants) != nil {
			return false
		}
	}
	return true
}

// sampleUser gives each parameter a different value, so that swapping two parameters changes the grants.
func sampleUser(c *contract.Contract, p *contract.Profile, round int) compile.Input {
	in := compile.Input{Values: map[string]any{compile.SpaceParam: c.Name}}
	for i, param := range p.Params {
		if v, ok := compile.Samples(c, p, c.Name, 2*i+round)[0].Input.Values[param.Name]; ok {
			in.Values[param.Name] = v
		}
	}
	return in
}

// NewParams names the parameters that a profile has in next but not in old, separated by commas. It returns "" if there are none.
func NewParams(old, next *contract.Contract, profile string) string {
	if old == nil || old.Profiles[profile] == nil {
		return ""
	}
	var added []string
	for _, is := range next.Profiles[profile].Params {
		if !slices.ContainsFunc(old.Profiles[profile].Params, func(was *contract.Param) bool { return was.Name == is.Name }) {
			added = append(added, is.Name)
		}
	}
	return strings.Join(added, ", ")
}

func sameLimits(p, q *contract.Profile) bool {
	return p.Subs == q.Subs && p.MaxPayload == q.MaxPayload && slices.Equal(p.ConnTypes, q.ConnTypes) &&
		slices.Equal(p.SourceNetworks, q.SourceNetworks)
}

// keptTerms returns what the ceiling of a profile puts into a credential beside its subjects, or "".
func keptTerms(p *contract.Profile) string {
	ceiling := contract.CeilingOf(p)
	if ceiling == nil {
		return ""
	}
	kept := contract.Access{Responses: ceiling.Responses, ResponseLimits: ceiling.ResponseLimits, Terms: ceiling.Terms}
	return strings.Join(kept.Fields(strconv.Quote), " ")
}

// rawRows returns a profile's long-form rows. These are compared as text, because sample parameters may not meet their conditions.
// Their order means nothing, and changes when one moves into a set.
func rawRows(c *contract.Contract, profile string) []contract.Statement {
	rows := writtenRows(c, profile)
	slices.SortFunc(rows, func(a, b contract.Statement) int { return strings.Compare(a.Value, b.Value) })
	return rows
}

func writtenRows(c *contract.Contract, profile string) []contract.Statement {
	return slice.Filter(c.Statements, func(s contract.Statement) bool { return s.Name == profile && s.Key == "rows" })
}

// ChangedParam returns a parameter whose type or grammar differs between two versions of a profile, or "".
func ChangedParam(p, q *contract.Profile) string {
	for _, was := range p.Params {
		if slices.ContainsFunc(q.Params, func(is *contract.Param) bool { return is.Name == was.Name && !sameType(was.Type, is.Type) }) {
			return was.Name
		}
	}
	return ""
}

func sameType(a, b *contract.Type) bool {
	switch {
	case a.Kind != b.Kind:
		return false
	case a.Kind == contract.TypeList:
		return sameType(a.Elem, b.Elem)
	}
	return a.Kind == contract.TypeScalar && a.Grammar.Source == b.Grammar.Source && a.Grammar.Dotted == b.Grammar.Dotted
}

// ProfileDigest identifies what a policy gives the users of a profile. It is "" if the policy lacks the profile.
func ProfileDigest(c *contract.Contract, profile string) string {
	return profileDigest(c, profile, rawRows(c, profile))
}

// EarlierProfileDigest is what a callout of release 11778fe8 has for [ProfileDigest]. It depends on the order of the rows.
func EarlierProfileDigest(c *contract.Contract, profile string) string {
	return profileDigest(c, profile, writtenRows(c, profile))
}

func profileDigest(c *contract.Contract, profile string, rows []contract.Statement) string {
	p := c.Profiles[profile]
	if p == nil {
		return ""
	}
	sum := sha256.New()
	fmt.Fprintln(sum, p.Subs, p.MaxPayload, p.ConnTypes, p.SourceNetworks, p.Lifetime.Default, p.Lifetime.Max)
	fmt.Fprint(sum, keptTerms(p))
	for _, row := range rows {
		fmt.Fprintln(sum, row)
	}
	if u, err := newUser(c, p, sampleUser(c, p, 0)); err == nil { // a policy that does not compile is neither applied nor served
		entries := slice.Map(u.grants, func(g compile.Grant) string { return fmt.Sprint(g.Deny, g.Dir, g.Entry) })
		fmt.Fprintln(sum, u.account, sorted.Set(entries))
	}
	return hex.EncodeToString(sum.Sum(nil)[:4])
}
