package checks

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/holder"
	"github.com/cotalctl/cotalctl/internal/subject"
)

var inboxChecks = []*Check{{
	Code: "A002", Severity: Error, Title: "can read the answers that others get", Cite: fact("an-inbox-is-an-ordinary-subject"),
	Brief: "reads the answers that others get", Set: foreignInboxes,
	Why: "Replies carry data and nonces. A user can read the replies to others if it may subscribe to `_INBOX.>`, to another user's prefix, " +
		"or to a wildcard that reaches them, such as `*.x.>`. An inbox that profiles share by their `inbox:` is a warning.",
	Fix:    "give each connection an inbox prefix of its own, _INBOX_<nonce>.>, and connect with it",
	Limits: "Two credentials with the same nonce are each judged alone. Only prefixes that begin with `_INBOX` are known as inboxes.",
}, {
	Code: "A010", Severity: Warning, Title: "allow_responses widens publish", Cite: fact("responses"), Brief: "may answer past its denies",
	Under: AllowAll, FilesOnly: true, Set: responses,
	Why:    "The user may publish to the reply subject of each request that it receives, even if that is denied. The requester chooses it.",
	Fix:    "grant the reply subjects by name instead",
	Limits: "Who may send it requests is not checked. Restrict that if the service has unknown clients and cannot list their inboxes.",
}, {
	Code: "A033", Severity: Warning, Title: "can forge an answer to anybody", Cite: fact("an-inbox-is-an-ordinary-subject"), Set: anyInbox,
	Why: "This common grant for responders lets the user publish to every inbox with the default prefix, whether it was asked or not. It " +
		"can forge the answer of another service, or of JetStream.",
	Fix:    "give its requesters inbox prefixes of their own, and grant only those",
	Limits: "Whether the user can learn the random inbox subject is not checked. Every receiver of a request learns it.",
}}

const (
	readsAnswers = "reads the answers to every connection whose inbox it matches"
	foreignInbox = "subscribes the inbox of another connection, its own is "
)

func foreignInboxes(s *Set) (hits []Hit) {
	if declared := s.Inbox(); declared != "" {
		return s.declaredInboxes(declared)
	}
	own := "not known"
	if nonce := s.Nonce(); nonce != "" {
		own = holder.OwnInbox + nonce + ".>"
	}
	for g := range s.Allows(subject.Sub) {
		targets := []target{{subject.Sub, "_INBOX.{}.>", readsAnswers}, {subject.Sub, "_INBOX_{}.>", readsAnswers}}
		if first, _, _ := strings.Cut(string(g.Pattern), "."); begins(g, holder.OwnInbox) && first+".>" != own {
			targets = []target{{subject.Sub, "*.>", foreignInbox + own}}
		}
		hits = append(hits, s.reaching([]subject.Grant{g}, targets...)...)
	}
	return hits
}

func responses(s *Set) []Hit {
	who := "this credential may publish, denied or not"
	switch s.Source {
	case holder.Configured:
		who = "this user may then publish, denied or not"
	case holder.Defaults:
		who = "a user without permissions may then publish"
	}
	return when(s.Responses, Hit{Says: "whoever sends a request chooses a subject that " + who})
}

func anyInbox(s *Set) []Hit {
	const says = "can forge an answer to any client with the default inbox prefix, if it learns or guesses the subject"
	return s.reaching(those(s.server, notEverything), target{subject.Pub, "_INBOX.{}", says}, target{subject.Pub, "_INBOX.{}.>", says})
}
