package invariants_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Each kind reports a finding exactly when the server admits an operation that violates the rule. The test tries every subject of up to
// five tokens.
func TestKindsAreExact(t *testing.T) {
	alphabet := []string{"t", "a", "x"}
	universe := subjects(alphabet, 5)
	c := AppContract(t)
	bound := func(text, queue string) contract.Bound {
		b := contract.Bound{Family: Tmpl(t, text)}
		if queue != "" {
			b.Queue = Tmpl(t, queue)
		}
		return b
	}
	worker := []string{"worker"}
	c.Invariants = []*contract.Invariant{
		{Code: "T101", Kind: audit.KindConfined, Profiles: worker, Within: []contract.Bound{bound("t.{owner}.>", ""), bound("x.*", ""),
			bound("a.{rooms}", "")}},
		{Code: "T102", Kind: audit.KindConfined, Profiles: worker, Families: []contract.Template{Tmpl(t, "t.>")},
			Within: []contract.Bound{bound("t.*.{owner}", "")}},
		{Code: "T103", Kind: audit.KindDenyPresent, Profiles: worker, Families: []contract.Template{Tmpl(t, "x.*.a")}},
		{Code: "T104", Kind: audit.KindNever, Direction: contract.DirSubscribe, Families: []contract.Template{Tmpl(t, "t.x.>")}},
		{Code: "T105", Kind: audit.KindPinnedToken, Families: []contract.Template{Tmpl(t, "t.x.>")}, Pinned: []int{2}},
		{Code: "T106", Kind: audit.KindIdentityToken, Families: []contract.Template{Tmpl(t, "t.>")},
			Tokens: map[int]string{1: "owner", 2: "actor"}},
		{Code: "T107", Kind: audit.KindExclusiveWrite, Families: []contract.Template{Tmpl(t, "t.*.a")}},
		{Code: "T108", Kind: audit.KindOwners, Families: []contract.Template{Tmpl(t, "x.a.>")},
			Owners: map[string][]string{contract.ActWrite: {"writer"}, contract.ActSubscribe: worker}},
	}
	publishes := map[string]func([]string) bool{
		"T101": func(s []string) bool {
			return (s[0] != "t" || len(s) < 3 || s[1] != "a") && (s[0] != "x" || len(s) != 2)
		},
		"T102": func(s []string) bool { return s[0] == "t" && len(s) > 1 && (len(s) != 3 || s[2] != "a") },
		"T106": func(s []string) bool { return s[0] == "t" && len(s) > 1 && (len(s) < 3 || s[1] != "a" || s[2] != "x") },
		"T107": func(s []string) bool { return len(s) == 3 && s[0] == "t" && s[2] == "a" },
		"T108": func(s []string) bool { return len(s) > 2 && s[0] == "x" && s[1] == "a" },
	}
	placed := Placed(t, c, "")
	r, fired, clean := rand.New(rand.NewPCG(7, 8)), map[string]int{}, map[string]int{}
	for range 3000 {
		hits, pub, perms := drawnPublisher(placed, r, append(alphabet, "*"))
		wants := map[string]bool{}
		for code, bad := range publishes {
			wants[code] = slices.ContainsFunc(universe, func(s string) bool { return perms.CanPublish(s).Allowed && bad(strings.Split(s, ".")) })
		}
		wants["T103"] = (len(pub.Allow) > 0 || len(pub.Deny) == 0) && slices.ContainsFunc(universe, func(s string) bool {
			return subject.Pattern("x.*.a").Matches(s) && !slices.ContainsFunc(perms.Pub.Deny,
				func(d subject.Entry) bool { return d.Pattern.Matches(s) })
		})
		for code, want := range wants {
			got := hitsWith(hits, code)
			if want && len(got) == 0 {
				t.Fatalf("%s: allow %q deny %q violates it, and no finding says so", code, pub.Allow, pub.Deny)
			}
			for _, f := range got {
				s := strings.Split(f.Witness, ".")
				if bad := publishes[code]; bad != nil && (!perms.CanPublish(f.Witness).Allowed || !bad(s)) || bad == nil && !want && !outsideOf(s) {
					t.Fatalf("%s: allow %q deny %q: witness %s is none", code, pub.Allow, pub.Deny, f.Witness)
				}
			}
			if len(got) > 0 {
				fired[code]++
			} else {
				clean[code]++
			}
		}
	}
	for _, code := range []string{"T101", "T102", "T103", "T106", "T107", "T108"} {
		if fired[code] < 50 || clean[code] < 50 {
			t.Errorf("%s fired %d times, clean %d times, want both often", code, fired[code], clean[code])
		}
	}
}

// outsideOf reports whether a subject has a token that is not in the test's alphabet.
func outsideOf(tokens []string) bool {
	return slices.ContainsFunc(tokens, func(t string) bool { return len(t) > 1 })
}

// subjects lists every literal subject of up to n tokens over an alphabet.
func subjects(alphabet []string, n int) []string {
	out, last := []string{}, []string{""}
	for range n {
		var next []string
		for _, prefix := range last {
			for _, t := range alphabet {
				next = append(next, strings.TrimPrefix(prefix+"."+t, "."))
			}
		}
		out, last = append(out, next...), next
	}
	return out
}

// drawnPublisher judges a worker with random publish lists.
func drawnPublisher(c *grantee.Contract, r *rand.Rand, tokens []string) ([]checks.Hit, subject.Texts, subject.Permissions) {
	pub := subject.Texts{Allow: RandomList(r, tokens), Deny: RandomList(r, tokens)}
	perms, _ := subject.Read(pub, subject.Texts{})
	return violations(publisher(c, workerTags("a", "x"), pub.Allow, pub.Deny)), pub, perms
}

// publisher is the holder of a JWT with these publish lists and no subscriptions.
func publisher(c *grantee.Contract, tags map[string]string, allow, deny []string) *grantee.Grantee {
	tags["space"] = "main"
	may := jwt.Permissions{Pub: jwt.Permission{Allow: allow, Deny: deny}, Sub: jwt.Permission{Deny: []string{">"}}}
	return grantee.New(c, &inventory.User{JWT: &jwt.UserClaims{}, Tags: tags, May: inventory.NewPowers(may)})
}

func workerTags(owner, actor string) map[string]string {
	return map[string]string{"profile": "worker", "owner": owner, "actor": actor}
}

func violations(h *grantee.Grantee) []checks.Hit {
	return invariants.Resolve(h.Contract, "main", h.Contract.Invariants...).Run(h)
}

func hitsWith(hits []checks.Hit, code string) []checks.Hit {
	return slices.DeleteFunc(slices.Clone(hits), func(h checks.Hit) bool { return h.Code != code })
}
