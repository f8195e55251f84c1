package checks

import (
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var wildcardChecks = []*Check{{
	Code: "A005", Severity: Error, Title: "a subscribe allow that ends in * admits deeper subjects", Cite: fact("p1"), Set: finalStars,
	Shown: true,
	Why: "The server matches the text of a subscription against the allow list, so a final `*` also matches the token `>`, and all " +
		"deeper subjects are delivered. A closing deny, which is the entry with `.>` appended, prevents that. The check also reports a " +
		"closing deny that blocks what another entry grants. With a closing deny, a note says that a client can still subscribe " +
		"with the wildcard itself.",
	Fix: "list the last tokens, write > if all depths are meant, or add the deny <entry>.> if no other entry needs those subjects",
	Limits: "A closing deny can also block messages pulled from JetStream. The audit sees that only if their subjects are subscribe " +
		"entries too. Newer servers refuse the subscription, so the entry is not reported if all servers are known to be such.",
}, {
	Code: "A006", Severity: Error, Title: "a key or filter that ends in * admits >", Cite: fact("j1"), Set: filterStars,
	Why: "A final `*` in the key of a direct get or the filter of a consumer also matches the token `>`. The JetStream API reads that as a " +
		"wildcard, and returns deeper keys or subjects than the grant names.",
	Fix: "replace the final * by literal tokens; a deny cannot block the > request alone",
	Limits: "The audit cannot tell whether deeper keys exist. A final `*` in place of a stream or consumer name is not reported, because " +
		"`>` matches nothing there.",
}, {
	Code: "A007", Severity: Error, Title: "a wildcard is inside a token", Cite: fact("p13"), Set: starsInTokens,
	Why: "`*` and `>` are wildcards only as whole tokens. Inside a token they are ordinary characters, so the entry does not allow or deny " +
		"what was meant. Spaces, control characters and invalid UTF-8 are reported too.",
	Fix:    "list the names, or make the wildcard a whole token; " + takesEffect,
	Limits: "A name that contains `*` on purpose is also reported.",
}, {
	Code: "A012", Severity: Error, Title: "the server ignores an entry", Cite: fact("p15"), FilesOnly: true, Set: ignoredEntries,
	Why:    "The server skips an entry that is not a valid subject. Such a deny denies nothing, and a list of only such allows admits nothing.",
	Fix:    "correct the entry; " + takesEffect,
	Limits: "This is how nats-server 2.15 reads entries. Another version may differ.",
}}

// AdmitsWildcard is true of every subscribe entry with a wildcard.
const AdmitsWildcard = "also admits the wildcard itself, which hears all of its subjects: permissions cannot demand a literal subject"

// finalStars finds subscribe entries whose final "*" also admits deeper subjects, unless other entries grant those anyway.
func finalStars(s *Set) (hits []Hit) {
	var granted []subject.Pattern
	for _, e := range s.Sub.Allow {
		if _, open := subject.Closing(e); !open && e.Queue == "" {
			granted = append(granted, e.Pattern)
		}
	}
	for g := range s.Allows(subject.Sub) {
		closing, open := subject.Closing(g.Entry)
		if !open || g.Queue == "" && subject.CoveredBy(closing.Pattern, granted) {
			continue
		}
		if witness, ok := s.Reaches(g, closing.Pattern, granted...); ok {
			hits = append(hits, Hit{Grant: g, Witness: witness, Where: serverfacts.FinalStarAdmitsDeeper,
				Says: "the final * admits SUB " + string(g.Wide()) + ", which delivers deeper subjects"})
		} else if blocked := s.closesTooMuch(g, closing.Pattern); blocked != nil {
			hits = append(hits, blocked...)
		} else if s.Profile == nil && s.Source == grantee.Configured && s.CanSubscribe(string(g.Pattern), g.Queue).Allowed {
			hits = append(hits, Hit{Grant: g, Severity: Note, Says: "the entry " + AdmitsWildcard,
				Fix: "nothing, if the user may hear them all; to keep users apart, give each user its own subject"})
		}
	}
	return hits
}

// closesTooMuch finds a deny that limits the final "*" of g to one token, but also blocks what another entry allows.
func (s *Set) closesTooMuch(g subject.Grant, closing subject.Pattern) []Hit {
	for _, deny := range s.Sub.Deny {
		if !subject.Overlaps(deny.Pattern, closing) {
			continue
		}
		for _, other := range s.Sub.Allow {
			both, ok := subject.Intersect(other.Pattern, deny.Pattern)
			sameQueue := deny.Queue == "" || other.Queue != "" && subject.Overlaps(subject.Pattern(deny.Queue), subject.Pattern(other.Queue))
			if ok && sameQueue && other != g.Entry && subject.Overlaps(both, closing) {
				return []Hit{{Grant: g, Witness: both.Witness(), Says: fmt.Sprintf("its closing deny %s also blocks what the entry %s grants", deny, other)}}
			}
		}
	}
	return nil
}

// filterStars finds a final "*" in a key or filter, where it also admits ">". Stream and consumer names are safe: ">" matches none.
func filterStars(s *Set) (hits []Hit) {
	for g := range s.Allows(subject.Pub) {
		if s.NoJetStream || s.inOwnDomain(g) || !strings.HasSuffix(string(g.Pattern), ".*") {
			continue
		}
		r, _ := parseRequest(g)
		if witness, ok := s.ReachesAny(g, jsmodel.DirectGetKey.Below(r.root), jsmodel.CreateFiltered.Below(r.root)); ok {
			hits = append(hits, Hit{Grant: g, Witness: endInFullWildcard(witness), Says: "the final * also admits the token >, and so every deeper key or subject"})
		}
	}
	return hits
}

// endInFullWildcard replaces the last token by ">".
func endInFullWildcard(witness string) string {
	return witness[:strings.LastIndexByte(witness, '.')] + ".>"
}

func starsInTokens(s *Set) (hits []Hit) {
	for g := range s.Written() {
		if _, err := subject.ParseStrict(string(g.Pattern)); err != nil {
			hits = append(hits, Hit{Grant: g, Says: g.Dir.Verb() + " entry: " + err.Error()})
		}
	}
	return hits
}

func ignoredEntries(s *Set) (hits []Hit) {
	for _, why := range s.Ignored {
		hits = append(hits, Hit{Says: why, Was: released(why)})
	}
	return hits
}
