package root_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// needs starts the lines that list what a command requires. A later release may drop such lines, but must keep all others.
const needs = "needs "

// TestReleasedCommands checks that every command line of a released version still parses, with the same defaults and no new required flags.
func TestReleasedCommands(t *testing.T) {
	parser, err := kong.New(&root.CLI{}, root.Grammar()...)
	natstest.OK(t, err)
	now := map[string]bool{}
	commandLines(parser.Model.Node, now)
	releases, err := filepath.Glob("../../../../testdata/released/*/home")
	if err != nil || len(releases) == 0 {
		t.Fatalf("found no release: %v", err)
	}
	for _, home := range releases {
		dir, release := filepath.Dir(home), filepath.Base(filepath.Dir(home))
		then, err := rig.Recorded(filepath.Join(dir, "commands.txt"), now)
		natstest.OK(t, err)
		for _, fault := range compareCommands(then, now) {
			t.Errorf("a script written against %s breaks: %s", release, fault)
		}
	}
}

// compareCommands returns the changes that would break a release's scripts.
func compareCommands(released []string, now map[string]bool) []string {
	var out []string
	then := map[string]bool{}
	for _, line := range released {
		then[line] = true
		if !strings.HasPrefix(line, needs) && !now[line] {
			out = append(out, "gone: "+line)
		}
	}
	for _, line := range slices.Sorted(maps.Keys(now)) {
		command, _, _ := strings.Cut(strings.TrimPrefix(line, needs), ": ")
		if strings.HasPrefix(line, needs) && then[command] && !then[line] {
			out = append(out, "new: "+line)
		}
	}
	return out
}

// commandLines adds a line for each argument, flag and constraint of a command and its subcommands.
func commandLines(n *kong.Node, lines map[string]bool) {
	command := n.FullPath()
	lines[command] = true
	for _, v := range n.Positional {
		lines[fmt.Sprintf("%s: argument %d%s", command, v.Position, repeated(v))] = true
		if v.Required {
			lines[fmt.Sprintf("%s%s: argument %d", needs, command, v.Position)] = true
		}
	}
	for _, f := range n.Flags {
		for _, name := range append([]string{f.Name}, f.Aliases...) {
			flagLines(command+": --"+name, f, lines)
		}
	}
	for _, child := range n.Children {
		commandLines(child, lines)
	}
}

func flagLines(name string, f *kong.Flag, lines map[string]bool) {
	switch {
	case f.IsBool():
		lines[name] = true
	case f.Enum == "":
		lines[name+"=VALUE"+repeated(f.Value)] = true
	default:
		for value := range f.EnumMap() {
			lines[name+"="+value] = true
		}
	}
	if f.Short != 0 {
		lines[fmt.Sprintf("%s, also -%c", name, f.Short)] = true
	}
	if f.HasDefault {
		lines[name+", by default "+f.Default] = true
	}
	if f.Required {
		lines[needs+name] = true
	}
	for _, group := range f.Xor {
		lines[needs+name+" alone of the group "+group] = true
	}
	for _, group := range f.And {
		lines[needs+name+" with all of the group "+group] = true
	}
}

// repeated describes how a flag or argument takes several values.
func repeated(v *kong.Value) string {
	switch {
	case !v.IsCumulative():
		return ""
	case v.Flag == nil || v.Tag.Sep == -1:
		return ", repeatable"
	}
	return fmt.Sprintf(", repeatable or separated by %c", v.Tag.Sep)
}

func TestCompareCommands(t *testing.T) {
	released := []string{"mint", "mint: --out=VALUE", "mint: --space=VALUE", "needs mint: --out"}
	now := map[string]bool{"mint": true, "mint: --out=VALUE": true, "mint: --new=VALUE": true, "needs mint: --new": true,
		"burn": true, "needs burn: --match": true}
	want := []string{"gone: mint: --space=VALUE", "new: needs mint: --new"}
	if got := compareCommands(released, now); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
