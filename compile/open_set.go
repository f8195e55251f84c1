package compile

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// OpenSet holds the grants that rows can produce for one user, with holes for unknown parameters. It is immutable.
type OpenSet struct {
	grants    []openGrant
	index     *subject.Index // positions in grants, by their outline
	unreached []string
}

type openGrant struct {
	row    *contract.Row
	dir    Dir
	deny   bool
	tokens []string
	queue  string // "" means no queue; oneToken means any queue
	late   []lateToken
}

// lateToken is a subject token that contains parameter values, which are filled in for each user after compiling.
type lateToken struct {
	at   int // -1 means the queue
	form []Segment
}

// ExactSet returns the grants that a user has in one account, when all of the user's parameters are known.
func ExactSet(s *Scope, account string) (*OpenSet, error) {
	grants, err := Resolve(s, account)
	if err != nil {
		return nil, err
	}
	return newOpenSet(grants, nil), nil
}

// newOpenSet keeps each grant once, and adds the closing denies.
func newOpenSet(grants []Grant, hs holes) *OpenSet {
	type identity struct {
		row            *contract.Row
		deny           bool
		pattern, queue string
	}
	s, seen := &OpenSet{index: &subject.Index{}}, map[identity]bool{}
	add := func(from Grant, deny bool, e subject.Entry) {
		g := openGrant{row: from.Row, dir: from.Dir, deny: deny, tokens: e.Pattern.Tokens()}
		for i, token := range g.tokens {
			g.tokens[i] = g.token(hs, i, token)
		}
		if g.queue = g.token(hs, -1, e.Queue); isHole(g.queue) {
			g.queue = oneToken
		}
		if id := (identity{g.row, deny, strings.Join(g.tokens, "."), g.queue}); !seen[id] {
			s.index.Add(g.outline(), len(s.grants))
			seen[id], s.grants = true, append(s.grants, g)
		}
	}
	for _, g := range grants {
		add(g, g.Deny, g.Entry)
		if closing, open := subject.Closing(g.Entry); open && g.Dir == Sub && !g.Deny {
			add(g, true, closing)
		}
	}
	return s
}

// token returns the widest hole in a subject token. If all values in the token are known, it returns the token and records it in g.late.
func (g *openGrant) token(hs holes, at int, text string) string {
	if hs == nil || !strings.Contains(text, "{") {
		return text
	}
	form, widest := hs.split(text), ""
	for _, seg := range form {
		if seg.Type != nil {
			widest = max(widest, width(seg.Type.Grammar))
		}
	}
	if widest != "" {
		return widest
	}
	g.late = append(g.late, lateToken{at, form})
	return text
}

// outline returns a pattern that covers every entry that the grant can match, whatever its holes and late tokens become.
func (g *openGrant) outline() subject.Pattern {
	tokens := g.tokens
	if i := slices.IndexFunc(tokens, func(t string) bool { return isHole(t) || strings.Contains(t, "{") }); i >= 0 {
		tokens = append(tokens[:i:i], ">")
	}
	return subject.Pattern(strings.Join(tokens, "."))
}

// filled returns a copy in which each lateToken has the user's values. Text in those values is never treated as a hole.
func (s *OpenSet) filled(values map[string]string) *OpenSet {
	out := &OpenSet{slices.Clone(s.grants), s.index, s.unreached}
	for i := range out.grants {
		g := &out.grants[i]
		if g.late != nil {
			g.tokens = slices.Clone(g.tokens)
		}
		for _, late := range g.late {
			text := ""
			for _, seg := range late.form {
				text += seg.Text + values[seg.Name]
			}
			if late.at < 0 {
				g.queue = text
			} else {
				g.tokens[late.at] = text
			}
		}
	}
	return out
}

// Unreached returns the ids of the profile's rows that produced no grant, such as a row whose condition needs one specific value. An
// entry for which Rows finds nothing may come from one of these rows.
func (s *OpenSet) Unreached() []string { return slices.Clone(s.unreached) }

