package checks

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/holder"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// unservedRequests finds the "request" lines of a policy that no profile serves and no stream acknowledges.
func (s *Set) unservedRequests() (hits []Hit) {
	if !s.Contract.IsPolicy() || s.Profile == nil {
		return nil
	}
	for _, row := range s.Contract.Rows {
		if row.Short != "request" || row.Op.Kind != contract.OpPublish || !row.Holds(s.Profile.Name) {
			continue
		}
		if text := row.Op.Subject.Source; !strings.HasPrefix(text, "$SYS.") && !s.answered(s.subjectsOf(row)) {
			hits = append(hits, Hit{Rows: []string{row.ID}, At: row.Pos, Says: "requests " + text + ", which no profile serves",
				Fix: "add serve: " + text + " to the profile that answers, and an export if that is in another account"})
		}
	}
	return hits
}

// answered looks in the holder's account and in those from which it imports the service.
func (s *Set) answered(request subject.Pattern) bool {
	own := s.accountOf(s.Profile)
	for _, share := range s.Contract.Space(s.Contract.SampleSpace).Stores.Shares {
		if both, ok := subject.Intersect(share.Subject, request); ok && share.Service && share.To == own && s.answeredIn(share.From, both) {
			return true
		}
	}
	return s.answeredIn(own, request)
}

func (s *Set) answeredIn(account string, request subject.Pattern) bool {
	matches := func(p subject.Pattern) bool { return subject.Overlaps(p, request) }
	for _, store := range s.Contract.Space(s.Contract.SampleSpace).Stores.All {
		if store.Account == account && slices.ContainsFunc(store.Captures, matches) {
			return true
		}
	}
	return slices.ContainsFunc(s.Contract.Rows, func(row *contract.Row) bool {
		listens := !row.Deny && (row.Op.Kind == contract.OpSubscribe || row.Op.Kind == contract.OpServe)
		if !listens || row.Builtin || row.Short != "serve" && row.Short != "" {
			return false
		}
		return s.accountOf(s.Contract.Profiles[row.Profiles[0]]) == account && matches(s.subjectsOf(row))
	})
}

// subjectsOf covers the subjects of a row of a policy for all holders. A dotted parameter ends the pattern with ">".
func (s *Set) subjectsOf(row *contract.Row) subject.Pattern {
	t := row.Op.Subject
	for i, part := range t.Parts {
		if slices.ContainsFunc(s.Contract.Profiles[row.Profiles[0]].Params, func(p *contract.Param) bool {
			return slices.Equal(part.Path, []string{p.Name}) && p.Type.Grammar != nil && p.Type.Grammar.Dotted
		}) {
			head := holder.Outline(contract.Template{Parts: t.Parts[:i+1]}, nil)
			return head[:len(head)-1] + ">"
		}
	}
	return holder.Outline(t, nil)
}
