package checks

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var inboxChecks = []*Check{{
	Code: "A002", Severity: Error, Title: "can read the answers that others get", Cite: fact("an-inbox-is-an-ordinary-subject"),
	Brief: "reads the answers that others get", Set: foreignInboxes,
	Why: "Replies carry data and nonces. A user can read the replies to others if it may subscribe to `_INBOX.>`, to another user's " +
		"prefix, or to a wildcard that reaches them, such as `*.x.>`. If profiles share an inbox through their `inbox:` key, the " +
		"finding is only a warning.",
	Fix: "give each connection an inbox prefix of its own, _INBOX_<nonce>.>, and connect with it",
	Limits: "Each credential is checked alone, so two with the same nonce are not reported. Only prefixes that begin with `_INBOX` are " +
		"known as inboxes.",
}, {
	Code: "A010", Severity: Warning, Title: "allow_responses widens publish", Cite: fact("responses"), Brief: "may answer past its denies",
	Under: AllowAll, FilesOnly: true, Set: responses,
	Why: "The user may publish to the reply subject of each request that it receives, even if that subject is denied. The requester " +
		"chooses the subject.",
	Fix: "keep it if the user answers requests, and limit who may send those",
	Limits: "The check does not look at which users may send requests to this one. If a service cannot list the inboxes of its clients, " +
		"restrict who may call it.",
}, {
	Code: "A033", Severity: Warning, Title: "can forge an answer to any client", Cite: fact("an-inbox-is-an-ordinary-subject"), Set: anyInbox,
	Why: "This common grant for responders lets the user publish to every inbox with the default prefix, whether it was asked or not. It " +
		"can forge the answer of another service, or of JetStream.",
	Fix:    "give its requesters inbox prefixes of their own, and grant only those",
	Limits: "The check assumes that the user can learn the random inbox subject, as every receiver of a request does.",
}}

const (
	readsAnswers = "reads the answers to every connection whose inbox it matches"
	foreignInbox = "subscribes to the inbox of another connection; its own is "
)

// defaultInboxes has those of requests, and last the short one of push consumers and of old clients.
func defaultInboxes() []target {
	return []target{{subject.Sub, "_INBOX.{}.>", readsAnswers}, {subject.Sub, "_INBOX_{}.>", readsAnswers}, {subject.Sub, "_INBOX.{}", readsAnswers}}
}

func foreignInboxes(s *Set) (hits []Hit) {
	if declared := s.Inbox(); declared != "" {
		return s.declaredInboxes(declared)
	}
	own := "not known"
	if nonce := s.Nonce(); nonce != "" {
		own = grantee.OwnInbox + nonce + ".>"
	}
	for g := range s.Allows(subject.Sub) {
		targets := defaultInboxes()
		if first, _, _ := strings.Cut(string(g.Pattern), "."); begins(g, grantee.OwnInbox) && first+".>" != own {
			targets = []target{{subject.Sub, "*.>", foreignInbox + own}}
		}
		hits = append(hits, s.reaching([]subject.Grant{g}, targets...)...)
	}
	return hits
}

func responses(s *Set) []Hit {
	who := "this credential may publish, denied or not"
	switch s.Source {
	case grantee.Configured:
		who = "this user may then publish, denied or not"
	case grantee.Defaults:
		who = "a user without permissions may then publish"
	}
	return when(s.Responses, Hit{Says: "whoever sends a request chooses a subject that " + who})
}

func anyInbox(s *Set) []Hit {
	const says = "can forge an answer to any client with the default inbox prefix, if it learns or guesses the subject"
	return s.reaching(slice.Filter(s.server, notEverything), target{subject.Pub, "_INBOX.{}", says}, target{subject.Pub, "_INBOX.{}.>", says})
}

// declaredInboxes runs check A002 for a profile that has "inbox:". A shared inbox is only a warning, because the author chose it. Any other
// subscription that reaches an inbox is an error.
func (s *Set) declaredInboxes(own subject.Pattern) (hits []Hit) {
	for g := range s.Allows(subject.Sub) {
		if both, _ := subject.Intersect(own, g.Pattern); both == g.Pattern && !strings.Contains(string(own), "*") {
			says, fix := s.inboxSharing()
			hits = append(hits, when(says != "", Hit{Grant: g, Severity: Warning, Says: says, Fix: fix, At: s.policyLine(g)})...)
			continue
		}
		targets := defaultInboxes()
		for _, p := range s.Contract.InboxesUnder(g.Pattern) {
			if family := p.InboxFamily(); family != "" {
				targets = append(targets, target{subject.Sub, family, "reads the answers that users of profile " + p.Name + " get"})
			}
		}
		found := s.reaching([]subject.Grant{g}, targets...)
		if found == nil && begins(g, grantee.OwnInbox) {
			found = s.reaching([]subject.Grant{g}, target{subject.Sub, "*.>", foreignInbox + string(own)})
		}
		for _, hit := range found {
			hit.Fix = "subscribe to subjects that begin with a fixed token outside the inboxes; a profile has its own inbox already"
			hits = append(hits, hit)
		}
	}
	return hits
}

// inboxSharing returns a message and a fix if users with different grants share the profile's inbox.
func (s *Set) inboxSharing() (says, fix string) {
	const private = "write inbox: private, and give each client the inbox prefix that mint prints"
	p := s.Profile
	if p.Inbox.Source == subject.Inbox {
		return "inbox: shared lets every user read the answers that other clients get", private
	}
	all := func(p *contract.Profile) subject.Pattern { return grantee.Outline(p.Inbox, nil) + ".>" }
	for _, other := range s.Contract.InboxesUnder(all(p)) {
		if other != p && other.InboxFamily() != "" && s.accountOf(other) == s.accountOf(p) && subject.Overlaps(all(p), all(other)) {
			return "its inbox overlaps that of profile " + other.Name + ", so one can read the answers that the other gets", private
		}
	}
	if len(p.Params) > 0 && !slices.ContainsFunc(p.Inbox.Paths(), func(path []string) bool { return path[0] != s.Contract.Contract.Space }) {
		return "all users of the profile have the same inbox, whatever their {" + p.Params[0].Name + "}, and can read each other's answers",
			"put a parameter of one token into the inbox, as in inbox: " + p.Inbox.Source + ".{user}"
	}
	return "", ""
}

func (s *Set) accountOf(p *contract.Profile) string { return s.Contract.Placed.Account(p.Name, p.Home) }
