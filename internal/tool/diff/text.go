package diff

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// String is the change in words, without its user.
func (c Change) String() string {
	text := c.What
	if c.Kind == kindSubject {
		text = c.permission()
	}
	except := slice.Map(c.Except, func(p subject.Pattern) string { return string(p) })
	if len(except) > 0 {
		text += " except " + textfmt.Some(except, 3)
	}
	witness := c.Witness
	if c.Queue != "" && c.Queue.IsLiteral() {
		text += " in queue group " + string(c.Queue)
	} else if c.Queue != "" {
		text, witness = text+" in queue groups among "+string(c.Queue), witness+" in "+c.WitnessQueue
	}
	if witness != "" && witness != string(c.Pattern) {
		text += " (such as " + witness + ")"
	}
	if c.At != "" {
		text += " (" + c.At + ")"
	}
	return text
}

func (c Change) permission() string {
	if c.Dir == subject.Pub.String() {
		return "publish " + string(c.Pattern)
	}
	return "subscribe " + string(c.Pattern)
}

// Write prints the verdict, then the changes, gains first. Users with the same changes share one paragraph.
func (r *Report) Write(s textfmt.Screen) {
	counts := fmt.Sprintf("%d gained, %d lost.", len(r.Gained), len(r.Lost))
	switch {
	case r.Partial:
		s.Line(textfmt.Mind, "Partial: not everything could be compared. Of the rest: "+counts)
	case len(r.Gained) > 0:
		s.Line(textfmt.Bad, "New access: "+counts)
	case len(r.Lost) > 0:
		s.Line(textfmt.Good, "No new access: "+counts)
	default:
		s.Line(textfmt.Good, "No change in access.")
	}
	s.Field("unknown", r.Unknown...)
	if len(r.Skipped) > 0 {
		s.Field("not read", "These files differ, but are in no known format: "+textfmt.Some(r.Skipped, 20))
	}
	for _, p := range r.paragraphs() {
		fmt.Fprintln(s)
		s.Line(textfmt.Bold, textfmt.Some(p.users, 20))
		for _, line := range p.lines {
			mark := s.Paint(map[byte]textfmt.Style{'+': textfmt.Bad, '-': textfmt.Good}[line[0]], line[:1])
			fmt.Fprintf(s, "  %s %s\n", mark, strings.Join(textfmt.Wrap(textfmt.Clean(line[1:]), s.Width-4), "\n    "))
		}
	}
}

type paragraph struct {
	users []string
	lines []string // each begins with + or -
}

func (r *Report) paragraphs() (out []*paragraph) {
	lines := map[string][]string{}
	for _, c := range r.Gained {
		lines[c.User] = append(lines[c.User], "+"+c.String())
	}
	for _, c := range r.Lost {
		lines[c.User] = append(lines[c.User], "-"+c.String())
	}
	same := map[string]*paragraph{}
	for _, user := range sorted.Keys(lines) {
		key := fingerprint(slices.Sorted(slices.Values(lines[user])))
		if same[key] == nil {
			same[key] = &paragraph{lines: lines[user]}
			out = append(out, same[key])
		}
		same[key].users = append(same[key].users, user)
	}
	slices.SortStableFunc(out, func(a, b *paragraph) int { return strings.Compare(a.lines[0][:1], b.lines[0][:1]) })
	return out
}
