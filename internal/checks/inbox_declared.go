package checks

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/holder"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// declaredInboxes is A002 for a profile with "inbox:". Sharing an inbox is the author's choice and a warning. Any other subscription
// that reaches an inbox is an error.
func (s *Set) declaredInboxes(own subject.Pattern) (hits []Hit) {
	for g := range s.Allows(subject.Sub) {
		if both, _ := subject.Intersect(own, g.Pattern); both == g.Pattern && !strings.Contains(string(own), "*") {
			says, fix := s.inboxSharing()
			hits = append(hits, when(says != "", Hit{Grant: g, Severity: Warning, Says: says, Fix: fix, At: s.policyLine(g)})...)
			continue
		}
		targets := []target{{subject.Sub, "_INBOX.{}.>", readsAnswers}, {subject.Sub, "_INBOX_{}.>", readsAnswers}}
		for _, p := range s.inboxesUnder(g.Pattern) {
			if family := p.InboxFamily(); family != "" {
				targets = append(targets, target{subject.Sub, family, "reads the answers that holders of profile " + p.Name + " get"})
			}
		}
		found := s.reaching([]subject.Grant{g}, targets...)
		if found == nil && begins(g, holder.OwnInbox) {
			found = s.reaching([]subject.Grant{g}, target{subject.Sub, "*.>", foreignInbox + string(own)})
		}
		for _, hit := range found {
			hit.Fix = "subscribe to subjects that begin with a fixed token outside the inboxes; a profile has its own inbox already"
			hits = append(hits, hit)
		}
	}
	return hits
}

// inboxesUnder lists, by name, the profiles whose inbox can begin with the first token of a pattern.
func (s *Set) inboxesUnder(pattern subject.Pattern) []*contract.Profile {
	first, _, _ := strings.Cut(string(pattern), ".")
	open, found := strings.ContainsAny(first, "*>{"), map[string]*contract.Profile{}
	for name, p := range s.Contract.Profiles {
		if open || strings.HasPrefix(p.Inbox.Source, first) {
			found[name] = p
		}
	}
	return contract.Sorted(found)
}

// inboxSharing returns a message and a fix if users with different grants share the profile's inbox.
func (s *Set) inboxSharing() (says, fix string) {
	const private = "write inbox: private, and give each client the inbox prefix that mint prints"
	p := s.Profile
	if p.Inbox.Source == subject.Inbox {
		return "inbox: shared lets every holder read the answers that other clients get", private
	}
	all := func(p *contract.Profile) subject.Pattern { return holder.Outline(p.Inbox, nil) + ".>" }
	for _, other := range s.inboxesUnder(all(p)) {
		if other != p && other.InboxFamily() != "" && s.accountOf(other) == s.accountOf(p) && subject.Overlaps(all(p), all(other)) {
			return "its inbox overlaps that of profile " + other.Name + ", so one can read the answers that the other gets", private
		}
	}
	if len(p.Params) > 0 && !slices.ContainsFunc(p.Inbox.Paths(), func(path []string) bool { return path[0] != s.Contract.Contract.Space }) {
		return "all holders have the same inbox, whatever their {" + p.Params[0].Name + "}, and can read each other's answers",
			"put a parameter of one token into the inbox, as in inbox: " + p.Inbox.Source + ".{user}"
	}
	return "", ""
}

func (s *Set) accountOf(p *contract.Profile) string { return s.Contract.Placed.Account(p.Name, p.Home) }
