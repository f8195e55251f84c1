package checks

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// inherent lists, for each key of a policy, the checks that its documented grants always trigger. The author cannot avoid these findings,
// so they are not reported. The table does not apply to long-form rows or to entries that no row grants.
var inherent = map[string][]string{
	"consume": {"A014", "A015", "A018", "A019"},
	"read":    {"A014", "A016", "A017", "A018", "A021"},
	"kv":      {"A014", "A016", "A017", "A018", "A020", "A021", "A024"}, // A020: a put in another domain goes below its API prefix
	"object":  {"A014", "A016", "A017", "A018", "A020", "A021", "A024"},
	"inspect": {"A016", "A018"},
	"manage":  {"A014", "A015", "A016", "A017", "A018", "A021", "A070"},
}

// inPolicyTerms keeps the hits that the author of a policy can act on, and rewords them in the terms of a policy.
func (s *Set) inPolicyTerms(hits []Hit) (kept []Hit) {
	admin := s.AdminRow()
	tightened := contract.IsTightened(s.Contract.Contract, s.Profile)
	for _, hit := range hits {
		switch {
		case hit.Code == NotAsCompiled:
			hit.Fix = "mint it again, after cotalctl apply if the policy has changed; revoke this one"
			if !hit.Grant.Deny {
				hit.Says = "the policy does not let profile " + s.Profile.Name + " " + hit.Grant.Dir.Verb() + " this"
			}
		case admin != nil && hit.Code == AllowAll:
			hit.Severity, hit.At = Warning, admin.Pos
			hit.Fix = "keep admin: true for people, with a short expires:, and name what programs may do"
		case admin != nil && hit.Code != Unjudged, hit.Code == Residual, hit.DeclaredBy != "", s.isInherent(hit):
			continue
		case tightened && s.fromKeys(hit, contract.KeyUse) && hit.Code != AllowAll: // the loader warns of use as a whole
			continue
		case hit.Code == "A070" && len(hit.Rows) == 0 && s.Profile != nil: // A011 reports the entry
			continue
		case hit.Code == "A070":
			hit.Says = "can make the server publish on any subject of its account, by a grant that no key of the policy gives"
			hit.Fix = "say what it is for with a key of the policy, such as manage:, or remove the grant"
		case hit.Code == "A024" && s.fromKeys(hit, "publish", "request"):
			hit.Severity, hit.At = Warning, s.policyLine(hit.Grant)
			hit.Fix = "remove that setting from the stream, unless its publishers may be trusted with all of its subjects"
		case hit.Code == "A033" && s.fromKeys(hit, "serve"):
			hit.Says, hit.At = "serve lets it write to the shared inbox of any client, asked or not", s.policyLine(hit.Grant)
			hit.Fix = "give its requesters a private inbox"
		}
		if tightened && s.isGrantedError(hit) {
			hit.Severity = Warning // its login could do that before, and refusing the policy would leave it more
		}
		kept = append(kept, hit)
	}
	return kept
}

// isGrantedError reports whether a hit is an error about what the profile's own lines grant.
func (s *Set) isGrantedError(hit Hit) bool {
	granted := len(hit.Rows) > 0 || s.Source == grantee.Compiled || s.Source == grantee.Sample
	return granted && hit.Code != NotAsCompiled && hit.Severity == Error
}

func (s *Set) isInherent(hit Hit) bool {
	var keys []string
	for _, key := range sorted.Keys(inherent) {
		if slices.Contains(inherent[key], hit.Code) {
			keys = append(keys, key)
		}
	}
	if hit.Code == "A034" && hit.Grant == subject.Allow(subject.Pub, "_R_.>") { // the answers of an exported service
		keys = append(keys, "serve")
	}
	if hit.Code == "A007" { // only a literal gets past the loader
		keys = []string{"publish", "request", "subscribe", "serve", "deny"}
	}
	return s.fromKeys(hit, keys...)
}

// fromKeys reports whether the hit's entry comes from one of the given policy keys, such as "kv", and from no long-form row.
func (s *Set) fromKeys(hit Hit, keys ...string) (found bool) {
	for _, id := range hit.Rows {
		row := s.Contract.Row[id]
		if row == nil || row.Short == "" {
			return false
		}
		found = found || slices.Contains(keys, row.Short)
	}
	return found
}

// policyLine returns the position of the policy line that grants an entry. It is zero if the contract is not a policy.
func (s *Set) policyLine(g subject.Grant) problem.Pos {
	if rows := s.Rows[g]; s.Contract.IsPolicy() && len(rows) > 0 && s.Contract.Row[rows[0]] != nil {
		return s.Contract.Row[rows[0]].Pos
	}
	return problem.Pos{}
}

// policyWarnings reports the warnings of the policy loader, such as a request that no profile serves.
func policyWarnings(ctx *Context, _ []*grantee.Grantee) (hits []Hit) {
	for _, w := range ctx.Contract.Warnings {
		who, says := w.About, strings.TrimPrefix(w.What, "profile "+w.About+": ")
		hits = append(hits, Hit{Subject: cmp.Or(who, ctx.Contract.Name), Says: says, At: w.Pos, Fix: w.Hint})
	}
	return hits
}
