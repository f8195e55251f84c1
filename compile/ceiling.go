package compile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// closeFor is [Close] for the rows of a profile. Under a ceiling, a closing deny that would block something else is left out instead: the
// deeper subjects are no gain, and the audit reports them.
func closeFor(p *contract.Profile, grants []Grant) ([]Grant, error) {
	grants, err := closeInPlace(grants)
	if fixedUnderCeiling(p) {
		return grants, nil
	}
	return grants, err
}

// fixedUnderCeiling reports whether a profile has a ceiling and no placeholder. With placeholders, its ceiling has only denies, and it
// is compiled like any other profile; see [contract.Ceiling.TakesPlaceholders].
func fixedUnderCeiling(p *contract.Profile) bool {
	isPlaceholder := func(param *contract.Param) bool { return param.Name != SpaceParam }
	return contract.CeilingOf(p) != nil && !slices.ContainsFunc(p.Params, isPlaceholder)
}

// underCeiling cuts each allow down to what the profile's at_most allows too. The denies of at_most are rows already.
//
// The server matches the text of a subscription against the allow list, so intersecting the patterns is exact for a final "*" too. Such an
// entry of the ceiling gets no closing deny: it could block another entry, and the login had none.
func underCeiling(p *contract.Profile, grants []Grant) []Grant {
	if !fixedUnderCeiling(p) {
		return grants
	}
	may := contract.CeilingOf(p).Permissions()
	var out []Grant
	for _, g := range grants {
		switch {
		case g.Deny:
			out = append(out, g)
		case g.Dir == Pub:
			out = append(out, within(g, may.Pub)...)
		default:
			out = append(out, within(g, may.Sub)...)
			out = append(out, otherQueues(g, may.Sub)...)
		}
	}
	return out
}

// within returns the parts of an allow that a list has too, without those that it denies as a whole.
func within(g Grant, l subject.List) (parts []Grant) {
	if l.Open() {
		l.Allow = []subject.Entry{{Pattern: ">"}}
	}
	for _, e := range l.Allow {
		both, overlaps := subject.Intersect(g.Entry.Pattern, e.Pattern)
		denies := func(deny subject.Entry) bool { return deny.Queue == "" && subject.Covers(deny.Pattern, both) }
		queuesAgree := g.Entry.Queue == "" || e.Queue == "" || admitsQueue(e, g)
		if overlaps && queuesAgree && !slices.ContainsFunc(l.Deny, denies) {
			part := g
			part.Entry = subject.Entry{Pattern: both, Queue: cmp.Or(g.Entry.Queue, e.Queue)}
			parts = append(parts, part)
		}
	}
	return parts
}

// admitsQueue reports whether an entry names the queue of a grant, which has no wildcard.
func admitsQueue(e subject.Entry, g Grant) bool {
	return e.Queue != "" && subject.Pattern(e.Queue).Matches(g.Entry.Queue)
}

// otherQueues denies the queue of a grant where the list reserves subjects for other queues. A plain entry of the list does not count
// there (broker-facts P8).
func otherQueues(g Grant, l subject.List) (denies []Grant) {
	for _, e := range l.Allow {
		both, overlaps := subject.Intersect(g.Entry.Pattern, e.Pattern)
		admits := func(other subject.Entry) bool { return admitsQueue(other, g) && subject.Covers(other.Pattern, both) }
		plain := func(other subject.Entry) bool { return other.Queue == "" && subject.Overlaps(other.Pattern, both) }
		reserved := overlaps && e.Queue != "" && g.Entry.Queue != ""
		if reserved && slices.ContainsFunc(l.Allow, plain) && !slices.ContainsFunc(l.Allow, admits) {
			denies = append(denies, Grant{Row: g.Row, Rows: g.Rows, Deny: true, Dir: Sub, Entry: subject.Entry{Pattern: both, Queue: g.Entry.Queue}})
		}
	}
	return denies
}

// ceilingDeny returns the grant of a row of at_most. Its entry is taken as the server took it, without the limits for other rows.
func ceilingDeny(row *contract.Row) Grant {
	g := Grant{Row: row, Rows: []string{row.ID}, Deny: true, Dir: Sub}
	g.Entry = subject.Entry{Pattern: subject.Pattern(row.Op.Subject.Source), Queue: row.Op.Queue.Source}
	if row.Op.Kind == contract.OpPublish {
		g.Dir = Pub
	}
	return g
}

// keepFound gives a set what no line can express: the allow_responses of the ceiling, and for a returned profile its very lists.
func (s *PermissionSet) keepFound(c *contract.Contract, p *contract.Profile) {
	ceiling := contract.CeilingOf(p)
	if ceiling == nil {
		return
	}
	if ceiling.Responses {
		s.Responses = new(jwt.ResponsePermission(ceiling.ResponseLimits))
	}
	if !ceiling.Returned {
		return
	}
	entry := func(text string) Entry {
		pattern, queue, _ := strings.Cut(text, " ")
		return Entry{Pattern: pattern, Queue: queue, Rows: []string{c.AdminRow(p.Name).ID}}
	}
	list := func(found contract.Subjects) List {
		if len(found.Allow) == 0 {
			return List{Mode: ModeAll, Deny: slice.Map(found.Deny, entry)}
		}
		return List{Mode: ModePatterns, Allow: slice.Map(found.Allow, entry), Deny: slice.Map(found.Deny, entry)}
	}
	s.Pub = list(ceiling.Publish)
	s.Sub = list(ceiling.Subscribe)
}

// checkCeilingBraces refuses a template for a ceiling with text that the broker would expand.
func checkCeilingBraces(p *contract.Profile) error {
	c := contract.CeilingOf(p)
	if c == nil {
		return nil
	}
	for _, text := range slices.Concat(c.Publish.Allow, c.Publish.Deny, c.Subscribe.Allow, c.Subscribe.Deny) {
		if strings.Contains(text, "{{") {
			return problem.Problems{{Pos: c.Pos, What: "the broker would read the double braces of " + quote(text) + " as a template"}}
		}
	}
	return nil
}
