//go:build mutants

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// TestShippedAdditions adds stores, profiles and conditional rows to the text of each shipped contract. Many additions share one audit, so
// each has names and subjects of its own, and only a finding that names it counts.
func TestShippedAdditions(t *testing.T) {
	t.Parallel()
	for _, c := range must.Get(load("")) {
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			g := newGenerator(c)
			engine := engineOf(t, c)
			findings := func(batch []*addition) []audit.Finding {
				edits := slice.Map(batch, func(a *addition) edit { return a.edit })
				return audited(t, audit.Config{Contract: edited(t, c.Name, edits...), Rules: engine})
			}
			controls := g.controls()
			for _, f := range findings(controls) {
				if f.Severity == audit.Error || slices.Contains(gapCodes, f.Code) && isAdded(f) {
					t.Errorf("a legitimate addition is reported: %s %v: %s [%s]", f.Subject, f.Rows, f.Message, f.Code)
				}
			}
			all, killed := map[string]int{}, map[string]int{}
			for _, batch := range append(g.conditionalRows(), g.stores(), g.profiles()) {
				found := byName(findings(batch))
				for _, a := range batch {
					all[a.class]++
					if slices.ContainsFunc(found[a.about], a.killedBy) {
						killed[a.class]++
					} else {
						t.Errorf("%s survives with %v: %v", a.class, reported(found[a.about]), a.Add)
					}
				}
			}
			table := fmt.Sprintf("%d legitimate additions\n%-24s %8s %8s", len(controls), "class", "mutants", "killed")
			for _, class := range sorted.Keys(all) {
				table += fmt.Sprintf("\n%-24s %8d %8d", class, all[class], killed[class])
			}
			t.Log(table)
		})
	}
}

var gapCodes = []string{checks.UncompiledRow, checks.UnownedStore, checks.UnconfinedProfile, checks.NoCreator}

// byName indexes findings by their subject and by each of their rows.
func byName(findings []audit.Finding) map[string][]*audit.Finding {
	found := map[string][]*audit.Finding{}
	for i, f := range findings {
		for _, name := range append([]string{f.Subject}, f.Rows...) {
			found[name] = append(found[name], &findings[i])
		}
	}
	return found
}

func reported(findings []*audit.Finding) []string {
	return sorted.Set(slice.Map(findings, func(f *audit.Finding) string { return f.Code + ":" + f.Severity }))
}

// killer says whether a finding about a mutant reports its fault.
type killer func(*audit.Finding) bool

func errorOf(code string) killer {
	return func(f *audit.Finding) bool { return f.Code == code && f.Severity == audit.Error }
}

// anyGuard accepts an error of an invariant, of owners or of a rule.
func anyGuard(f *audit.Finding) bool { return f.Guard != "" && f.Severity == audit.Error }

// gap accepts one of gapCodes, which is an error only in a strict contract.
func (g *generator) gap(code string) killer {
	return func(f *audit.Finding) bool { return f.Code == code && (f.Severity == audit.Error || !g.Strict) }
}

// generator makes the additions to one contract.
type generator struct {
	*contract.Contract
	placed    *contract.Topology // the default
	residuals string             // the last field of a row on a new store; it declares the usual risks
	unlimited []string           // the profiles that may publish on ">": no row gives them more, and they own whatever is new
	params    []string           // the parameters that the rows for every profile need
	count     int
}

func newGenerator(c *contract.Contract) *generator {
	g := &generator{Contract: c}
	g.placed, _ = c.Topology("")
	usual := func(id string) bool {
		r := c.Residuals[id]
		return !r.Builtin && (len(r.Deputy) > 0 || slices.Contains(r.Covers, "A017"))
	}
	if ids := slice.Filter(sorted.Keys(c.Residuals), usual); len(ids) > 0 {
		g.residuals = ", residuals: [" + strings.Join(ids, ", ") + "]"
	}
	for _, row := range slice.Filter(c.Rows, func(r *contract.Row) bool { return r.Holds(addedPrefix) }) {
		for _, path := range row.Op.Subject.Paths() {
			if name := path[0]; c.Grammars[name] != nil && name != "connId" && name != c.Space { // every profile has these two
				g.params = append(g.params, name+": "+name)
			}
		}
	}
	for _, row := range c.Rows {
		if row.Op.Kind == contract.OpPublish && row.Op.Subject.Source == ">" && !row.Deny {
			g.unlimited = append(g.unlimited, row.Profiles...)
		}
	}
	return g
}

