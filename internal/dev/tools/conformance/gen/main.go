// Command gen writes the pages of conformance from the data below conformance, renews the lock of a book, and compares a book with
// the text of its specification.
//
// Exit codes: 0 done, 1 could not run, 2 usage, 3 the data contradicts the tree, the lock or the text.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/dev/tools/conformance"
	"github.com/cotalctl/cotalctl/matrix"
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

func run(args []string, stdout, stderr io.Writer) int {
	f := flag.NewFlagSet("gen", flag.ContinueOnError)
	f.SetOutput(stderr)
	root := f.String("root", ".", "root of the source `tree`")
	lock := f.Bool("lock", false, "add new sentences to the locks and lower their open numbers")
	text := f.String("text", "", "compare with the plain text of the specification in `FILE` and write nothing")
	duties := f.Bool("duties", false, "list the duties that have neither a test nor stranger, with -text their sentences too, and write nothing")
	book := f.String("book", "*", "with -text or -duties, only the book of the contract `NAME`")
	if err := f.Parse(args); err != nil || f.NArg() > 0 {
		return 2
	}
	var err error
	switch {
	case *duties:
		err = unshown(*root, *book, *text, stdout)
	case *text != "":
		err = recheck(*root, *book, *text, stdout)
	default:
		err = write(*root, *lock)
	}
	var found problem.Problems
	switch {
	case errors.As(err, &found):
		for _, p := range found {
			fmt.Fprintln(stderr, p.Error())
			if p.Hint != "" {
				fmt.Fprintln(stderr, "\thint:", p.Hint)
			}
		}
		return 3
	case err != nil:
		fmt.Fprintln(stderr, "gen:", err)
		return 1
	}
	return 0
}

// books loads the directories below conformance that match a pattern; each has the name of an embedded contract.
func books(tree fs.FS, pattern string) ([]*conformance.Book, error) {
	pattern = "conformance/" + pattern + "/sections.yaml"
	dirs, err := fs.Glob(tree, pattern)
	if err != nil {
		return nil, err
	}
	if len(dirs) == 0 {
		return nil, fmt.Errorf("no %s here: name the tree with -root", pattern)
	}
	var out []*conformance.Book
	for _, file := range dirs {
		b, err := conformance.Load(tree, path.Dir(file))
		if err != nil {
			return nil, err
		}
		out = append(out, b)
	}
	return out, nil
}

func write(root string, relock bool) error {
	tree := os.DirFS(root)
	all, err := books(tree, "*")
	if err != nil {
		return err
	}
	known := map[string]*conformance.Known{}
	for _, b := range all {
		if known[b.Name], err = verify(tree, b); err != nil {
			return err
		}
		if relock {
			if err := renew(root, b); err != nil {
				return err
			}
		}
	}
	departures, err := conformance.AllDepartures(tree)
	if err == nil {
		err = os.WriteFile(path.Join(root, conformance.DeparturesPage), conformance.RenderDepartures(departures), 0o644)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(path.Join(root, "conformance/README.md"), conformance.Page(all, known), 0o644)
}

// verify checks that every answer refers to something that exists.
func verify(tree fs.FS, b *conformance.Book) (*conformance.Known, error) {
	c, err := matrix.Embedded(b.Name)
	if err != nil {
		return nil, err
	}
	known, err := conformance.Know(c, tree)
	if err != nil {
		return nil, err
	}
	return known, known.Verify(b)
}

// unshown lists the duties without a test. file may be "".
func unshown(root, book, file string, stdout io.Writer) error {
	tree := os.DirFS(root)
	all, err := books(tree, book)
	if err != nil {
		return err
	}
	var text []byte
	if file != "" {
		if text, err = os.ReadFile(file); err != nil {
			return err
		}
	}
	for _, b := range all {
		list, err := b.ListUnshown(string(text))
		if err != nil {
			return err
		}
		fmt.Fprint(stdout, list)
		if _, err := verify(tree, b); err != nil {
			return err
		}
	}
	return nil
}

// renew writes a book's lock, unless the book has regressed from the current lock.
func renew(root string, b *conformance.Book) error {
	file := path.Join("conformance", b.Name, conformance.LockFile)
	data, err := os.ReadFile(path.Join(root, file))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	lock, err := conformance.ParseLock(file, data)
	if err != nil {
		return err
	}
	if err := lock.Lost(b).Err(); err != nil {
		return err
	}
	return os.WriteFile(path.Join(root, file), conformance.FormatLock(b), 0o644)
}

// recheck compares books with a text.
func recheck(root, book, file string, stdout io.Writer) error {
	all, err := books(os.DirFS(root), book)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	n := 0
	for _, b := range all {
		diffs, err := b.Recheck(string(text))
		if err != nil {
			return err
		}
		for _, d := range diffs {
			fmt.Fprintln(stdout, d)
		}
		n += len(diffs)
	}
	if n > 0 {
		return problem.Problems{{What: fmt.Sprintf("%d sentences differ", n), Hint: "edit the data and the lock"}}
	}
	return nil
}
