package login

import (
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Rights are a user's NATS permissions. They match as package subject does, but without allocating, since each event delivery is checked.
type Rights struct {
	may                                  subject.Permissions
	pubAllow, pubDeny, subAllow, subDeny patterns
}

// RightsOf returns the rights of a user with these permissions.
func RightsOf(p jwt.Permissions) *Rights {
	may, _ := subject.Read(subject.Texts{Allow: p.Pub.Allow, Deny: p.Pub.Deny}, subject.Texts{Allow: p.Sub.Allow, Deny: p.Sub.Deny})
	return &Rights{may: may,
		pubAllow: patternsOf(may.Pub.Allow, false), pubDeny: patternsOf(may.Pub.Deny, true), // a deny with a queue applies to every publish
		subAllow: patternsOf(may.Sub.Allow, false), subDeny: patternsOf(may.Sub.Deny, false)}
}

// MayPublish reports whether the broker lets the login publish on a subject without wildcards.
func (r *Rights) MayPublish(subject string) bool {
	return (r.may.Pub.Open() || r.pubAllow.match(subject)) && !r.pubDeny.match(subject)
}

// MaySubscribe reports whether the broker lets the login subscribe to a subject without wildcards, outside any queue.
func (r *Rights) MaySubscribe(subject string) bool {
	return (r.may.Sub.Open() || r.subAllow.match(subject)) && !r.subDeny.match(subject)
}

// MayConsume reports whether the login may see any events other than the commands addressed to it.
func (l *Login) MayConsume(space aep.Space) bool {
	return l.may.Sub.Open() || slices.ContainsFunc(l.may.Sub.Allow, func(e subject.Entry) bool {
		_, events := subject.Intersect(e.Pattern, subject.Pattern(space.Events()))
		_, types, own := strings.Cut(string(e.Pattern), "."+l.Party()+".*.*.")
		return events && !(own && (types == "control.>" || types == "x.*.control.>"))
	})
}

// pattern is a permission's subject, split after its leading literal tokens. Comparing those as one string is faster than token by token.
type pattern struct {
	prefix string
	rest   subject.Pattern
}

type patterns []pattern

func patternsOf(entries []subject.Entry, withQueued bool) (list patterns) {
	for _, e := range entries {
		if withQueued || e.Queue == "" {
			n := 0
			for token := range strings.SplitAfterSeq(string(e.Pattern), ".") {
				if len(token) < 2 || !strings.HasSuffix(token, ".") || strings.ContainsAny(token, "*>") {
					break
				}
				n += len(token)
			}
			list = append(list, pattern{string(e.Pattern[:n]), e.Pattern[n:]})
		}
	}
	return list
}

func (list patterns) match(text string) bool {
	for _, p := range list {
		if rest, ok := strings.CutPrefix(text, p.prefix); ok && p.rest.Matches(rest) {
			return true
		}
	}
	return false
}
