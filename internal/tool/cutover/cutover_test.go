package cutover

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe/sandbox"
)

func shipped() *Cut { return must.Get(Load(record.Choice{Default: "cotal-v0.5"}, record.Record{})) }

// widest returns the subjects of all rows of a profile, widened to all identities by replacing everything from the first parameter on with
// ">". A row without its own subject gets all of the server's subjects.
func widest(c *contract.Contract, t *contract.Topology, p *contract.Profile) map[string][]subject.Pattern {
	rows, eval := map[string][]subject.Pattern{}, compile.NewEvaluator(c, t)
	for _, row := range c.Rows {
		if row.Deny || !row.Holds(p.Name) || !row.In(t.Name) {
			continue
		}
		if row.Op.Subject.IsZero() || row.Op.Kind == contract.OpAPI || row.Op.Kind == contract.OpSystem {
			rows[row.ID] = []subject.Pattern{"$JS.>", "$KV.>", "$SYS.>"}
			continue
		}
		if row.Op.Subject.Source == "{P}.{plane}.>" { // its placeholder is no identity
			for _, plane := range row.Each[0].Literals {
				rows[row.ID] = append(rows[row.ID], subject.Pattern("cotal.main."+plane.Text.Source+".>"))
			}
			continue
		}
		for _, form := range must.Get(eval.Forms(compile.Site{Profile: p, Space: "main", Each: row.Each, When: row.When}, row.Op.Subject)) {
			text := ""
			for _, seg := range form {
				if text += seg.Text; seg.Name != "" && strings.HasPrefix(text, "_INBOX_") {
					text += "any"
				} else if seg.Name != "" {
					text = text[:strings.LastIndex(text, ".")+1] + ">"
					break
				}
			}
			rows[row.ID] = append(rows[row.ID], subject.Widen(subject.Pattern(text)))
		}
	}
	return rows
}

func TestWholeMatricesAreDisjoint(t *testing.T) {
	t.Parallel()
	c := shipped()
	others := []subject.Pattern{"cotal.main.chat.>", "cotal.main.inst.>", "cotal.main.svc.>", "cotal.main.doctor.>"}
	for _, topology := range c.New.Topologies {
		s := c.surface(must.Get(grantee.NewContract(c.New, topology.Name, "main")), "space")
		var all []subject.Pattern
		for _, p := range c.New.Profiles {
			all = append(all, slices.Concat(sorted.Values(widest(c.New, topology, p))...)...)
		}
		for _, store := range s.stores.All {
			all = append(all, store.Captures...)
		}
		all = slices.DeleteFunc(all, func(p subject.Pattern) bool { return !subject.Overlaps(p, "cotal.>") || subject.CoveredBy(p, others) })
		for _, p := range all {
			if !subject.CoveredBy(p, s.planes) {
				t.Errorf("%s: %s is in no declared plane", topology.Name, p)
			}
		}
		var got []string
		for _, p := range c.Old.Profiles {
			for row, grants := range widest(c.Old, c.Old.Topologies[0], p) {
				for _, rail := range append(all, s.planes...) {
					if slices.ContainsFunc(grants, func(g subject.Pattern) bool { return subject.Overlaps(g, rail) }) {
						got = deputy.Union(got, p.Name+" "+row)
					}
				}
			}
		}
		if d := cmp.Diff([]string{"admin ADMIN-SPACE", "manager MANAGE-PUBLISH", "manager MANAGE-SUBSCRIBE"}, got); d != "" || len(all) < 100 {
			t.Errorf("%s: old rows that overlap one of %d subjects (-want +got):\n%s", topology.Name, len(all), d)
		}
		t.Logf("%s: %d subjects", topology.Name, len(all))
	}
}

// TestClassifyWithoutContractTag takes every profile of both contracts as earlier releases minted it, and the old ones without any tag.
func TestClassifyWithoutContractTag(t *testing.T) {
	t.Parallel()
	c := shipped()
	old, next := must.Get(newMatcher(c.Old)), must.Get(newMatcher(c.New))
	for class, of := range map[string]*contract.Contract{Old: c.Old, New: c.New} {
		placed := must.Get(grantee.NewContract(of, "", "main"))
		for _, p := range of.Profiles {
			want := class
			if slices.Contains([]string{"observer", "doctor", "claims-pusher"}, p.Name) {
				want = Both
			}
			for u := range placed.Samples(p, 2) {
				if class == Old {
					u.Set = nil
				} else { // do the same as mint; only a new credential can have a nonce that is not its user key
					for i, e := range u.May.Sub.Allow {
						if strings.HasPrefix(string(e.Pattern), "_INBOX_") {
							u.May.Sub.Allow[i].Pattern = subject.Pattern("_INBOX_U" + strings.Repeat("A", 55) + ".>")
						}
					}
				}
				if got := c.classify(u, old, next); got.Class != want || !slices.Contains(got.Profiles, p.Name) {
					t.Errorf("%s %s: got %s %v, want %s", of.Name, p.Name, got.Class, got.Profiles, want)
					break
				}
			}
		}
	}
}

func TestOtherCredentials(t *testing.T) {
	t.Parallel()
	const twoToken = "cotal.main.ctl.manager.local.a,cotal.main.inst.*.*.local.a,cotal.main.chat.local.a.team"
	c := shipped()
	for _, tt := range []struct{ name, pub, sub, tag, want string }{
		{"two-token sender", twoToken, "_INBOX_a.>", "", "old CHAT-TWO-TOKEN CHAT-HISTORY REPLY"},
		{"with a rail in a queue", twoToken, "cotal.main.ep.one.> q", "", "old ep CHAT-TWO-TOKEN CHAT-HISTORY REPLY"},
		{"another application", "orders.>", "_INBOX.>", "", "unknown"},
		{"a false tag", "cotal.main.ep.>", "a", "cotal-v0.5", "unknown ep"},
		{"a store by its API", "$JS.API.STREAM.MSG.GET.KV_cotal_auth_main", "a", "", "unknown auth REPLY"},
	} {
		may := jwt.Permissions{Pub: jwt.Permission{Allow: strings.Split(tt.pub, ",")}, Sub: jwt.Permission{Allow: []string{tt.sub}}}
		u := &inventory.User{May: inventory.NewPowers(may), Tags: map[string]string{contract.Tag: tt.tag}}
		r := must.Get(c.Check(&inventory.Estate{Users: []*inventory.User{u}}, NewSpace{Space: "main"}))
		err := r.Show(t.Context(), sandbox.Options{Wait: time.Minute, Now: time.Now, Rand: rand.Reader})
		got := r.Credentials[0].Class
		for _, o := range slices.Concat(r.Credentials[0].Errors, r.Credentials[0].Notes) {
			got += " " + o.Name
		}
		if d := cmp.Diff(tt.want, got); d != "" || err != nil || len(r.Disagreements) > 0 {
			t.Errorf("%s: %v %v (-want +got):\n%s", tt.name, err, r.Disagreements, d)
		}
	}
}