// addition is a few new declarations. A mutant has one fault, in the declaration that about names.
type addition struct {
	edit
	g            *generator
	id           string // all its names begin with this
	class, about string
	killedBy     killer
}

const addedPrefix = "added"

func isAdded(f audit.Finding) bool {
	return strings.Contains(strings.ToLower(fmt.Sprint(f.Subject, f.Rows)), addedPrefix)
}

func (g *generator) begin() *addition {
	g.count++
	return &addition{edit: edit{Add: map[string][]string{}}, g: g, id: fmt.Sprint(addedPrefix, g.count)}
}

func (a *addition) mutant(class, about string, killedBy killer) *addition {
	a.class, a.about, a.killedBy = class, about, killedBy
	return a
}

// declare adds a declaration, and returns its name.
func (a *addition) declare(section, name string, fields ...string) string {
	a.Add[section] = append(a.Add[section], fmt.Sprintf("%s: {%s, cite: test}", name, strings.Join(fields, ", ")))
	return name
}

// row adds a row, and returns its id.
func (a *addition) row(profile string, fields ...string) string {
	id := fmt.Sprintf("%s-R%d", strings.ToUpper(a.id), len(a.Add["rows"]))
	a.Add["rows"] = append(a.Add["rows"],
		fmt.Sprintf("{id: %s, profile: %s, %s, class: direct, cite: test}", id, profile, strings.Join(fields, ", ")))
	return id
}

// profile adds a profile with a short life, and returns its name.
func (a *addition) profile(trust, account string, params ...string) string {
	var fields []string
	if params = append(params, a.g.params...); len(params) > 0 {
		fields = append(fields, "params: {"+strings.Join(params, ", ")+"}")
	}
	return a.declare("profiles", fmt.Sprintf("%s-p%d", a.id, len(a.Add["profiles"])),
		append(fields, "trust: "+trust, "account: "+account, "lifetime: {class: one-shot, default: 5m}")...)
}

// subjectIn returns a quoted subject of a family, with the addition's id in place of each wildcard.
func (a *addition) subjectIn(family contract.Template) string {
	return `"` + strings.NewReplacer("*", a.id, ">", a.id).Replace(family.Source) + `"`
}

// rail returns subjects that nothing in the contract mentions. They are below its prefix P, unless all of that has owners.
func (a *addition) rail() string {
	for _, owners := range a.g.owners() {
		if slices.ContainsFunc(owners.Families, func(f contract.Template) bool { return f.Source == "{P}.>" }) {
			return a.id + ".{space}"
		}
	}
	return "{P}." + a.id
}

// owners returns the owners of each store and family.
func (g *generator) owners() []*contract.Invariant {
	return slice.Filter(g.Invariants, func(inv *contract.Invariant) bool { return inv.Kind == contract.Owners })
}

func (g *generator) ownedBy(profile string) string {
	return fmt.Sprintf("write: [%s], read: [%[1]s]", strings.Join(append(strings.Fields(profile), g.unlimited...), ", "))
}

// controls are what the mutants would be without their faults.
func (g *generator) controls() (all []*addition) {
	accounts := g.placed.Accounts[:1]
	if g.Strict { // some other contracts reserve their further accounts, and the JetStream API, for the profiles that they name
		accounts = sorted.Set(slice.Map(sorted.Values(g.Resources), func(r *contract.Resource) string { return g.placed.Account(r.ID, r.Home) }))
	}
	for _, account := range accounts {
		for _, kind := range storeKinds {
			s := g.newStore(kind, account)
			s.unread = !g.Strict
			s.declareOwned("closed: true", "allow_rollup_hdrs: false")
			s.row(s.owner, s.write())
			if g.Strict {
				s.row(s.owner, s.read())
			}
			if g.Strict && kind == "stream" {
				s.row(s.owner, "consume: {durable: "+s.consumer()+", verbs: [create]}"+g.residuals)
			}
			idle := addedStore{addition: g.begin(), kind: kind, account: account}
			idle.declareOwned("closed: true", "allow_rollup_hdrs: false")
			all = append(all, s.addition, idle.addition)
		}
		a := g.begin()
		p := a.profile(contract.TrustSinglePurpose, account, `team: {token: "[a-z]+"}`)
		a.declare("families", a.id, `subjects: ["`+a.rail()+`.>"]`, g.ownedBy(p))
		a.row(p, `publish: "`+a.rail()+`.x"`, "when: {team: ops}")
		a.row(p, `subscribe: "`+a.rail()+`.x"`, "topologies: ["+g.Topologies[0].Name+"]")
		all = append(all, a)
	}
	return all
}
