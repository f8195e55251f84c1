package diff

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/answer"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/describe"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// String is the change in words, without its user.
func (c Change) String() string {
	text := c.What
	if c.Kind == kindSubject {
		text = "subscribe " + string(c.Pattern)
		if c.Dir == subject.Pub.String() {
			text = "publish " + string(c.Pattern)
		}
	}
	var except []string
	for _, p := range c.Except {
		except = append(except, string(p))
	}
	if len(except) > 0 {
		text += " except " + describe.Some(except, 3)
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
	return text
}

// Write prints the verdict, then the changes, gains first. Users with the same changes share one paragraph.
func (r *Report) Write(s answer.Screen) {
	counts := fmt.Sprintf("%d gained, %d lost.", len(r.Gained), len(r.Lost))
	switch {
	case r.Partial:
		s.Line(answer.Mind, "Partial: not everything could be compared. Of the rest: "+counts)
	case len(r.Gained) > 0:
		s.Line(answer.Bad, "New access: "+counts)
	case len(r.Lost) > 0:
		s.Line(answer.Good, "No new access: "+counts)
	default:
		s.Line(answer.Good, "No change in access.")
	}
	s.Field("unknown", r.Unknown...)
	for _, p := range r.paragraphs() {
		fmt.Fprintln(s)
		s.Line(answer.Bold, describe.Some(p.users, 20))
		for _, line := range p.lines {
			mark := s.Paint(map[byte]answer.Style{'+': answer.Bad, '-': answer.Good}[line[0]], line[:1])
			fmt.Fprintf(s, "  %s %s\n", mark, strings.Join(answer.Wrap(answer.Clean(line[1:]), s.Width-4), "\n    "))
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
	for _, user := range contract.SortedKeys(lines) {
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
