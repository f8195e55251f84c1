package change

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/cotalctl/cotalctl/broker/aep/internal/redacted"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// The kinds of a Block. Lines that stay, and those of a file that is written whole, have none.
const (
	Added   = "added"
	Removed = "removed"
	Gap     = "gap"     // lines that stay are left out here; a patch may name the place
	Unknown = "unknown" // redaction has replaced the sign of a patch's line
)

// Block is a run of lines of one kind.
type Block struct{ Kind, Text string }

var kinds = map[byte]string{'+': Added, '-': Removed, ' ': ""}

// blocks joins lines to blocks.
type blocks struct {
	done  []Block
	kind  string
	lines []string
}

func (b *blocks) add(kind, line string) {
	if kind != b.kind {
		b.end()
	}
	b.kind, b.lines = kind, append(b.lines, line)
}

func (b *blocks) end() []Block {
	if b.lines != nil {
		b.done = append(b.done, Block{b.kind, strings.Join(b.lines, "\n")})
	}
	b.lines = nil
	return b.done
}

// diffHeader is the number of lines before the first hunk of a unified diff.
const diffHeader = 3

// compare returns the diff of two texts. Lines that redaction may have changed never count as equal, because they may have differed before.
func compare(before, after string) []Block {
	old := tagged(before, '<')
	lines := strings.Split(string(diff.Diff("", old, "", tagged(after, '>'))), "\n")
	if len(lines) == 1 {
		return []Block{{Text: after}}
	}
	var b blocks
	next := 1 // the first line of old after the last hunk
	for _, line := range lines[diffHeader : len(lines)-1] {
		if kind, known := kinds[line[0]]; known {
			b.add(kind, line[2:])
			continue
		}
		var first, count int
		_, _ = fmt.Sscanf(line, "@@ -%d,%d", &first, &count) // any other line begins a hunk
		if first > next {
			b.add(Gap, "")
		}
		next = max(next, first+count)
	}
	if next <= bytes.Count(old, []byte("\n")) {
		b.add(Gap, "")
	}
	return b.end()
}

// tagged puts a byte before each line: side if redaction may have changed the line, and else one that both sides share.
func tagged(text string, side byte) (out []byte) {
	if text == "" {
		return nil
	}
	for line := range strings.SplitSeq(text, "\n") {
		tag := byte('=')
		if redacted.Maybe(line) {
			tag = side
		}
		out = append(out, tag)
		out = append(out, line...)
		out = append(out, '\n')
	}
	return out
}

var patchVerbs = map[string]string{"*** Add File": Write, "*** Update File": Edit, "*** Delete File": Delete}

// readPatch reads a patch of Codex. It returns nil if it does not know a line.
func readPatch(patch string) (files []File) {
	body, begins := strings.CutPrefix(strings.TrimSpace(patch), "*** Begin Patch\n")
	body, ends := strings.CutSuffix(body, "\n*** End Patch")
	if !begins || !ends {
		return nil
	}
	var all []*blocks
	for line := range strings.SplitSeq(body, "\n") {
		header, path, _ := strings.Cut(line, ": ")
		if verb := patchVerbs[header]; verb != "" {
			files, all = append(files, File{Verb: verb, Path: path}), append(all, &blocks{})
			continue
		}
		if files == nil {
			return nil
		}
		file, b := &files[len(files)-1], all[len(all)-1]
		kind, signed := kinds[(line + " ")[0]]
		switch {
		case header == "*** Move to" && file.To == "":
			file.To = path
		case line == "*** End of File" || strings.HasPrefix(line, "@@"):
			b.add(Gap, strings.TrimLeft(line, "*@ "))
		case strings.HasPrefix(line, aep.SecretPlaceholder): // the line before ends in a name such as token:
			b.add(Unknown, line)
		case !signed || strings.HasPrefix(strings.TrimSpace(line), "*** "): // Codex takes an indented header for one only in some places
			return nil
		case file.Verb == Write && kind == Added:
			b.add("", line[1:])
		default:
			b.add(kind, line[min(1, len(line)):])
		}
	}
	for i, b := range all {
		files[i].Blocks = b.end()
	}
	return files
}
