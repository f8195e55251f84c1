package conf

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

const (
	beginMark = "# cotalctl begin %s revision %d (written by cotalctl apply: edit the policy instead)"
	endMark   = "# cotalctl end %s"
	marksHint = "restore the file from a backup, or delete both marks and all between them: apply then writes them again"
)

var markLine = lazy.Regexp(`^([ \t]*)# cotalctl (begin|end) (\S+)(?: revision (\d{1,9})\b| environment (\S+))?`)

// section is the part of a file that one policy manages: the lines from its begin marker comment to its end marker comment.
type section struct {
	policy, file string
	start, end   int
	text, indent string
	revision     int    // incremented at each write
	environment  string // the configuration has it too, because a checkout may lack the records
}

// holds reports whether span lies inside the section. c may be nil.
func (c *section) holds(span *natsconf.Span) bool {
	return c != nil && c.file == span.File && c.start <= span.From && span.End <= c.end
}

// within reports whether the section lies inside list and cuts through none of its elements.
func (c *section) within(list *natsconf.Span) bool {
	return list != nil && list.File == c.file && list.Start < c.start && c.end < list.End &&
		!slices.ContainsFunc(list.Children, func(e *natsconf.Span) bool { return e.From < c.end && c.start < e.End && !c.holds(e) })
}

// readMarks finds the sections of all policies in a file.
func readMarks(file, text string) (out []*section, err error) {
	var open *section
	end := 0
	for line := range strings.Lines(text) {
		start := end
		end += len(line)
		switch m := markLine().FindStringSubmatch(line); {
		case m == nil:
		case m[2] == "begin" && m[4] != "" && open == nil:
			open = &section{policy: m[3], file: file, start: start, indent: m[1]}
			open.revision, _ = strconv.Atoi(m[4])
		case m[2] == "end" && open != nil && open.policy == m[3]:
			open.end, open.text = end, text[open.start:end]
			open.environment = m[5]
			out, open = append(out, open), nil
		default:
			return nil, refusal(natsconf.Position(file, text, start), "damaged marks: this one is incomplete or out of order", marksHint)
		}
	}
	if open != nil {
		return nil, refusal(natsconf.Position(file, text, open.start), "damaged marks: this one has no end", marksHint)
	}
	return out, nil
}

// findSections matches each of the policy's sections to the list that contains it.
func (s *config) findSections() error {
	for _, file := range sorted.Keys(s.texts) {
		found, err := readMarks(file, s.texts[file])
		if err != nil {
			return err
		}
		s.marked = append(s.marked, found...)
	}
	for _, c := range s.marked {
		if c.policy != s.policy {
			continue
		}
		places := slices.DeleteFunc(s.places(), func(p place) bool { return !c.within(s.spans[s.list(p)]) })
		switch at := natsconf.Position(c.file, s.texts[c.file], c.start); {
		case len(places) == 0:
			return refusal(at, "damaged marks: they do not enclose whole entries of a list that the server reads", marksHint)
		case len(places) > 1:
			return refusal(at, fmt.Sprintf("the same list is used for the %s and the %s", places[0], places[1]), "give each a list of its own")
		case s.sections[places[0]] != nil:
			return refusal(at, "damaged marks: the list has a second pair for policy "+s.policy, marksHint)
		}
		s.sections[places[0]] = c
	}
	return nil
}

// revision returns the highest revision of the policy's sections.
func (s *config) revision() (n int) {
	for _, c := range s.sections {
		n = max(n, c.revision)
	}
	return n
}
