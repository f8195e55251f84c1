package danger

import (
	"strings"

	"github.com/cotalctl/cotalctl/broker/aep/internal/change"
)

// FileChange is what a request does to one file.
type FileChange struct {
	Verb   string  `json:"verb"` // Write, Edit or Delete
	Path   string  `json:"path"` // agent text
	Blocks []Block `json:"blocks,omitempty"`
}

// Block is a run of a file's lines.
type Block struct {
	// Kind is added, removed, gap (lines that stay are left out) or unknown (the sign is redacted). It is empty for lines that stay, and for
	// those of a file that is written whole.
	Kind string `json:"kind,omitempty"`
	Text Text   `json:"text,omitempty"`
}

// change checks the files that a tool writes, edits or deletes.
func (j *judge) change(c *change.Change) {
	j.Alone = "No shell command"
	for _, f := range c.Files {
		j.file(f.Path, true)
		if f.To != "" {
			j.file(f.To, true)
		}
		if f.Verb == change.Delete {
			j.add(Deletes, j.find(f.Verb+" "+f.Path))
		}
		file := FileChange{Verb: f.Verb, Path: Line(f.Path, MaxText)}
		for _, b := range f.Blocks {
			file.Blocks = append(file.Blocks, Block{Kind: b.Kind, Text: j.code(b.Text)})
		}
		j.Files = append(j.Files, file)
	}
	j.member("", c.Rest, true)
}

// code checks lines of a file, and returns them for display. Code is indented and aligned, so long white space gets no label. Nor does the
// carriage return that ends each line of a file from Windows.
func (j *judge) code(text string) Text {
	text = strings.TrimSuffix(strings.ReplaceAll(text+"\n", "\r\n", "␍\n"), "\n")
	shown := Verdict{text: text}
	for _, at := range tables().redacted.FindAllStringIndex(text, maxLabels) {
		shown.Findings = append(shown.Findings, Finding{Unclear, at[0], at[1]})
		j.placeholder(word{})
	}
	if j.list.names != nil && j.list.names.MatchString(text) {
		j.add(Listed, word{})
	}
	labels, end := findLabels(text, false)
	for i := range labels {
		labels[i].mark = labels[i].mark && text[labels[i].start] >= ' ' // a form feed or an escape is ordinary in a file, and cannot reorder it
	}
	j.labelled(labels, end < len(text))
	return shown.parts(false, func(int) bool { return true })
}
