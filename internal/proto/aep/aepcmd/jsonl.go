package aepcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// aepLine is a line of a JSONL file. Number 0 marks a read error, after which no line follows.
type aepLine struct {
	file   string
	number int
	event  *aep.Event
	err    error
}

func (l aepLine) place() string { return fmt.Sprintf("%s:%d", l.file, l.number) }

// aepLines reads files in turn. It does so in a goroutine, so that a signal or a timer can end the wait for a pipe.
func aepLines(ctx context.Context, stdin io.Reader, files []string) <-chan aepLine {
	lines := make(chan aepLine, 16)
	send := func(l aepLine) bool {
		select {
		case lines <- l:
			return l.number > 0
		case <-ctx.Done():
			return false
		}
	}
	go func() {
		defer close(lines)
		files, err := jsonlFiles(files)
		if err != nil {
			send(aepLine{err: err})
		}
		for _, file := range files {
			if !readAEPFile(file, stdin, send) {
				return
			}
		}
	}()
	return lines
}

// jsonlFiles replaces each folder by the .jsonl files below it, in the order of their names.
func jsonlFiles(names []string) (files []string, _ error) {
	for _, name := range names {
		if info, err := os.Stat(name); name == source.StdinPath || err != nil || !info.IsDir() {
			files = append(files, name)
			continue
		}
		before := len(files)
		err := filepath.WalkDir(name+string(filepath.Separator), func(path string, d fs.DirEntry, err error) error { // name may be a link
			if err == nil && !d.IsDir() && filepath.Ext(path) == ".jsonl" {
				files = append(files, path)
			}
			return err
		})
		if err != nil {
			return nil, err
		} else if len(files) == before {
			return nil, fmt.Errorf("there is no .jsonl file below %s", show.Path(name))
		}
	}
	return files, nil
}

func readAEPFile(name string, in io.Reader, send func(aepLine) bool) bool {
	if name == source.StdinPath {
		name = "stdin"
	} else {
		file, err := os.Open(name)
		if err != nil {
			return send(aepLine{err: err})
		}
		defer file.Close()
		in = file
	}
	buffered := bufio.NewReader(in)
	if mark, _ := buffered.Peek(2); string(mark) == "\xff\xfe" || string(mark) == "\xfe\xff" {
		return send(aepLine{err: exit.Refused(fmt.Errorf("%s is UTF-16, but JSONL must be UTF-8", name),
			"save it as UTF-8; the > of Windows PowerShell writes UTF-16")})
	}
	for reader := aep.NewReader(buffered); ; {
		event, err := reader.Next()
		line := aepLine{name, reader.Line(), event, nil}
		if bad, ok := errors.AsType[*aep.LineError](err); ok {
			line.err = bad.Err
		} else if err == io.EOF {
			return true
		} else if err != nil {
			line = aepLine{err: err}
		}
		if !send(line) {
			return false
		}
	}
}

// eachAEPLine calls each for every line, until it returns an error.
func eachAEPLine(a *app.App, files []string, each func(aepLine) error) error {
	ctx, cancel := context.WithCancel(a.Ctx)
	defer cancel()
	for lines := aepLines(ctx, a.Stdin, files); ; {
		select {
		case line, ok := <-lines:
			if !ok {
				return ctx.Err()
			} else if line.number == 0 {
				return line.err
			} else if err := each(line); err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
