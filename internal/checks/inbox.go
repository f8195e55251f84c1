package checks

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/holder"
	"github.com/cotalctl/cotalctl/internal/subject"
)

var inboxChecks = []*Check{{
	Code: "A002", Severity: Error, Title: "can read the answers that others get", Cite: fact("p1"), Set: foreignInboxes,
	Brief: "reads the answers that others get",
	Fix:   "give each connection an inbox prefix of its own, _INBOX_<nonce>.>, and connect with it",
}, {
	Code: "A010", Severity: Warning, Title: "allow_responses widens publish", Cite: fact("responses"), Set: responses,
	Brief: "may answer past its denies", Under: AllowAll,
	Fix: "grant the reply subjects by name instead",
}, {
	Code: "A033", Severity: Warning, Title: "can forge an answer to anybody", Cite: "clients share the inbox prefix _INBOX by default",
	Set: anyInbox,
	Fix: "grant allow_responses in its place, which lets it answer whoever asked, or the reply subjects of its requesters by name",
}}

func foreignInboxes(s *Set) (hits []Hit) {
	const shared = "reads the answers to every connection whose inbox it matches"
	own := "not known"
	if nonce := s.Nonce(); nonce != "" {
		own = holder.OwnInbox + nonce + ".>"
	}
	for g := range s.Allows(subject.Sub) {
		targets := []target{{subject.Sub, "_INBOX.{}.>", shared}, {subject.Sub, "_INBOX_{}.>", shared}}
		if first, _, _ := strings.Cut(string(g.Pattern), "."); begins(g, holder.OwnInbox) && first+".>" != own {
			targets = []target{{subject.Sub, "*.>", "subscribes the inbox of another connection, its own is " + own}}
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
