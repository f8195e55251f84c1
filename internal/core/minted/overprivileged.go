package minted

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/compare"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Overprivileged is a valid credential with a permission or a login term (such as its lifetime) that the space's contract no longer gives.
type Overprivileged struct {
	keydir.Issued
	Name string // the name that cotalctl users prints
	Lost string // what the credential has in excess of the contract, such as "row X (publish a.b)"
}

// String describes the credential in one line.
func (o Overprivileged) String() string {
	until := "with no expiry"
	if o.Expires != credential.Never {
		until = "until " + textfmt.Stamp(time.Unix(o.Expires, 0))
	}
	return fmt.Sprintf("%s (%s) keeps %s, %s", o.Name, o.User, o.Lost, until)
}

// RevokeCommand returns the command that revokes the overprivileged credentials of a space.
func RevokeCommand(space string) string { return "cotalctl revoke --outdated --space " + space }

// OverprivilegedIn returns the credentials of a space that exceed the contract that the space was last provisioned with. It returns none
// if apply manages the space, or if the space has no stored version of its contract.
func OverprivilegedIn(d *keydir.Dir, space string, now time.Time) ([]Overprivileged, error) {
	rec, err := record.Read(d.Path(), space)
	if err != nil {
		return nil, err
	}
	stored, err := keydir.ContractsOf(rec.Dir, rec.Space)
	if err != nil || stored.Current == "" || record.ManagedByApply(rec) {
		return nil, err
	}
	if !record.BuiltIn(rec.Contract) { // pass no contract, so that it is loaded only if a credential needs it
		return OverprivilegedUnder(d, rec, nil, stored.Current, now)
	}
	next, err := record.ContractOf(rec)
	if err != nil {
		return nil, err
	}
	return OverprivilegedUnder(d, rec, next, rec.Contract, now)
}

// OverprivilegedUnder returns the credentials that exceed the contract next, whose version is given; a nil next is loaded when needed. It compiles
// each credential of another version with both contracts. For a scoped key's users, which follow the contract, only the lifetime can differ.
func OverprivilegedUnder(d *keydir.Dir, rec record.Record, next *contract.Contract, version string, now time.Time) ([]Overprivileged, error) {
	stored, err := keydir.ContractsOf(rec.Dir, rec.Space)
	storedVersions, _ := source.ReadDir(keydir.ContractPath(rec.Dir, rec.Space, "")) // "" names the folder of all versions
	if err != nil {
		return nil, err
	}
	unchanged := len(storedVersions) == 1 && stored.Current == version // the space has never had another version
	if unchanged && len(rec.Scoped) == 0 {
		return nil, nil
	}
	if record.BuiltIn(rec.Contract) && stored.Current != rec.Contract { // earlier releases recorded no version for a built-in contract
		stored.First = rec.Contract
	}
	issued, err := d.Issued(rec.Space, now)
	if err != nil {
		return nil, err
	}
	scoped := func(i keydir.Issued) bool {
		return slices.ContainsFunc(rec.Scoped, func(k keydir.ScopedKey) bool { return k.Key == i.Issuer })
	}
	mayExceed := func(i keydir.Issued) bool {
		if i.Account == d.SystemAccount() { // all spaces share the system account, and mint issues none of its users
			return false
		}
		ofOtherVersion := !unchanged && cmp.Or(i.Contract, stored.First) != version // a record without a version is of the first one
		return scoped(i) || ofOtherVersion
	}
	issued, err = StillValid(d, rec.Space, slice.Filter(issued, mayExceed))
	if err == nil && next == nil && len(issued) > 0 {
		next, err = record.ContractOf(record.AtVersion(rec, version))
	}
	if err != nil {
		return nil, err
	}
	var found []Overprivileged
	load := map[string]func() (*contract.Contract, error){} // by version; loads each once
	for _, i := range issued {
		if scoped(i) {
			if beyond := termsBeyond(next, next, i); len(beyond) > 0 {
				found = append(found, Overprivileged{i, PrintedName(next, i), strings.Join(beyond, ", ")})
			}
			continue
		}
		id := cmp.Or(i.Contract, stored.First) // the version that the credential was minted with
		if load[id] == nil {
			load[id] = sync.OnceValues(func() (*contract.Contract, error) { return record.ContractOf(record.AtEarlierVersion(rec, id)) })
		}
		earlier, err := load[id]()
		o := Overprivileged{Issued: i, Name: i.Profile, Lost: "the permissions of a version of the contract that cannot be read"}
		if err == nil {
			o.Name = PrintedName(earlier, i)
			excess := append(termsBeyond(earlier, next, i), LostBy(earlier, next, rec, i))
			o.Lost = strings.TrimSuffix(strings.Join(excess, ", "), ", ") // LostBy may return ""
		}
		if o.Lost != "" {
			found = append(found, o)
		}
	}
	return found, nil
}

