package diff

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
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

// Write prints the verdict, then the edits of policies, then the changes that those do not explain, or all changes.
func (r *Report) Write(s textfmt.Screen, all bool) {
	counts := fmt.Sprintf("%s gained, %d lost.", textfmt.Count(len(r.Gained), "permission"), len(r.Lost))
	if len(r.Edits) > 0 && !all {
		counts += " -v lists the subjects."
	}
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
	if r.parts != nil {
		r.writeParts(s, all)
		return
	}
	r.writeDetails(s, all)
}

func (r *Report) writeDetails(s textfmt.Screen, all bool) {
	for _, edit := range r.Edits {
		fmt.Fprintln(s)
		if edit.File != "" {
			s.Line(textfmt.Bold, edit.File)
		}
		apply.Write(s, append(edit.described.Lines(), edit.described.Totals()...)...)
	}
	r.WriteChanges(s, all)
}

// WriteChanges prints the changes, gains first. Users with the same changes share one paragraph.
func (r *Report) WriteChanges(s textfmt.Screen, all bool) {
	for _, p := range r.paragraphs(all) {
		fmt.Fprintln(s)
		s.Line(textfmt.Bold, textfmt.Some(p.users, 20))
		for _, line := range p.lines {
			apply.Write(s, "  "+line[:1]+" "+textfmt.Clean(line[1:]))
		}
	}
}

type paragraph struct {
	users []string
	lines []string // each begins with + or -
}

func (r *Report) paragraphs(all bool) (out []*paragraph) {
	lines := map[string][]string{}
	explained := r.explainer()
	for _, c := range r.Gained {
		if all || !explained(c, true) {
			lines[c.User] = append(lines[c.User], "+"+c.String())
		}
	}
	for _, c := range r.Lost {
		if all || !explained(c, false) {
			lines[c.User] = append(lines[c.User], "-"+c.String())
		}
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
