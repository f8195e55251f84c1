package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/login"
)

const checkName = "cotalctl login list shows names and entries"

// findRows parses arguments of the form KEY or RESOURCE:KEY.
func (s *Session) findRows(keys []string) (refs []login.Ref, err error) {
	for _, text := range keys {
		var found []login.Ref
		for _, resource := range sorted.Keys(s.Rules.Contract.Resources) {
			ref := login.Ref{Resource: resource, Key: strings.TrimPrefix(text, resource+":")}
			if rule := s.requiring(ref); rule != nil {
				found = append(found, ref)
			}
		}
		switch {
		case len(found) == 0:
			return nil, exit.Refused(fmt.Errorf("no rule requires an entry %.200q", text), checkName)
		case len(found) > 1:
			return nil, exit.Usage(fmt.Errorf("the key %s is in several buckets", text), "write --row "+found[0].Resource+":"+text)
		case !slices.Contains(refs, found[0]):
			refs = append(refs, found[0])
		}
	}
	return refs, nil
}

// rowsOf returns the rows that only the user r.Name requires. It adds a finding for each rule that can admit that user without such a row.
func (s *Session) rowsOf(r *Revocation, connected []Identity) (refs []login.Ref, err error) {
	for _, rule := range s.Rules.Granting() {
		if _, own := rule.OwnRow(r.Name); !own && rule.CanName(r.Name) {
			r.Findings = append(r.Findings, openRule(rule, r.Name, connected))
		}
	}
	switch refs = s.Rules.RowsOf(r.Name); {
	case len(refs) > 0:
		return refs, nil
	case len(r.Findings) > 0:
		return nil, exit.Refused(fmt.Errorf("%s; nothing was changed", r.Findings[0].Detail), r.Findings[0].Hint)
	}
	return nil, s.errNoRule(r.Name)
}

func openRule(rule *login.Rule, name string, connected []Identity) Problem {
	p := Problem{Reason: "open_rule", Detail: fmt.Sprintf("%s: rule %s can admit %s", rule.Pos, rule.ID, name)}
	if len(rule.Must) == 0 {
		p.Detail += " and requires no entry"
		if len(rule.Profile.Tags) == 0 {
			p.Detail += ", and all its users have that name"
		}
		p.Hint = "revoke one identity as ISSUER/SUBJECT, which cotalctl login list shows; or add must to the rule"
		return p
	}
	key := "KEY"
	if i := slices.IndexFunc(connected, func(h Identity) bool { return h.Name == name && h.Rule == rule.ID && h.Rows != nil }); i >= 0 {
		key = connected[i].Rows[0].Key
	}
	p.Detail += " by an entry that is shared, or that does not follow from the name"
	p.Hint = "--row " + key + " revokes every login with that entry; " + checkName
	return p
}
