package learncmd

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/tool/learn"
)

const maxRunsBytes = 256 << 20

// runsFile is where learn remembers its runs on the policy.
func (l *lesson) runsFile() string {
	return strings.TrimSuffix(l.Policy, filepath.Ext(l.Policy)) + ".runs"
}

func (l *lesson) readRuns() (runs learn.Runs, _ error) {
	data, err := source.ReadFileUpTo(l.runsFile(), maxRunsBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return runs, nil
	}
	if err == nil {
		runs, err = learn.ParseRuns(data)
	}
	if err != nil {
		return runs, exit.Failed(fmt.Errorf("cannot read the earlier runs in %s: %w", show.Path(l.runsFile()), err),
			"delete it; the next run then counts as the first")
	}
	return runs, nil
}

// writeRuns only warns if it fails, because the policy is written by then.
func (l *lesson) writeRuns(a *app.App, runs learn.Runs) {
	_, absent := os.Lstat(l.runsFile())
	if err := files.Replace(l.runsFile(), runs.Encode()); err != nil {
		app.PrintLines(a.Stderr, "cotalctl: warning: the next run cannot be compared with this one: "+err.Error())
	} else if absent != nil {
		app.PrintLines(a.Stderr, "cotalctl: note: "+show.Path(l.runsFile())+
			" keeps the subjects of this run for the next; leave it out of version control")
	}
}

// commandDigest is too short to give away a password among the arguments.
func commandDigest(command []string) string {
	return fmt.Sprintf("%.2x", sha256.Sum256([]byte(strings.Join(command, "\x00"))))
}

// firstLine keeps the first line that is written to it, or its beginning.
type firstLine struct{ head []byte }

func (f *firstLine) Write(p []byte) (int, error) {
	const most = 256
	f.head = append(f.head, p[:min(len(p), most-len(f.head))]...)
	return len(p), nil
}

func (f *firstLine) digest() string {
	line, _, _ := bytes.Cut(f.head, []byte("\n"))
	return fmt.Sprintf("%.4x", sha256.Sum256(line))
}
