package source

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// StdinPath is the path that means standard input.
const StdinPath = "-"

const stdinName = "standard input"

// Files reads the files named on a command line: regular files, pipes, and standard input as [StdinPath]. The zero value treats "-" as an
// ordinary file name.
type Files struct {
	Context context.Context // cancels the wait for a pipe; may be nil
	Stdin   io.Reader
	// Waiting, if not nil, is called when a wait for a pipe begins. The function that it returns is called when the wait ends.
	Waiting func(name string) (over func())
	// Settle, if not nil, is called with the modification time after a regular file was read. It may sleep, so that a write in progress
	// is noticed. Without a pause, a small file could be read completely between two writes.
	Settle func(changed time.Time)

	read bool              // standard input has been consumed
	kept map[string][]byte // what pipes have given since the first Rewind
}

// Rewind lets a command start again: from the first call on, a pipe gives the same bytes whenever it is read.
func (f *Files) Rewind() {
	if f.read = false; f.kept == nil {
		f.kept = map[string][]byte{}
	}
}

// Read reads a whole file. It fails if the file is larger than most bytes.
func (f *Files) Read(path string, most int64) ([]byte, error) { return f.ReadIf(path, most, nil) }

// ReadIf is Read for a large file of one kind. If begins is not nil and refuses the first bytes, it returns only those.
func (f *Files) ReadIf(path string, most int64, begins func(head []byte) bool) ([]byte, error) {
	if path == StdinPath && f.Stdin != nil {
		if f.read {
			return nil, &problem.Problem{What: stdinName + " (-) is named twice, but can be read only once", Hint: "save it in a file, and name that"}
		}
		f.read = true
		return f.wait(stdinName, func() (io.ReadCloser, error) { return io.NopCloser(f.Stdin), nil }, most, begins)
	}
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case info.Mode().IsRegular():
		return readRegular(path, most, f.Settle, begins)
	case Streams(info.Mode()):
		return f.wait(path, func() (io.ReadCloser, error) { return os.Open(path) }, most, begins)
	}
	return nil, irregular(info.Mode()).of(path)
}

// Text is Read for a text file other than YAML. It returns UTF-8 without a byte order mark.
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

// Streams reports whether the mode is that of a pipe or character device, which can be read only once and may block.
func Streams(mode fs.FileMode) bool { return mode&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0 }

// wait reads from a source that may block forever, until it ends or the context is done. Even opening a pipe blocks until a writer appears.
// After a cancellation the goroutine lingers until the process exits.
func (f *Files) wait(name string, open func() (io.ReadCloser, error), most int64, begins func([]byte) bool) ([]byte, error) {
	if data, ok := f.kept[name]; ok {
		return data, nil
	}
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
		data, fault := readUpTo(from, most, 0, begins)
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
		if f.kept != nil && r.err == nil {
			f.kept[name] = r.data
		}
		return r.data, r.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%s: %w", name, ctx.Err())
	}
}

// ReadFile reads a credential or other text of at most MaxBytes from a regular file, as UTF-8 without a byte order mark. It refuses a
// device, pipe or directory without opening it: reading could block or never end, and the caller may need to read the file again.
func ReadFile(path string) ([]byte, error) { return ReadTextUpTo(path, MaxBytes) }

// ReadTextUpTo is [ReadFile] with another limit.
func ReadTextUpTo(path string, most int64) ([]byte, error) {
	data, err := ReadFileUpTo(path, most)
	if err != nil {
		return nil, err
	}
	text, err := Text(path, data)
	if text == nil {
		return nil, err
	}
	return text, nil // invalid UTF-8 can only be in the prose around a credential
}

// ReadFileUpTo reads the raw bytes of a regular file, up to most.
func ReadFileUpTo(path string, most int64) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, irregular(info.Mode()).of(path)
	}
	return readRegular(path, most, nil, nil)
}

// ParseFile reads a regular file from fsys and calls [Parse]. All errors show label as the file's name.
func ParseFile(r *Report, fsys fs.FS, name, label string) Node {
	data, ok := ReadFS(r, fsys, name, label)
	if !ok {
		return Node{}
	}
	return Parse(r, label, data)
}

// ReadFS reads a regular file from fsys, or reports why it cannot.
func ReadFS(r *Report, fsys fs.FS, name, label string) ([]byte, bool) {
	fail := func(p *problem.Problem) ([]byte, bool) {
		p.Pos, p.What = At(label, nil, 0), "file "+p.What
		r.Add(*p)
		return nil, false
	}
	if !utf8.ValidString(name) { // an fs.FS cannot open such a name
		return fail(&problem.Problem{What: "name is not UTF-8", Hint: "rename it"})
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
	data, fault := readWhole(file, MaxBytes, nil, nil)
	if fault != nil {
		return fail(&fault.Problem)
	}
	return data, true
}

// unreadable turns a read error into a problem. It drops the path, which the position shows.
func unreadable(err error) *problem.Problem {
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		err = at.Err
	}
	return &problem.Problem{What: "cannot be read: " + err.Error()}
}

// fault is a problem with a file as a whole. Its What is worded so that it can be printed right after the file's name.
type fault struct{ problem.Problem }

func (f *fault) of(path string) error {
	f.What = path + " " + f.What
	return &f.Problem
}

func irregular(mode fs.FileMode) *fault {
	if mode.IsDir() {
		return &fault{problem.Problem{What: "is a directory, not a file"}}
	}
	return &fault{problem.Problem{What: "is not a regular file", Hint: "name a file"}}
}

func tooLarge(most int64) *fault {
	return &fault{problem.Problem{What: fmt.Sprintf("is larger than the limit of %d bytes", most),
		Hint: "check that it is the right file; cotalctl explain files lists the limits"}}
}

func readRegular(path string, most int64, settle func(time.Time), begins func([]byte) bool) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, fault := readWhole(file, most, settle, begins)
	if fault != nil {
		return nil, fault.of(path)
	}
	return data, nil
}

// readWhole reads a regular file. It refuses a file that changes during the read, because a partial file could mean something else.
func readWhole(file fs.File, most int64, settle func(time.Time), begins func([]byte) bool) ([]byte, *fault) {
	before, err := file.Stat()
	if err != nil {
		return nil, &fault{*unreadable(err)}
	}
	if before.Size() > most {
		return nil, tooLarge(most)
	}
	data, fail := readUpTo(file, most, before.Size(), begins)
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
		return nil, &fault{problem.Problem{What: "is being written while it is read", Hint: "run it again when the file is complete"}}
	}
	return data, nil
}

// BeginsAsJSON reports whether the first bytes of a file, in any encoding, can be those of a JSON object or list.
func BeginsAsJSON(head []byte) bool {
	head = bytes.TrimLeft(head, " \t\r\n\x00\xEF\xBB\xBF\xFE\xFF\uFEFF")
	return bytes.HasPrefix(head, []byte("{")) || bytes.HasPrefix(head, []byte("["))
}

func readUpTo(from io.Reader, most, size int64, begins func([]byte) bool) ([]byte, *fault) {
	if begins != nil {
		buffered := bufio.NewReader(from)
		if head, err := buffered.Peek(buffered.Size()); err == nil && !begins(head) {
			return head, nil
		}
		from = buffered
	}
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
