package policyfiles

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// includer reads the files that a main file includes.
type includer struct {
	*Files
	folder
	read  map[string]bool        // by name
	near  map[string]source.Node // YAML files that a pattern has just missed, and that pattern
	total int                    // bytes
	full  bool                   // a limit was passed
}

// follow reads the includes. If the main file is a link, they may lie beside its target, or beside the link as in a tree of Bazel or Nix.
func (f *Files) follow() {
	main := f.list[0]
	include := main.Root.Child(KeyInclude)
	if !include.Given() {
		return
	}
	ways := f.ways()
	if ways == nil {
		f.refuseWithoutFolder(include)
		return
	}
	*f = *ways[0]
	if len(ways) == 1 {
		return
	}
	besideLink := ways[1]
	differs := slices.IndexFunc(besideLink.list[1:], func(other File) bool {
		return !slices.ContainsFunc(f.list, func(own File) bool { return own.Name == other.Name && bytes.Equal(own.Data, other.Data) })
	})
	mirrors := slices.ContainsFunc(besideLink.list[1:], func(other File) bool {
		return slices.ContainsFunc(f.list[1:], func(own File) bool { return own.Name == other.Name })
	})
	switch {
	case differs < 0:
	case len(f.list) == 1:
		*f = *besideLink
	case !mirrors: // the two folders have nothing in common
		f.warnings = append(f.warnings, &problem.Problem{Pos: include.Pos(),
			What: "the policy is a link, so " + besideLink.list[1+differs].Name + " beside it is left out",
			Hint: "if it belongs to the policy, move it beside the link's target"})
	default:
		f.refuse(include, "the policy is a link, and the files beside it differ from those beside its target, as "+besideLink.list[1+differs].Name+" does",
			"put a copy in place of the link, or name its target")
	}
}

// ways returns the policy with the includes beside the real main file and, if that is reached by a link, with those beside the link.
func (f *Files) ways() []*Files {
	path := f.list[0].Path
	own, ok := ownPath(path)
	switch {
	case !ok:
		return nil
	case own == path:
		return []*Files{f.including(own, false)}
	}
	return []*Files{f.including(own, false), f.including(path, true)}
}

// including returns the policy with the files that it includes if its main file is at a path. links lets patterns match links.
func (f *Files) including(path string, links bool) *Files {
	main := f.list[0]
	main.Name = filepath.Base(path)
	all := &Files{label: f.label, list: []File{main}, home: path}
	in := &includer{Files: all, folder: folder{root: filepath.Dir(path), links: links, listed: map[string][]fs.DirEntry{}},
		read: map[string]bool{main.Name: true}, near: map[string]source.Node{}, total: len(main.Data)}
	in.includeAll(main, []string{main.Name})
	for _, name := range sorted.Keys(in.near) {
		if at := in.near[name]; !in.read[name] {
			all.warnings = append(all.warnings, &problem.Problem{Pos: at.Pos(), What: fmt.Sprintf("%s is left out, because %q does not match it", name, at.Text()),
				Hint: "if it belongs to the policy, rename it or include it by name; otherwise move it away"})
		}
	}
	return all
}

// ownPath follows a main file that is a link.
func ownPath(main string) (string, bool) {
	info, err := os.Lstat(main)
	if err == nil && info.Mode()&fs.ModeSymlink != 0 {
		main, err = filepath.EvalSymlinks(main)
	}
	return main, err == nil && main != source.StdinPath && isRegular(main)
}

// PossiblePatterns is [Patterns] for a policy whose files may not all be there yet. It has those of both [Files.ways].
func PossiblePatterns(path string) (patterns []string) {
	data, _ := source.ReadFile(path) // without a text it includes nothing
	f := open(path, data)
	f.list[0].Path = path
	for _, way := range f.ways() {
		patterns = append(patterns, Patterns(way)...)
	}
	return sorted.Set(patterns)
}

// includeAll reads what a file includes. chain has the files that lead to it, and itself.
func (in *includer) includeAll(from File, chain []string) {
	r := &source.Report{}
	for _, item := range from.Root.Reporting(r).Child(KeyInclude).OneOrMore() {
		if item.Text() != "" && !in.full {
			in.include(item, patternOf(from, item), chain)
		}
	}
	in.problems = append(in.problems, problem.From(r.Err())...)
}

func (in *includer) include(at source.Node, pattern string, chain []string) {
	fail := func(what, hint string) { in.refuse(at, fmt.Sprintf("include %q %s", at.Text(), what), hint) }
	if what, hint := checkPattern(at.Text(), pattern); what != "" {
		fail(what, hint)
		return
	}
	if first := slices.Index(chain, pattern); first >= 0 {
		fail("closes a cycle: "+strings.Join(chain[first:], " → ")+" → "+pattern, "remove it; every file sees the names of all others")
		return
	}
	var found matches
	if why := in.glob(".", strings.Split(pattern, "/"), &found); why != nil {
		fail(why.What, why.Hint)
		return
	}
	found.names = slices.DeleteFunc(found.names, func(name string) bool { return slices.Contains(chain, name) })
	if len(found.names) == 0 {
		fail("matches no file", found.hint(at.Text()))
	}
	for _, name := range found.near {
		in.near[name] = at
	}
	for _, name := range found.names {
		if !in.read[name] && !in.full {
			in.add(at, name, chain)
		}
	}
}

func (in *includer) add(at source.Node, name string, chain []string) {
	in.read[name] = true
	file := File{Name: name, Path: in.path(name)}
	file.Label = labelOf(file.Path)
	data, err := source.ReadFileUpTo(file.Path, source.MaxBytes)
	in.total += len(data) + len(name)
	in.full = len(in.list) == maxFiles || in.total > maxTotal
	switch {
	case err != nil:
		in.refuse(at, "an included file cannot be read: "+err.Error(), "")
	case in.full:
		in.refuse(at, fmt.Sprintf("a policy can have at most %d files, with %d MiB in all", maxFiles, maxTotal>>20),
			"narrow the pattern, or make several policies")
	default:
		file = file.with(data)
		in.list = append(in.list, file)
		in.includeAll(file, append(slices.Clip(chain), name))
	}
}

// patternOf makes an item of include relative to the folder of the main file.
func patternOf(from File, item source.Node) string {
	return path.Join(path.Dir(from.Name), item.Text())
}

// checkPattern returns what is wrong with a pattern, as it is written and as [patternOf] has it.
func checkPattern(written, pattern string) (what, hint string) {
	switch {
	case strings.Contains(pattern, `\`):
		return "has a backslash", "write paths with /, on every system"
	case path.IsAbs(written) || !filepath.IsLocal(pattern):
		return "leads out of the folder of the policy", "write a relative path, and keep the main file above all others"
	case strings.ContainsAny(pattern, "?[]{}") || strings.Contains(pattern, "**"):
		return "has a wildcard other than *", "write one pattern for each depth or ending, as in [teams/*.yaml, teams/*/*.yaml]"
	}
	return "", ""
}

// Patterns returns what all files include, relative to the folder of the main file and sorted.
func Patterns(f *Files) (patterns []string) {
	for _, file := range f.list {
		for _, item := range file.Root.Child(KeyInclude).OneOrMore() {
			patterns = append(patterns, patternOf(file, item))
		}
	}
	return sorted.Set(patterns)
}
