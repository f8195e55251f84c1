package change_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/broker/aep/internal/change"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

type (
	object = map[string]any
	blocks = []change.Block
)

func read(tool string, input object) *change.Change {
	text, _ := json.Marshal(input)
	return change.Read(tool, string(text))
}

func diff(before, after string) blocks {
	return read("Edit", object{"file_path": "a", "old_string": before, "new_string": after}).Files[0].Blocks
}

func stays(text string) change.Block   { return change.Block{Text: text} }
func added(text string) change.Block   { return change.Block{Kind: change.Added, Text: text} }
func removed(text string) change.Block { return change.Block{Kind: change.Removed, Text: text} }
func gap(text string) change.Block     { return change.Block{Kind: change.Gap, Text: text} }

func TestRead(t *testing.T) {
	written, edited := blocks{stays("x\ny\n")}, blocks{removed("x"), added("y")}
	for _, c := range []struct {
		tool    string
		input   object
		summary string
		blocks  blocks
	}{
		{"Write", object{"file_path": "a", "content": "x\ny\n"}, "Write a", written},
		{"Write", object{"file_path": "a", "content": ""}, "Write a", blocks{stays("")}},
		{"write_file", object{"file_path": "a", "content": "x\ny\n", "mode": []any{1, "\n"}}, "Write a\nmode: [1, \"\\n\"]", written},
		{"NotebookEdit", object{"notebook_path": "a", "new_source": "x\ny\n", "cell_id": "7"}, "Write a\ncell_id: \"7\"", written},
		{"Edit", object{"file_path": "a", "old_string": "x", "new_string": "y", "replace_all": false}, "Edit a", edited},
		{"Edit", object{"file_path": "a", "old_string": "x", "new_string": "y", "replace_all": true}, "Edit a\nreplace_all: true", edited},
		{"replace", object{"file_path": "a", "old_string": "x", "new_string": "y", "b": 1, "a": 2}, "Edit a\na: 2\nb: 1", edited},
	} {
		got := read(c.tool, c.input)
		if diff := cmp.Diff([]any{c.summary, c.blocks}, []any{got.Summary(), got.Files[0].Blocks}); diff != "" {
			t.Errorf("%s %v: %s", c.tool, c.input, diff)
		}
	}
}

func TestReadRefusesWhatItCannotShow(t *testing.T) {
	for name, c := range map[string]struct{ tool, input string }{
		"another tool":           {"Read", `{"file_path": "a", "content": "x"}`},
		"no object":              {"Write", `["a"]`},
		"null":                   {"Write", `null`},
		"cut off":                {"Write", `{"file_path": "a", "content": "x`},
		"no path":                {"Write", `{"content": "x"}`},
		"an empty path":          {"Write", `{"file_path": "", "content": "x"}`},
		"a line break in a path": {"Write", `{"file_path": "a\nWrite b", "content": "x"}`},
		"a line break in a name": {"Write", `{"file_path": "a", "content": "x", "b\nc": 1}`},
		"a member twice":         {"Write", `{"file_path": "a", "content": "x", "content": "y"}`},
		"no text":                {"Write", `{"file_path": "a", "content": 7}`},
		"no old text":            {"Edit", `{"file_path": "a", "new_string": "x"}`},
		"too large":              {"Write", `{"file_path": "a", "content": "` + strings.Repeat("x", change.MaxBytes) + `"}`},
	} {
		if got := change.Read(c.tool, c.input); got != nil {
			t.Errorf("%s: got %.80q, want nil", name, got.Summary())
		}
	}
}

