package conformance

import (
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// Difference is one sentence in which a text and a book differ.
type Difference struct {
	What string // "changed", "new", "vanished", "moved"
	ID   string // the id in the text, or in the book if the sentence vanished
	Was  string // a moved sentence's id in the book
}

func (d Difference) String() string {
	if d.Was != "" {
		return fmt.Sprintf("%s %s, was %s", d.What, d.ID, d.Was)
	}
	return d.What + " " + d.ID
}

// Recheck compares a book with the specification's text and returns the changed, new, vanished and moved sentences.
func (b *Book) Recheck(text string) ([]Difference, error) {
	sections, err := b.extract(text)
	if err != nil {
		return nil, err
	}
	var out []Difference
	for i, s := range b.Sheets {
		out = append(out, recheck(s.Entries, sections[i].Sentences)...)
	}
	return out, nil
}

// extract returns the sections of the text that have a sheet, in the sheets' order.
func (b *Book) extract(text string) ([]Section, error) {
	wanted := slice.Map(b.Sheets, func(s *Sheet) string { return s.Section })
	return b.Outline.Extract(text, wanted)
}

func recheck(had []Entry, has []Sentence) []Difference {
	places := map[string][]string{} // the book's ids that are not yet matched to a sentence, by digest
	for _, e := range had {
		places[e.Digest] = append(places[e.Digest], e.ID)
	}
	var out []Difference
	at := map[string]int{} // sentences of the text that the book does not have
	for _, s := range has {
		if was := places[s.Digest]; len(was) > 0 {
			places[s.Digest] = was[1:]
			if was[0] != s.ID {
				out = append(out, Difference{What: "moved", ID: s.ID, Was: was[0]})
			}
			continue
		}
		at[s.ID] = len(out)
		out = append(out, Difference{What: "new", ID: s.ID})
	}
	for _, e := range had {
		left := places[e.Digest]
		if len(left) == 0 || left[0] != e.ID {
			continue
		}
		places[e.Digest] = left[1:]
		if i, ok := at[e.ID]; ok { // same position, different words
			out[i].What = "changed"
			continue
		}
		out = append(out, Difference{What: "vanished", ID: e.ID})
	}
	return out
}

// Quotes returns the entries that copy a run of more than most words from the text, with the copied words.
func (b *Book) Quotes(text string, most int) map[string]string {
	have := map[string]bool{}
	words := plainWords(text)
	for i := 0; i+most < len(words); i++ {
		have[strings.Join(words[i:i+most+1], " ")] = true
	}
	out := map[string]string{}
	for _, s := range b.Sheets {
		for _, e := range s.Entries {
			own := []string{e.Words}
			for _, a := range e.Answers {
				own = append(own, a.Ref, a.Stranger)
			}
			for _, o := range own {
				w := plainWords(o)
				for i := 0; i+most < len(w); i++ {
					if run := strings.Join(w[i:i+most+1], " "); have[run] {
						out[e.ID] = run
					}
				}
			}
		}
	}
	return out
}

// plainWords splits a text into lower-case words without surrounding punctuation.
func plainWords(text string) []string {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return strings.ContainsRune(" \t\r\n*_`\"“”()[],;:.!?—", r) })
	return words
}