// termsBeyond lists the login terms of a credential that exceed its profile in next. The credential was minted with the contract earlier.
func termsBeyond(earlier, next *contract.Contract, i keydir.Issued) (beyond []string) {
	if earlier.Profiles[i.Profile] == nil || next.Profiles[i.Profile] == nil {
		return nil
	}
	terms := contract.LoginTerms(earlier.Profiles[i.Profile])
	terms.Lifetime = 0 // unlimited, unless the credential expires; its own lifetime counts, not the profile's
	if i.Expires != credential.Never {
		terms.Lifetime = time.Duration(i.Expires-i.IssuedAt) * time.Second
	}
	exceeded := contract.Exceeded(terms, next.Profiles[i.Profile])
	for _, term := range terms.List() {
		if slices.Contains(exceeded, term.Key) {
			beyond = append(beyond, fmt.Sprintf("its %s (%s)", term.Key, cmp.Or(strings.Join(term.Values, " "), "unlimited")))
		}
	}
	return beyond
}

// LostBy names each row that gives a credential more in the contract earlier than in the contract next, or returns "". Earlier releases did not
// record a credential's parameters, so LostBy uses sample values for such a record.
func LostBy(earlier, next *contract.Contract, rec record.Record, i keydir.Issued) string {
	p := earlier.Profiles[i.Profile]
	if p == nil {
		return ""
	}
	if next.Profiles[i.Profile] == nil {
		return "the removed profile " + i.Profile
	}
	inputs := []compile.Input{jwtplan.Fixed(keydir.ScopedKey{Params: i.Values}, rec.Space, nil)} // the recorded parameters
	if i.Contract == "" {                                                                        // a record of an earlier release
		inputs = slice.Map(compile.Samples(earlier, p, rec.Space, 0), func(s compile.Sample) compile.Input { return s.Input })
	}
	var lost []string
	conditional := false // one of the named rows depends on the parameters
	named := map[*contract.Row]bool{}
	addRow := func(format string, g compile.Grant) {
		if !named[g.Row] {
			named[g.Row] = true
			conditional = conditional || len(g.Row.When)+len(g.Row.Each) > 0
			lost = append(lost, fmt.Sprintf(format, g.Row.ID, g.Dir, g.Entry.Pattern))
		}
	}
	compared := false // earlier has compiled at least one of the inputs
	for _, in := range inputs {
		in.UserKey = i.User
		had, err := grantsUnder(earlier, rec.Topology, i.Profile, in)
		if err != nil {
			continue
		}
		compared = true
		has, err := grantsUnder(next, rec.Topology, i.Profile, in)
		if err != nil {
			return "the permissions for parameters that profile " + i.Profile + " no longer takes"
		}
		for _, account := range sorted.Keys(had) {
			for _, excess := range compare.Grants(has[account], had[account]) {
				if excess.Deny == nil {
					addRow("row %s (%s %s)", excess.Allow)
				} else {
					addRow("what row %s now denies (%s %s)", *excess.Deny)
				}
			}
		}
	}
	if !compared {
		return "permissions that cannot be compiled again from its record"
	}
	if conditional && i.Contract == "" {
		lost = append(lost, "unless its parameters, which were not recorded, left that out")
	}
	return strings.Join(lost, ", ")
}

// grantsUnder calls [needs.Grants] with the topology of the given name.
func grantsUnder(c *contract.Contract, topology, profile string, in compile.Input) (map[string][]compile.Grant, error) {
	t, ok := c.Topology(topology)
	if !ok {
		return nil, fmt.Errorf("%s has no topology %q", c.Name, topology)
	}
	return needs.Grants(c, t, profile, in)
}
