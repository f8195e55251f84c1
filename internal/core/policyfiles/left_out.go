package policyfiles

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// mostSearched bounds the entries of the policy's folder that [CheckLeftOut] looks at.
const mostSearched = 20 * maxFiles

// isStruckOut reports whether a file's own name was taken out of include, and no pattern came in its place. That is no slip.
func isStruckOut(name string, before, after []string) bool {
	isNew := func(pattern string) bool { return !slices.Contains(before, pattern) }
	return slices.Contains(before, name) && !slices.Contains(after, name) && !slices.ContainsFunc(after, isNew)
}

// CheckLeftOut fails if a file of the applied policy is still in the folder, also under the other ending or in another subfolder, but is no
// longer included. That would remove what only this file declares.
func CheckLeftOut(applied, next *Files) error {
	included := slice.Group(next.list, func(f File) string { return f.Name })
	lost := slice.Filter(applied.list[1:], func(f File) bool { return included[f.Name] == nil && next.lacksAny(f, f) != "" })
	lost = slices.DeleteFunc(lost, func(f File) bool { return isStruckOut(f.Name, Patterns(applied), Patterns(next)) })
	main, isFile := ownPath(next.list[0].Path)
	main = cmp.Or(next.home, main)
	replaced := filepath.Base(main) != applied.list[0].Name && !next.list[0].Root.Has(KeyInclude) // by another policy in one file
	if len(lost) == 0 || !isFile || replaced {
		return nil
	}
	root := filepath.Dir(main)
	searched := 0
	return fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, unreadable error) error {
		searched++
		switch {
		case searched > mostSearched:
			return fs.SkipAll
		case unreadable != nil, entry.IsDir() && name != "." && (entry.Name()[0] == '.' || holdsPolicy(root, name, main)):
			return fs.SkipDir
		case !entry.Type().IsRegular() || included[name] != nil || source.Junk(entry.Name()) || !IsYAML(name):
			return nil
		}
		return next.checkNotOneOf(lost, File{Name: name, Path: filepath.Join(root, filepath.FromSlash(name))})
	})
}

// holdsPolicy reports whether a subfolder has a main file of its own, to which its other files belong.
func holdsPolicy(root, folder, main string) bool {
	return IsMain(filepath.Join(root, filepath.FromSlash(folder), filepath.Base(main)))
}

// checkNotOneOf fails if a file that is left out is one of the lost ones: it has the same text, or the same stem and some of its names.
func (f *Files) checkNotOneOf(lost []File, file File) error {
	data, _ := source.ReadFile(file.Path) // without a text it is none of them
	for _, was := range lost {
		if stem(was.Name) != stem(file.Name) && !bytes.Equal(Plain(data), was.Data) {
			continue
		}
		file = file.with(data)
		if gone := f.lacksAny(was, file); gone != "" && !file.Root.Has("policy") {
			at := f.list[0].Root
			if at.Has(KeyInclude) {
				at = at.Child(KeyInclude)
			}
			return &problem.Problem{Pos: at.Pos(),
				What: fmt.Sprintf("%s was applied, but include does not match %s, so the policy would lose %s", was.Name, file.Name, gone),
				Hint: "rename the file or include it; to remove what it declares, delete it or move it out of the policy's folder"}
		}
	}
	return nil
}

func stem(name string) string {
	first, _, _ := strings.Cut(strings.TrimPrefix(path.Base(name), "."), ".")
	return strings.ToLower(first)
}

// lacksAny names something that two versions of a file declare and the policy does not, or returns "".
func (f *Files) lacksAny(was, is File) string {
	for _, prefix := range [][]string{nil, f.ofEnvironment()} {
		for _, section := range was.Root.Child(prefix...).Fields() {
			now := is.Root.Child(prefix...).Child(section.Name)
			if section.Name == "exports" && now.Given() && !f.hasText(was) {
				return "its exports"
			}
			if section.Name == KeyEnvironments || !now.IsMap() {
				continue
			}
			for _, entry := range now.Fields() {
				if was.Root.Child(prefix...).Child(section.Name).Has(entry.Name) && f.placesOf(section.Name, entry.Name) == nil {
					return entry.Name + " of its " + section.Name
				}
			}
		}
	}
	return ""
}

func (f *Files) hasText(file File) bool {
	return slices.ContainsFunc(f.list, func(own File) bool { return bytes.Equal(Plain(own.Data), file.Data) })
}
