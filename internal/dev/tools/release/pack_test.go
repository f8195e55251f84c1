package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// entry is what a user sees of a file after unpacking.
type entry struct {
	Name string
	Mode uint32
	Data string
	At   time.Time
}

// TestPacked checks that an archive unpacks to its input, sorted, and that the same files give the same bytes.
func TestPacked(t *testing.T) {
	t.Parallel()
	at := time.Unix(1790000000, 0).UTC()
	files := []file{{"tool", 0o755, []byte("binary")}, {"docs/a.md", 0o644, []byte("page")}, {"LICENSE", 0o644, nil}}
	turned := slices.Clone(files)
	slices.Reverse(turned)
	want := []entry{{"t_1/LICENSE", 0o644, "", at}, {"t_1/docs/a.md", 0o644, "page", at}, {"t_1/tool", 0o755, "binary", at}}
	for _, form := range []struct {
		name string
		pack func(string, []file, time.Time) ([]byte, error)
		read func(*testing.T, []byte) []entry
	}{{"tar", tarred, untar}, {"zip", zipped, unzip}} {
		one, err := form.pack("t_1", files, at)
		if err != nil {
			t.Fatal(err)
		}
		two, err := form.pack("t_1", turned, at)
		if err != nil || !bytes.Equal(one, two) {
			t.Errorf("%s: the same files in another order give other bytes (%v)", form.name, err)
		}
		if diff := cmp.Diff(want, form.read(t, one)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", form.name, diff)
		}
	}
}

func untar(t *testing.T, data []byte) []entry {
	t.Helper()
	z, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	var out []entry
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, entry{h.Name, uint32(h.Mode), string(text), h.ModTime.UTC()})
	}
}

func unzip(t *testing.T, data []byte) []entry {
	t.Helper()
	r, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	var out []entry
	for _, f := range r.File {
		in, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(in)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, entry{f.Name, uint32(f.Mode().Perm()), string(text), f.Modified.UTC()})
	}
	return out
}
