//go:build integration

package grants

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/audit/rego"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

const familiesRule = `# METADATA
# title: R001
# description: lists the families that an entry reaches
# custom:
#   severity: warning
package reached

import data.audit.lib

findings contains f if {
	some p in input.principals
	some e in lib.allows(p.pub)
	found := [family | some family in data.families[e.pattern]; lib.publishes(p, e, family, [])]
	f := {"principal": p.id, "entry": e.text, "message": concat(" ", array.concat(["reaches"], found))}
}
`

// regoReaches returns, by user, the families that lib.publishes finds. families has those to try for each entry.
func regoReaches(t *testing.T, config string, families map[string][]string) map[string][]string {
	dir := t.TempDir()
	audittest.WriteFile(t, filepath.Join(dir, "reached.rego"), []byte(familiesRule))
	audittest.WriteFile(t, filepath.Join(dir, "data.json"), must.Get(json.Marshal(map[string]any{"families": families})))
	rules := must.Get(rego.New(t.Context(), rego.Config{Dirs: []string{dir}}))
	found := map[string][]string{}
	for _, f := range must.Get(audit.Paths(audit.Config{Rules: rules, NoDeputies: true}, []string{config})).Findings {
		if f.Code == "R001" {
			found[nameOf(f)] = strings.Fields(f.Message)
		}
	}
	return found
}

func TestRegoFindsAcknowledgements(t *testing.T) {
	inEachDomain(t, func(t *testing.T, domain string) {
		c := newTally(t, jsmodel.ShortAck.Form, jsmodel.LongAck.Form)
		users := newGenerator(t, domain).publishers()
		uses := map[string][]jsmodel.Use{}
		families := map[string][]string{}
		family := func(use jsmodel.Use) string { return string(use.On(use.Stream, use.Consumer)) }
		for _, u := range open(t, writeConfig(t, domain, users)).Users {
			for g := range u.May.Allows(subject.Pub) {
				for _, stream := range []string{"*", "ORDERS"} {
					q := jsmodel.Query{Effects: jsmodel.Acknowledges, Stream: stream, Domains: u.Domains()}
					uses[u.Called] = slice.AppendNew(uses[u.Called], jsmodel.Uses(&u.May.Permissions, g, q)...)
				}
				entry := string(g.Pattern)
				families[entry] = slice.AppendNew(families[entry], slice.Map(uses[u.Called], family)...)
			}
		}
		users = slice.Filter(users, func(u user) bool { return len(uses[u.name]) > 0 })
		found := regoReaches(t, writeConfig(t, domain, users), families)
		for _, u := range users {
			for _, use := range uses[u.name] {
				c.check(use.Form, slices.Contains(found[u.name], family(use)), "lib.publishes misses %s for %v", family(use), u.pub)
			}
		}
	})
}