// Denies returns the denies that every user of the profile gets: those of rows without a condition, a list parameter or an unknown token. A deny
// with an unknown queue is returned without a queue.
func (s *OpenSet) Denies() (out []Grant) {
	for i := range s.grants {
		g := &s.grants[i]
		if g.row.Deny && len(g.row.When) == 0 && !slices.ContainsFunc(g.tokens, isHole) &&
			!slices.ContainsFunc(g.row.Each, func(e contract.Each) bool { return e.Path != nil }) {
			out = append(out, Grant{Row: g.row, Rows: []string{g.row.ID}, Deny: true, Dir: g.dir, Entry: g.entry()})
		}
	}
	return out
}

// Allows returns the allows, with "*" for each unknown token. So they may overlap more than any user can have.
func (s *OpenSet) Allows() (out []Grant) {
	for i := range s.grants {
		if g := &s.grants[i]; !g.deny {
			out = append(out, Grant{Row: g.row, Rows: []string{g.row.ID}, Dir: g.dir, Entry: g.entry()})
		}
	}
	return out
}

// entry writes the grant with "*" for each hole.
func (g *openGrant) entry() subject.Entry {
	tokens := slices.Clone(g.tokens)
	for i, t := range tokens {
		if isHole(t) {
			tokens[i] = "*"
		}
	}
	return subject.Entry{Pattern: subject.Pattern(strings.Join(tokens, ".")), Queue: strings.TrimPrefix(g.queue, oneToken)}
}

// Gives reports whether a row allows all of entry e, counting only rows that the function by accepts. A hole never matches a wildcard in e.
func (s *OpenSet) Gives(dir Dir, e subject.Entry, by func(*contract.Row) bool) (found bool) {
	s.candidates(dir, false, e, func(g *openGrant, tokens []string) {
		found = found || by(g.row) && align(g.tokens, tokens, covering|literally)
	})
	return found
}

// Rows returns the sorted ids of the rows that produce exactly e, or else of the rows that cover e. For a deny that no row produces, it returns
// the rows whose denies it covers, because large sets are written with fewer, wider denies.
func (s *OpenSet) Rows(dir Dir, deny bool, e subject.Entry) []string {
	rows := s.folded(dir, deny, e)
	if rows == nil && deny {
		for i := range s.grants {
			if g := &s.grants[i]; g.dir == dir && g.deny {
				if own := g.entry(); own.Queue == e.Queue && subject.Covers(e.Pattern, own.Pattern) {
					rows = append(rows, g.row.ID)
				}
			}
		}
	}
	slices.Sort(rows)
	return slices.Compact(rows)
}

// folded is like matching, but for a.> it also finds the rows of a.* and a.*.>, which the compiler folds into a.>.
func (s *OpenSet) folded(dir Dir, deny bool, e subject.Entry) []string {
	rows := s.matching(dir, deny, e)
	if rows != nil || e.Queue != "" || e.Pattern != ">" && !strings.HasSuffix(string(e.Pattern), ".>") {
		return rows
	}
	star := e.Pattern[:len(e.Pattern)-1] + "*"
	if rows = s.matching(dir, deny, subject.Entry{Pattern: star}); rows != nil {
		if rest := s.folded(dir, deny, subject.Entry{Pattern: star + ".>"}); rest != nil {
			return append(rows, rest...)
		}
	}
	return nil
}

func (s *OpenSet) matching(dir Dir, deny bool, e subject.Entry) []string {
	var exact, wider []string
	s.candidates(dir, deny, e, func(g *openGrant, tokens []string) {
		switch {
		case !align(g.tokens, tokens, covering):
		case align(g.tokens, tokens, 0):
			exact = append(exact, g.row.ID)
		default:
			wider = append(wider, g.row.ID)
		}
	})
	if exact == nil {
		return wider
	}
	return exact
}

// maxTokens bounds the entries that are matched: no row compiles to a longer one.
const maxTokens = 2 * MaxSubjectTokens

// candidates calls do, with the entry's tokens, for each grant that admits the entry's queue and may match it.
func (s *OpenSet) candidates(dir Dir, deny bool, e subject.Entry, do func(*openGrant, []string)) {
	tokens := e.Pattern.Tokens()
	if len(tokens) > maxTokens {
		return
	}
	for _, i := range s.index.Covering(e.Pattern) {
		g := &s.grants[i]
		if g.deny == deny && g.dir == dir && (g.queue == "" || g.queue == e.Queue || g.queue == oneToken && subject.IsToken(e.Queue)) {
			do(g, tokens)
		}
	}
}
