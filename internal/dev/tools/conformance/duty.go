package conformance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/source"
)

// parties can have a duty. They are in the order of the page.
var parties = []string{"caller", "endpoint", "service"}

const strangerWords = 12

func (a *Answer) parseDuty(m source.Map) {
	if kinds[a.Kind].group != groupClient {
		for _, key := range []string{"of", "stranger"} {
			if v := m.Get(key); v.Given() {
				v.Reject(fmt.Sprintf("%s has no %s", a.Kind, key), "")
			}
		}
		return
	}
	if a.Of = m.Need("of").Text(); a.Of != "" && !slices.Contains(parties, a.Of) {
		m.Get("of").Fail("of", a.Of, "one of "+strings.Join(parties, ", "), "")
	}
	if v := m.Get("stranger"); v.Given() {
		a.Stranger = v.Text()
		if n := len(strings.Fields(a.Stranger)); n == 0 || n > strangerWords {
			v.Fail("stranger", fmt.Sprintf("%d words", n), fmt.Sprintf("1 to %d", strangerWords), "")
		}
	}
}

// Duty is a client answer with its sentence.
type Duty struct {
	Answer
	Entry *Entry
}

func (b *Book) duties(party string) (shown, stranger, neither []Duty) {
	for _, s := range b.Sheets {
		for i := range s.Entries {
			for _, a := range s.Entries[i].Answers {
				switch d := (Duty{a, &s.Entries[i]}); {
				case a.Of != party:
				case a.Stranger != "":
					stranger = append(stranger, d)
				case d.Entry.has(groupShown):
					shown = append(shown, d)
				default:
					neither = append(neither, d)
				}
			}
		}
	}
	return shown, stranger, neither
}

// Unshown returns the duties that have no test and are not marked "stranger", sorted by party.
func (b *Book) Unshown() (out []Duty) {
	for _, party := range parties {
		_, _, neither := b.duties(party)
		out = append(out, neither...)
	}
	return out
}

// ListUnshown writes [Book.Unshown] one to a line. If text is not empty, each has its sentence below it.
func (b *Book) ListUnshown(text string) (string, error) {
	sentences := map[string]string{}
	if text != "" {
		sections, err := b.extract(text)
		if err != nil {
			return "", err
		}
		for _, section := range sections {
			for _, s := range section.Sentences {
				sentences[s.ID] = "\t" + s.Text + "\n"
			}
		}
	}
	var w strings.Builder
	for _, d := range b.Unshown() {
		fmt.Fprintf(&w, "%s %s %s\n%s", d.Of, d.Entry.ID, d.Ref, sentences[d.Entry.ID])
	}
	return w.String(), nil
}

func (b *Book) parties(w *strings.Builder) {
	w.WriteString("\nThe duties of the column \"client\", by party. A language model assigned the parties.\n\n" +
		"| party | duties | shown by a test | left to a stranger's program | neither |\n|---|---|---|---|---|\n")
	for _, party := range parties {
		shown, stranger, neither := b.duties(party)
		fmt.Fprintf(w, "| %s | %d | %d | %d | %d |\n", party, len(shown)+len(stranger)+len(neither), len(shown), len(stranger), len(neither))
	}
}
