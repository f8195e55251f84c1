package policyfiles

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
)

// place is the top level of a file, or what the chosen environment has in it.
type place struct {
	file   int
	prefix []string
}

func (f *Files) ofEnvironment() []string { return []string{KeyEnvironments, f.environment} }

// placesOf returns where a section has a name. The common places come before those of the environment.
func (f *Files) placesOf(section, name string) (places []place) {
	for _, prefix := range [][]string{nil, f.ofEnvironment()} {
		for i, file := range f.list {
			if file.Root.Child(prefix...).Child(section).Has(name) {
				places = append(places, place{i, prefix})
			}
		}
	}
	return places
}

// locate returns the place for a path of the joined policy. What is new goes into the file of a profile, or else into the main file.
func (f *Files) locate(path []string, profile string) place {
	var known []place
	if len(path) > 1 {
		known = f.placesOf(path[0], path[1])
	}
	users := path[0] == "users"
	if users {
		slices.Reverse(known) // those of the environment replace the common ones
		profile = path[1]
	}
	if len(known) > 0 && path[0] != "accounts" {
		return known[0]
	}
	var fresh place
	if home := f.placesOf("profiles", profile); len(home) > 0 && path[0] != "accounts" {
		fresh.file = home[0].file
	}
	if users && f.environment != "" {
		fresh.prefix = f.ofEnvironment()
	}
	return fresh
}

// Editor changes the text of one file at a path.
type Editor func(data []byte, path []string) ([]byte, error)

// Edit changes the file that has a path of the joined policy, such as profiles, web, publish.
func Edit(f *Files, path []string, edit Editor) (*Files, error) {
	return f.editAt(f.locate(path, ""), path, edit)
}

// Apply is [yamledit.Apply] for paths of the joined policy. A new store or export goes into the file of the profile that changes with it.
func Apply(f *Files, changes ...yamledit.Change) (_ *Files, err error) {
	profile := ""
	for _, c := range changes {
		if c.Path[0] == "profiles" {
			profile = cmp.Or(profile, c.Path[1])
		}
	}
	for _, c := range changes {
		f, err = f.editAt(f.locate(c.Path, profile), c.Path, func(data []byte, path []string) ([]byte, error) {
			c.Path = path
			return yamledit.Apply(data, c)
		})
		if err != nil {
			return nil, err
		}
	}
	return f, nil
}

// Remove deletes a name from a section, also where the chosen environment has it. The last test of a file takes its section along, which may
// not be empty.
func Remove(f *Files, section, name string) (_ *Files, err error) {
	for _, at := range f.placesOf(section, name) {
		path := []string{section, name}
		parent := f.list[at.file].Root.Child(at.prefix...)
		if section == "tests" && len(parent.Child(section).Fields()) == 1 {
			path = path[:1]
		}
		if f, err = f.editAt(at, path, deleteKey); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// deleteKey is [yamledit.Delete], but leaves a file that loads if the key was all that it had.
func deleteKey(data []byte, path []string) ([]byte, error) {
	if len(path) == 1 && len(File{}.with(data).Root.Fields()) == 1 {
		return []byte("profiles: {}\n"), nil
	}
	return yamledit.Delete(data, path)
}

// RemoveUser takes a name out of the users of a profile.
func RemoveUser(f *Files, profile, name string) (*Files, error) {
	return Edit(f, []string{"users", profile}, func(data []byte, path []string) ([]byte, error) {
		users := File{}.with(data).Root.Child(path...)
		if users.IsMap() {
			return yamledit.Delete(data, append(path, name))
		}
		others := slice.Filter(slice.Map(users.OneOrMore(), source.Node.Text), func(other string) bool { return other != name })
		return yamledit.Set(data, path, "["+strings.Join(slice.Map(others, yamledit.Scalar), ", ")+"]")
	})
}

// Replace gives a name of a section a value in flow style, which is then all that the policy says of it.
func Replace(f *Files, section, name, value string) (*Files, error) {
	places := f.placesOf(section, name)
	f, err := Edit(f, []string{section, name}, func(data []byte, path []string) ([]byte, error) { return yamledit.Set(data, path, value) })
	if err != nil || section == "users" || len(places) == 0 {
		return f, err
	}
	return f.removeAt(places[1:], section, name)
}

func (f *Files) removeAt(places []place, path ...string) (_ *Files, err error) {
	for _, at := range places {
		if f, err = f.editAt(at, path, yamledit.Delete); err != nil {
			return nil, err
		}
	}
	return f, nil
}

func (f *Files) editAt(at place, path []string, edit Editor) (_ *Files, err error) {
	file := f.list[at.file]
	data := file.Data
	if names := file.Root.Child(KeyEnvironments); at.prefix != nil && names.Given() && !names.IsMap() {
		entries := slice.Map(Declared(file.Root), func(e source.Field) string { return yamledit.Scalar(e.Name) + ": {}" })
		if data, err = yamledit.Set(data, []string{KeyEnvironments}, "{"+strings.Join(entries, ", ")+"}"); err != nil {
			return nil, err
		}
	}
	if data, err = edit(data, slices.Concat(at.prefix, path)); err != nil {
		return nil, err
	}
	return Rewrite(f, func(other File) []byte {
		if other.Name == file.Name {
			return data
		}
		return other.Data
	}), nil
}

// Rewrite returns the policy with the text that a function gives for each file.
func Rewrite(f *Files, text func(File) []byte) *Files {
	next := *f
	next.text = nil
	next.list = slice.Map(f.list, func(file File) File {
		if data := text(file); !bytes.Equal(data, file.Data) {
			return file.with(data)
		}
		return file
	})
	return &next
}

// Writable returns an error if the file of a profile, or the main file for a new one, could not be edited and saved.
func Writable(f *Files, profile string) error {
	return f.writable(f.locate([]string{"profiles", profile}, "").file)
}

func (f *Files) writable(i int) error {
	if f.stored {
		return errors.New("it is the copy that apply has stored")
	}
	return f.blame(i, yamledit.Writable(f.list[i].Path, f.list[i].Data))
}

// blame adds the name of an included file to an error. The caller names the main file.
func (f *Files) blame(i int, err error) error {
	if err == nil || i == 0 {
		return err
	}
	return fmt.Errorf("its file %s: %w", f.list[i].Label, err)
}

// Save writes the files in which next, an edit of old, differs from it. If one has changed since it was read or
// cannot be written, the others get their old texts back.
func Save(old, next *Files) (err error) {
	var undo []func() error
	for i, was := range old.list {
		data := next.list[i].Data
		if bytes.Equal(was.Data, data) {
			continue
		}
		if err = old.writable(i); err == nil {
			err = old.blame(i, yamledit.Save(was.Path, was.Data, data))
		}
		if err != nil {
			for _, step := range undo {
				err = errors.Join(err, step())
			}
			return err
		}
		undo = append(undo, func() error { return old.blame(i, yamledit.Save(was.Path, data, was.Data)) })
	}
	return nil
}

// Changed names the files in which next, an edit of old, differs from it.
func Changed(old, next *Files) (labels []string) {
	for i, was := range old.list {
		if !bytes.Equal(was.Data, next.list[i].Data) {
			labels = append(labels, was.Label)
		}
	}
	return labels
}

// SharesUsers reports whether the chosen environment has the common users of a profile, so that a new one would exist in others too.
func SharesUsers(f *Files, profile string) bool {
	return f.environment != "" && f.locate([]string{"users", profile}, "").prefix == nil
}
