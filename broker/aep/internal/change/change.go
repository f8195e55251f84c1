// Package change reads the input of the tools with which coding agents write and edit files, so that it can be shown as code and as a diff.
package change

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// MaxBytes is the largest input that is shown whole. It fits an event even if each byte needs an escape there.
const MaxBytes = 480 << 10

// The verbs of a File.
const (
	Write  = "Write"
	Edit   = "Edit"
	Delete = "Delete"
)

// Change is all that a tool's input says.
type Change struct {
	Files []File
	Rest  map[string]any // the other members
}

// File is what happens to one file.
type File struct {
	Verb, Path string
	To         string // the new path, if the file is moved
	Blocks     []Block
}

// tool names the members of a tool's input.
type tool struct{ path, old, text string }

const patchTool = "apply_patch"

var tools = map[string]tool{
	"Write":        {path: "file_path", text: "content"},
	"write_file":   {path: "file_path", text: "content"},
	"NotebookEdit": {path: "notebook_path", text: "new_source"},
	"Edit":         {path: "file_path", old: "old_string", text: "new_string"},
	"replace":      {path: "file_path", old: "old_string", text: "new_string"},
	patchTool:      {text: "command"},
}

// IsText reports whether a member of a tool's input holds the text of files.
func IsText(toolName, member string) bool {
	t := tools[toolName]
	return member != "" && (member == t.text || member == t.old)
}

var memberName = lazy.Regexp(`^\w{1,64}$`)

// Read returns the change that a tool's JSON input makes. It returns nil for other tools, and for an input that it cannot show completely.
func Read(toolName, input string) *Change {
	t, known := tools[toolName]
	c := &Change{}
	if !known || len(input) > MaxBytes || json.Unmarshal([]byte(input), &c.Rest) != nil {
		return nil
	}
	complete := true
	take := func(name string) string {
		text, isText := c.Rest[name].(string)
		complete = complete && isText
		delete(c.Rest, name)
		return text
	}
	switch text := take(t.text); {
	case toolName == patchTool:
		c.Files = readPatch(text)
	case t.old != "":
		c.Files = []File{{Verb: Edit, Path: take(t.path), Blocks: compare(take(t.old), text)}}
	default:
		c.Files = []File{{Verb: Write, Path: take(t.path), Blocks: []Block{{Text: text}}}}
	}
	// A line break in a path or a name could pass for a further line of the summary.
	for _, f := range c.Files {
		complete = complete && f.Path != "" && !strings.ContainsFunc(f.Path+f.To, unicode.IsControl)
	}
	for name := range c.Rest {
		complete = complete && memberName().MatchString(name)
	}
	if !complete || c.Files == nil {
		return nil
	}
	return c
}

// Summary has a line for each file, and one for each other member. It leaves out replace_all if that is false, as it is by default.
func (c *Change) Summary() string {
	var lines []string
	for _, f := range c.Files {
		line := f.Verb + " " + f.Path
		if f.To != "" {
			line += "\nMove it to " + f.To
		}
		lines = append(lines, line)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Rest)) {
		if name == "replace_all" && c.Rest[name] == false {
			continue
		}
		value, _ := json.Marshal(c.Rest[name], json.Deterministic(true), jsontext.SpaceAfterComma(true)) // it came from JSON
		lines = append(lines, fmt.Sprintf("%s: %s", name, value))
	}
	return strings.Join(lines, "\n")
}
