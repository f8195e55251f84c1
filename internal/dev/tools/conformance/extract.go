package conformance

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
)

// Sentence is one normative sentence of a specification's text.
type Sentence struct {
	ID     string // section and ordinal among the section's normative sentences, such as "13.9-017"
	Must   string // the key word that makes it normative
	Digest string // hash of the words, to detect a change without storing the text
	Text   string // the sentence itself; it is never stored
}

// Section is one section of a specification's text with its normative sentences.
type Section struct {
	Name      string // "13.9", "B"
	Title     string
	Sentences []Sentence

	lines []string
}

var (
	heading  = regexp.MustCompile(`^(?:Appendix ([A-Z]): |(\d+(?:\.\d+)?)\.? )([A-Z].*)$`)
	breaks   = regexp.MustCompile(`[.;!?](?:\*\*|["”)\]])*\s+|\t|\n`)
	keywords = regexp.MustCompile(`\bMUST NOT\b|\bMUST\b|\bREQUIRED\b|\bSHALL(?: NOT)?\b|\b[Oo]nly\b|\bONLY\b|\b[Nn]ever\b|\bNEVER\b`)
	advice   = regexp.MustCompile(keywords.String() + `|\bSHOULD(?: NOT)?\b|\bRECOMMENDED\b|\bMAY\b|\bOPTIONAL\b`)
	item     = regexp.MustCompile(`^(?:• )?(\d+|[A-Z])\. `)
	spaces   = regexp.MustCompile(`[\s*_` + "`" + `]+`)
)

// Extract splits a specification's plain text into sections and sentences. Sentences end at full stops, semicolons, line ends and table
// cells. It keeps those with a key word: MUST, MUST NOT, REQUIRED, SHALL, "only", "never". wanted lists the sections in text order; each
// needs a heading on its own line. The first matching heading counts, because a trailing table of contents repeats them.
func Extract(text string, wanted []string) ([]Section, error) {
	return (&Outline{}).Extract(text, wanted)
}

// Extract is [Extract] for the format and the key words that the outline states.
func (o *Outline) Extract(text string, wanted []string) ([]Section, error) {
	if o.Markdown {
		text = unwrap(text)
	}
	found := map[string]*Section{}
	var current *Section
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		if m := heading.FindStringSubmatch(line); m != nil && len(line) < 100 && found[m[1]+m[2]] == nil {
			current = &Section{Name: m[1] + m[2], Title: m[3]}
			found[current.Name] = current
			continue
		}
		if current != nil {
			o.add(current, line)
			current.lines = append(current.lines, line)
		}
	}
	var out []Section
	for _, name := range wanted {
		s, ok := found[name]
		if !ok {
			return nil, fmt.Errorf("the text has no section %s", name)
		}
		if o.Rows {
			s.addRows()
		}
		out = append(out, *s)
	}
	return out, nil
}

// add appends the entries of one line to a section.
func (o *Outline) add(s *Section, line string) {
	if o.Items {
		if m := item.FindStringSubmatch(line); m != nil {
			s.sentence(line[len(m[0]):], "item "+m[1])
		}
		return
	}
	words, start := keywords, 0
	if o.Advice {
		words = advice
	}
	for _, end := range append(breaks.FindAllStringIndex(line, -1), []int{len(line), len(line)}) {
		text := strings.TrimSpace(line[start:end[1]])
		s.sentence(text, words.FindString(text))
		start = end[1]
	}
}

// addRows appends the rows of tables, and the items of a list that begins with "MUST:", that have no key word. They come last, so that
// they change no sentence's id.
func (s *Section) addRows() {
	var previous, lead string // lead is the last line before the present block
	for _, line := range s.lines {
		switch {
		case line == "" && previous != "":
			lead = previous
		case line == "" || keywords.MatchString(line):
		case strings.Contains(line, "\t") && strings.Contains(previous, "\t"): // the first line is the table's head
			s.sentence(line, "row")
		case strings.HasSuffix(lead, "MUST:"):
			s.sentence(line, "item")
		}
		previous = line
	}
}

func (s *Section) sentence(text, must string) {
	if must == "" {
		return
	}
	sum := sha256.Sum256([]byte(strings.ToLower(spaces.ReplaceAllString(text, " "))))
	s.Sentences = append(s.Sentences, Sentence{ID: fmt.Sprintf("%s-%03d", s.Name, len(s.Sentences)+1), Must: must,
		Digest: hex.EncodeToString(sum[:6]), Text: text})
}
