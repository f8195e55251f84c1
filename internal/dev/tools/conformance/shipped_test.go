package conformance_test

import (
	stdcmp "cmp"
	"os"
	"path"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/tools/conformance"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	root = "../../../.."
	// textVar optionally names a file with a specification's text, and bookVar its contract.
	textVar, bookVar = "CONFORMANCE_TEXT", "CONFORMANCE_BOOK"
)

var names = []string{"aep-0.1", "cbqs-v2", "cotal-v0.5"}

func shipped(t *testing.T, name string) (*conformance.Book, *contract.Contract) {
	t.Helper()
	b, err := conformance.Load(os.DirFS(root), "conformance/"+name)
	if err != nil {
		t.Fatal(err)
	}
	c, err := matrix.Embedded(name)
	if err != nil {
		t.Fatal(err)
	}
	return b, c
}

// Every answer refers to something that exists, the data matches the lock, and the page is up to date.
func TestShipped(t *testing.T) {
	t.Parallel()
	var books []*conformance.Book
	known := map[string]*conformance.Known{}
	for _, name := range names {
		b, c := shipped(t, name)
		k, err := conformance.Know(c, os.DirFS(root))
		if err != nil {
			t.Fatal(err)
		}
		if err := k.Verify(b); err != nil {
			t.Error(err)
		}
		holdToLock(t, b)
		if b.Outline.Document != c.Document.Title || b.Outline.Version != c.Document.Version {
			t.Errorf("outline of %s %s, contract of %s %s", b.Outline.Document, b.Outline.Version, c.Document.Title, c.Document.Version)
		}
		if len(b.Sheets) == 0 {
			t.Errorf("%s: no sentence is accounted for", name)
		}
		books, known[name] = append(books, b), k
	}
	page, err := os.ReadFile(path.Join(root, "conformance/README.md"))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(page), string(conformance.Page(books, known))); diff != "" {
		t.Errorf("conformance/README.md is not the data's: go generate ./internal/dev/tools/conformance\n%s", diff)
	}
}

// The page of departures is up to date, and has every shipped contract.
func TestDeparturesPage(t *testing.T) {
	t.Parallel()
	all, err := conformance.AllDepartures(os.DirFS(root))
	if err != nil || len(all) != len(names)+1 { // Cotal v0.3 has no sheets
		t.Fatalf("got %d contracts, %v", len(all), err)
	}
	page, err := os.ReadFile(path.Join(root, conformance.DeparturesPage))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(page), string(conformance.RenderDepartures(all))); diff != "" {
		t.Errorf("run go generate ./internal/dev/tools/conformance\n%s", diff)
	}
}

// The page claims all of Cotal v0.5.
func TestEverySectionOfCotalHasASheet(t *testing.T) {
	t.Parallel()
	if b, _ := shipped(t, "cotal-v0.5"); len(b.Sheets) != len(b.Outline.Sections) || !b.Outline.Rows {
		t.Errorf("%d of %d sections have a sheet; rows count: %t", len(b.Sheets), len(b.Outline.Sections), b.Outline.Rows)
	}
}

func holdToLock(t *testing.T, b *conformance.Book) {
	t.Helper()
	file := path.Join("conformance", b.Name, conformance.LockFile)
	data, err := os.ReadFile(path.Join(root, file))
	if err != nil {
		t.Fatal(err)
	}
	lock, err := conformance.ParseLock(file, data)
	if err != nil {
		t.Fatal(err)
	}
	if err := append(lock.Lost(b), lock.Stale(b)...).Err(); err != nil {
		t.Error(err)
	}
}

// Every row, invariant, resource, profile and residual cites a section that exists. The rows of the base contract cite nothing.
func TestCitationsExist(t *testing.T) {
	t.Parallel()
	for _, name := range names {
		b, c := shipped(t, name)
		checked, err := b.Outline.Citations(c)
		if err != nil {
			t.Error(err)
		}
		own := slices.DeleteFunc(slices.Clone(c.Rows), func(r *contract.Row) bool { return r.Builtin })
		if least := len(own) + len(c.Invariants); checked < least {
			t.Errorf("%s: %d citations checked, want at least one of each of %d rows and invariants", name, checked, least)
		}
	}
}

// With the specification at hand: ids and digests match its text, and the data never quotes more than five words in a row.
func TestAgainstText(t *testing.T) {
	t.Parallel()
	file := os.Getenv(textVar)
	if file == "" {
		t.Skipf("%s names no text of the specification", textVar)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	b, _ := shipped(t, stdcmp.Or(os.Getenv(bookVar), "cotal-v0.5"))
	diffs, err := b.Recheck(string(text))
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range diffs {
		t.Error(d)
	}
	for id, run := range b.Quotes(string(text), 5) {
		t.Errorf("%s quotes %q", id, run)
	}
}
