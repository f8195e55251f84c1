package root

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/alecthomas/kong"
)

// outputOf returns what a command prints. The command must succeed.
func outputOf(t *testing.T, args ...string) string {
	t.Helper()
	var out, errs strings.Builder
	if code := Run(args, strings.NewReader(""), &out, &errs); code != 0 {
		t.Fatalf("cotalctl %s: exit %d, want 0\n%s%s", strings.Join(args, " "), code, &out, &errs)
	}
	return out.String()
}

func TestHelpFitsOneScreen(t *testing.T) {
	t.Parallel()
	help := outputOf(t, "--help")
	if got := strings.Count(help, "\n"); got > 24 {
		t.Errorf("got %d lines, want at most 24:\n%s", got, help)
	}
	for line := range strings.SplitSeq(help, "\n") {
		if utf8.RuneCountInString(line) > helpWidth {
			t.Errorf("%q is wider than %d columns", line, helpWidth)
		}
	}
	var titles []string
	for _, g := range commandGroups(kong.Must(&cli{}).Model.Node) {
		if g.title == "" || slices.Contains(titles, g.title) {
			t.Errorf("%s has no group, or is apart from its group %q", g.commands[0].Name, g.title)
		}
		titles = append(titles, g.title)
		for i, c := range g.commands {
			if !strings.Contains(help, g.names()) && (!c.Tag.Has("brief") || !strings.Contains(help, g.row(i+1))) {
				t.Errorf("the help does not list %s under %q", c.Name, g.title)
			}
		}
	}
}

func TestHelpBeginsWithTheMainJob(t *testing.T) {
	t.Parallel()
	help := outputOf(t, "--help")
	rows := strings.Split(help, "\n")[3:] // below the usage, the tagline and the first heading
	for i, name := range []string{"matrix", "provision", "audit", "broker", "doctor", "mint", "fixtures"} {
		if words := strings.Fields(rows[i][:min(len(rows[i]), helpWidth/2)]); len(words) < 3 || words[0] != name {
			t.Errorf("got %q, want %s and what it does", rows[i], name)
		}
	}
}

func TestEveryHelpNamesTheNextCommand(t *testing.T) {
	t.Parallel()
	root := kong.Must(&cli{}).Model.Node
	for _, leaf := range root.Leaves(true) {
		for next := range strings.SplitSeq(leaf.Tag.Get("next"), ",") {
			node := root
			for _, word := range strings.Split(next, " ") {
				if node = childNamed(node, word); node == nil {
					t.Fatalf("%s: the tag next has %q, which is no command", leaf.Path(), next)
				}
			}
		}
		if line := nextInHelp(leaf); len(line) > helpWidth {
			t.Errorf("%s: %q is wider than %d columns", leaf.Path(), line, helpWidth)
		}
	}
}
