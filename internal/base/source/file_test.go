package source

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Each kind of file is either read whole within the size limit, or refused by name.
func TestFilesRead(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a.yaml")
	if err := os.WriteFile(path, []byte("12345678"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, path string
		most       int64
		want, err  string
	}{
		{"as long as may be", path, 8, "12345678", ""},
		{"too long", path, 7, "", path + " is larger than the limit of 7 bytes"},
		{"a directory", dir, 8, "", dir + " is a directory, not a file"},
		{"standard input", StdinPath, 5, "input", ""},
		{"more on standard input", StdinPath, 4, "", "standard input is larger than the limit of 4 bytes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := Files{Stdin: strings.NewReader("input")}
			got, err := f.Read(tt.path, tt.most)
			if string(got) != tt.want || tt.err == "" != (err == nil) || err != nil && err.Error() != tt.err {
				t.Errorf("got %q and %v, want %q and %s", got, err, tt.want, tt.err)
			}
		})
	}
	f := Files{Stdin: strings.NewReader("input")}
	if _, err := f.Read(StdinPath, 9); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Read(StdinPath, 9); err == nil || err.Error() != "standard input (-) is named twice, but can be read only once" {
		t.Errorf("twice, got %v", err)
	}
	if _, err := (&Files{}).Read(StdinPath, 9); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without standard input, - is a file, got %v", err)
	}
}

// Reading an endless source calls Waiting, and stops when the context ends.
func TestFilesWait(t *testing.T) {
	silent, end := io.Pipe()
	defer end.Close()
	ctx, cancel := context.WithCancel(t.Context())
	over := false
	f := Files{Context: ctx, Stdin: silent, Waiting: func(name string) func() {
		if name != "standard input" {
			t.Errorf("waits for %q", name)
		}
		cancel()
		return func() { over = true }
	}}
	if _, err := f.Read(StdinPath, 9); !errors.Is(err, context.Canceled) || !over {
		t.Errorf("got %v, over %v", err, over)
	}
}

// growing is a file that another program writes to while it is read.
type growing struct {
	io.Reader
	size int64
}

func (g *growing) Stat() (fs.FileInfo, error) { g.size++; now := *g; return &now, nil }
func (g *growing) Close() error               { return nil }
func (g *growing) Name() string               { return "grows" }
func (g *growing) Size() int64                { return g.size }
func (g *growing) Mode() fs.FileMode          { return 0 }
func (g *growing) ModTime() time.Time         { return time.Time{} }
func (g *growing) IsDir() bool                { return false }
func (g *growing) Sys() any                   { return nil }

func TestGrowingFile(t *testing.T) {
	data, fault := readWhole(&growing{Reader: bytes.NewReader([]byte("ab"))}, 9, nil, nil)
	if data != nil || fault == nil || fault.of("f").Error() != "f is being written while it is read" {
		t.Errorf("got %q and %v", data, fault)
	}
}

// A write that happens after the read, during Settle, is noticed.
func TestSlowWriter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("a: b\n")
	files := Files{Settle: func(time.Time) { write("a: b\nc: d\n") }}
	want := path + " is being written while it is read"
	if _, err := files.Read(path, MaxBytes); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestRewindRepeatsAPipe(t *testing.T) {
	f := &Files{Stdin: strings.NewReader("once")}
	for range 2 {
		f.Rewind()
		if got, err := f.Read(StdinPath, 8); err != nil || string(got) != "once" {
			t.Errorf("got %q, %v", got, err)
		}
	}
}
