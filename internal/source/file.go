package source

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// StdinPath is the path that means standard input.
const StdinPath = "-"

const stdinName = "standard input"

// Files reads the files that a person names on a command line: regular ones, pipes, and standard input as [StdinPath]. The zero value
// reads regular files and pipes, and takes "-" for a file's name.
type Files struct {
	Context context.Context // its end ends the wait for a pipe; nil: only the pipe does
	Stdin   io.Reader
	// Waiting is told what a wait begins for, and returns what is called at its end. It may be nil.
	Waiting func(name string) (over func())
	// Settle is called after a regular file was read, with the time of its last change. It may wait, so that a program that is still
	// writing is noticed: a small file is read faster than a writer adds to it. It may be nil.
	Settle func(changed time.Time)

	read bool // of standard input
}

// Read reads a whole file of at most so many bytes.
func (f *Files) Read(path string, most int64) ([]byte, error) {
	if path == StdinPath && f.Stdin != nil {
		if f.read {
			return nil, &contract.Problem{What: stdinName + " (-) is named twice", Want: "once: it can be read once", Hint: "save it in a file, and name that"}
		}
		f.read = true
		return f.wait(stdinName, func() (io.ReadCloser, error) { return io.NopCloser(f.Stdin), nil }, most)
	}
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case info.Mode().IsRegular():
		return readRegular(path, most, f.Settle)
	case Streams(info.Mode()):
		return f.wait(path, func() (io.ReadCloser, error) { return os.Open(path) }, most)
	}
	return nil, irregular(info.Mode()).of(path)
}

// Text is Read of a text that is no YAML, as UTF-8 without a byte order mark.
func (f *Files) Text(path string, most int64) ([]byte, error) {
	data, err := f.Read(path, most)
	if err != nil {
		return nil, err
	}
	text, err := Text(path, data)
	if err != nil {
		return nil, err
	}
	if fence := codeFence(path, text); fence != nil {
		return nil, fence
	}
	return text, nil
}

// Streams reports whether a file of this mode can be read once, from its beginning to its end, and may have one be waited for.
func Streams(mode fs.FileMode) bool { return mode&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0 }

// wait reads what may never end, until it does or the context ends. To open a pipe blocks too, until another program writes to it. What
// goes on behind a context that ended ends with the process.
func (f *Files) wait(name string, open func() (io.ReadCloser, error), most int64) ([]byte, error) {
	ctx := f.Context
	if ctx == nil {
		ctx = context.Background()
	}
	type result struct {
		data []byte
		err  error
	}
	done := make(chan result, 1)
	go func() {
		from, err := open()
		if err != nil {
			done <- result{nil, err}
			return
		}
		defer from.Close()
		data, fault := readUpTo(from, most, 0)
		if fault != nil {
			err = fault.of(name)
		}
		done <- result{data, err}
	}()
	if f.Waiting != nil {
		defer f.Waiting(name)()
	}
	select {
	case r := <-done:
		return r.data, r.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%s: %w", name, ctx.Err())
	}
}

// ReadFile reads a credential or another text of at most MaxBytes bytes from a regular file, as UTF-8 without a byte order mark. A
// device, a pipe or a directory is refused before it is opened for reading: it could block or never end, and the caller may read it again.
func ReadFile(path string) ([]byte, error) {
	data, err := ReadFileUpTo(path, MaxBytes)
	if err != nil {
		return nil, err
	}
	text, err := Text(path, data)
	if text == nil {
		return nil, err
	}
	return text, nil // what is not UTF-8 can be no credential, only the prose around one
}

// ReadFileUpTo reads the bytes of a regular file, with another bound.
func ReadFileUpTo(path string, most int64) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, irregular(info.Mode()).of(path)
	}
	return readRegular(path, most, nil)
}

// ParseFile is [Parse] of a regular file that a directory holds. Its errors, and those of reading it, name it by label.
func ParseFile(r *Report, fsys fs.FS, name, label string) Node {
	fail := func(p *contract.Problem) Node {
		p.Pos, p.What = At(label, nil, 0), "file "+p.What
		r.Add(*p)
		return Node{}
	}
	if !utf8.ValidString(name) { // an fs.FS opens no such file
		return fail(&contract.Problem{What: "name is not UTF-8", Hint: "rename it"})
	}
	info, err := fs.Stat(fsys, name)
	if err != nil {
		return fail(unreadable(err))
	}
	if !info.Mode().IsRegular() {
		return fail(&irregular(info.Mode()).Problem)
	}
	file, err := fsys.Open(name)
	if err != nil {
		return fail(unreadable(err))
	}
	defer file.Close()
	data, fault := readWhole(file, MaxBytes, nil)
	if fault != nil {
		return fail(&fault.Problem)
	}
	return Parse(r, label, data)
}

// unreadable says why a file cannot be read, without the path, which a position names.
func unreadable(err error) *contract.Problem {
	var at *fs.PathError
	if errors.As(err, &at) {
		err = at.Err
	}
	return &contract.Problem{What: "cannot be read: " + err.Error()}
}

// fault is what is wrong with a file as a whole; What goes on from its name.
type fault struct{ contract.Problem }

func (f *fault) of(path string) error {
	f.What = path + " " + f.What
	return &f.Problem
}

func irregular(mode fs.FileMode) *fault {
	if mode.IsDir() {
		return &fault{contract.Problem{What: "is a directory", Want: "a file"}}
	}
	return &fault{contract.Problem{What: "is not a regular file", Hint: "name a file"}}
}

func tooLarge(most int64) *fault {
	return &fault{contract.Problem{What: "is too large", Got: fmt.Sprintf("more than %d bytes", most), Want: "less",
		Hint: "check that it is the right file; cotalctl explain files lists the limits"}}
}

func readRegular(path string, most int64, settle func(time.Time)) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, fault := readWhole(file, most, settle)
	if fault != nil {
		return nil, fault.of(path)
	}
	return data, nil
}

// readWhole reads a regular file. One that changes meanwhile is refused: half of what a program is writing could mean something else.
func readWhole(file fs.File, most int64, settle func(time.Time)) ([]byte, *fault) {
	before, err := file.Stat()
	if err != nil {
		return nil, &fault{*unreadable(err)}
	}
	if before.Size() > most {
		return nil, tooLarge(most)
	}
	data, fail := readUpTo(file, most, before.Size())
	if fail != nil {
		return nil, fail
	}
	if settle != nil {
		settle(before.ModTime())
	}
	after, err := file.Stat()
	if err != nil {
		return nil, &fault{*unreadable(err)}
	}
	if before.Size() != after.Size() || !before.ModTime().Equal(after.ModTime()) {
		return nil, &fault{contract.Problem{What: "is being written while it is read", Hint: "run it again when the file is complete"}}
	}
	return data, nil
}

func readUpTo(from io.Reader, most, size int64) ([]byte, *fault) {
	var data bytes.Buffer
	data.Grow(int(size) + bytes.MinRead)
	if _, err := data.ReadFrom(io.LimitReader(from, most+1)); err != nil {
		return nil, &fault{*unreadable(err)}
	}
	if int64(data.Len()) > most {
		return nil, tooLarge(most)
	}
	return data.Bytes(), nil
}