func TestDiff(t *testing.T) {
	const eight = "1\n2\n3\n4\n5\n6\n7\n8"
	for name, c := range map[string]struct {
		before, after string
		want          blocks
	}{
		"a line":            {"a\nb\nc", "a\nB\nc", blocks{stays("a"), removed("b"), added("B"), stays("c")}},
		"nothing changes":   {"a\nb", "a\nb", blocks{stays("a\nb")}},
		"from nothing":      {"", "a\nb", blocks{added("a\nb")}},
		"to nothing":        {"a\nb", "", blocks{removed("a\nb")}},
		"a last line break": {"a", "a\n", blocks{stays("a"), added("")}},
		"white space":       {"\ta", "    a", blocks{removed("\ta"), added("    a")}},
		"signs in the text": {"+a\n@@ b", "+a\n-c", blocks{stays("+a"), removed("@@ b"), added("-c")}},
		"far apart": {"a\n" + eight + "\nb", "A\n" + eight + "\nB",
			blocks{removed("a"), added("A"), stays("1\n2\n3"), gap(""), stays("6\n7\n8"), removed("b"), added("B")}},
		"far from the start": {eight + "\na", eight + "\nb", blocks{gap(""), stays("6\n7\n8"), removed("a"), added("b")}},
		"far from the end":   {"a\n" + eight, "b\n" + eight, blocks{removed("a"), added("b"), stays("1\n2\n3"), gap("")}},
	} {
		if diff := cmp.Diff(c.want, diff(c.before, c.after)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestRedactedLinesNeverStay(t *testing.T) {
	for line, redacted := range map[string]bool{
		"token=[REDACTED:secret]": true, "To: [REDACTED:pii]": true, "cd ~/shop": true, "cd ~": true, "a\uFFFDb": true,
		"git show HEAD~1": false, "type A interface{ ~int }": false,
	} {
		want := blocks{stays(line)}
		if redacted {
			want = blocks{removed(line), added(line)}
		}
		if diff := cmp.Diff(want, diff(line, line)); diff != "" {
			t.Errorf("%s: %s", line, diff)
		}
	}
}

func TestDiffWithoutGapsRebuildsBothTexts(t *testing.T) {
	line := rapid.OneOf(rapid.StringMatching(`[a-z]{1,2}`),
		rapid.SampledFrom([]string{"", " ", "+a", "-a", "@@ -1,1 +1,1 @@", `\ No newline at end of file`, "a\r", "=",
			"~/a", "[REDACTED:pii]"}))
	lines, whole := rapid.SliceOfN(line, 0, 6), 0
	seeded.Check(t, func(t *rapid.T) {
		var before, after []string
		for range rapid.IntRange(1, 3).Draw(t, "places") {
			shared := lines.Draw(t, "shared")
			before = slices.Concat(before, lines.Draw(t, "removed"), shared)
			after = slices.Concat(after, lines.Draw(t, "added"), shared)
		}
		want := []string{strings.Join(before, "\n"), strings.Join(after, "\n")}
		got := diff(want[0], want[1])
		if slices.Contains(got, gap("")) {
			return
		}
		whole++
		if diff := cmp.Diff(want, []string{without(got, change.Added), without(got, change.Removed)}); diff != "" {
			t.Fatal(diff)
		}
	})
	if whole == 0 {
		t.Error("every diff had a gap")
	}
}

func without(all blocks, kind string) string {
	var texts []string
	for _, b := range all {
		if b.Kind != kind {
			texts = append(texts, b.Text)
		}
	}
	return strings.Join(texts, "\n")
}

func TestPatch(t *testing.T) {
	type files = []change.File
	edit := func(b ...change.Block) files { return files{{Verb: change.Edit, Path: "a", Blocks: b}} }
	for body, want := range map[string]files{
		"*** Add File: a\n+x\n+\n+-y":                    {{Verb: change.Write, Path: "a", Blocks: blocks{stays("x\n\n-y")}}},
		"*** Delete File: a\n*** Delete File: b: c":      {{Verb: change.Delete, Path: "a"}, {Verb: change.Delete, Path: "b: c"}},
		"*** Update File: a\n*** Move to: b\n-x":         {{Verb: change.Edit, Path: "a", To: "b", Blocks: blocks{removed("x")}}},
		"*** Update File: a\n@@ func f\n x\n\n-y\n+z":    edit(gap("func f"), stays("x\n"), removed("y"), added("z")),
		"*** Update File: a\n@@\n+x\n*** End of File":    edit(gap(""), added("x"), gap("End of File")),
		"*** Update File: a\n+*** Delete File: b":        edit(added("*** Delete File: b")),
		"*** Update File: a\n-x\n  *** Delete File: b":   nil,
		"*** Update File: a\n+token:\n[REDACTED:secret]": edit(added("token:"), change.Block{Kind: change.Unknown, Text: "[REDACTED:secret]"}),
		"+x": nil,
		"*** Update File: a\n *** Add File: b\n+x":           nil,
		"*** Update File: a\nx":                              nil,
		"*** Update File: \n+x":                              nil,
		"*** Update File: a\n*** Copy to: b":                 nil,
		"*** Update File: a\n *** Move to: b":                nil,
		"*** Update File: a\n*** Move to: b\r":               nil,
		"*** Delete File: a\n*** End Patch\n+x":              nil,
		"*** Update File: a\n*** Move to: b\n*** Move to: c": nil,
	} {
		var got files
		if c := read("apply_patch", object{"command": "*** Begin Patch\n" + body + "\n*** End Patch\n"}); c != nil {
			got = c.Files
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q: %s", body, diff)
		}
	}
}
