package main

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// world is a contract in one topology, with the compiled sets of its profiles.
type world struct {
	c        *contract.Contract
	topology *contract.Topology
	space    string
	bases    []*base // in the order of profiles, samples and accounts
	accounts []string
}

// base is the unmutated set of one sample of a profile in one account.
type base struct {
	profile *contract.Profile
	sample  string
	input   compile.Input
	account string
	grants  []compile.Grant // the grants of the rows, without closing denies
	set     *compile.PermissionSet
	holder  audit.Holder
}

func (b *base) String() string {
	return fmt.Sprintf("%s (%s) in %s", b.profile.Name, b.sample, b.account)
}

// newWorld compiles every sample of every profile.
func newWorld(c *contract.Contract, topology *contract.Topology) (*world, error) {
	w := &world{c: c, topology: topology, space: compile.SpaceParam, accounts: append(slices.Clone(topology.Accounts), contract.SystemAccount)}
	if g := c.Grammars[compile.SpaceParam]; g != nil {
		w.space = compile.SampleText(g, 0)
	}
	for _, profile := range sorted.Values(c.Profiles) {
		for _, s := range compile.Samples(c, profile, w.space, 0) {
			bases, err := w.sample(profile, s)
			if err != nil {
				return nil, fmt.Errorf("%s, topology %s: profile %s (%s): %w", c.Name, topology.Name, profile.Name, s.Name, err)
			}
			w.bases = append(w.bases, bases...)
		}
	}
	return w, nil
}

func (w *world) sample(profile *contract.Profile, s compile.Sample) ([]*base, error) {
	scope, err := compile.NewScope(w.c, w.topology, profile, s.Input)
	if err != nil {
		return nil, err
	}
	var out []*base
	for _, account := range compile.Accounts(w.c, w.topology, profile) {
		b := &base{profile: profile, sample: s.Name, input: s.Input, account: account, holder: audit.NewHolder(scope, profile)}
		if b.grants, err = compile.Resolve(scope, account); err != nil {
			return nil, err
		}
		if b.set, err = w.seal(profile.Name, account, b.grants, nil); err != nil {
			return nil, err
		}
		out = append(out, b)
	}
	return out, nil
}

// seal closes and minimizes grants as the compiler does. If edit is set, it runs between the two steps.
func (w *world) seal(profile, account string, grants []compile.Grant, edit func([]compile.Grant) []compile.Grant) (*compile.PermissionSet, error) {
	closed, err := compile.Close(grants)
	if err != nil {
		return nil, err
	}
	if edit != nil {
		closed = edit(closed)
	}
	set := &compile.PermissionSet{Contract: w.c.Name, Profile: profile, Space: w.space, Topology: w.topology.Name, Account: account}
	set.Pub, set.Sub = compile.Minimize(closed)
	return set, nil
}

// config returns the audit configuration for this world.
func (w *world) config() audit.Config {
	return audit.Config{Contract: w.c, Topology: w.topology.Name, Space: w.space}
}

// errors audits a set. It drops findings that the profile's rows waive permanently, because they exist without any mutant.
func (w *world) errors(judge *audit.Judge, h audit.Holder, set *compile.PermissionSet) ([]audit.Finding, error) {
	found, err := judge.Set(h, set)
	for _, row := range w.c.Rows {
		for _, waiver := range row.Waivers {
			if waiver.Forever && row.Holds(set.Profile) {
				found = slices.DeleteFunc(found, func(f audit.Finding) bool { return f.Code == waiver.Code && slices.Contains(f.Rows, row.ID) })
			}
		}
	}
	return found, err
}

// in returns the base of a profile's first sample in an account; nil where it has no credential there.
func (w *world) in(profile, account string) *base {
	return slice.Find(w.bases, func(b *base) bool { return b.profile.Name == profile && b.account == account })
}

// of returns the first base of a profile, or nil.
func (w *world) of(profile string) *base {
	return slice.Find(w.bases, func(b *base) bool { return b.profile.Name == profile })
}
