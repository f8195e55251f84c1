package doctorcmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
)

// MaxSnapshot limits the size of a snapshot file. The doctor gathers at most 64 MiB of replies, and they take more space in the file.
const MaxSnapshot = 256 << 20

const hintSnapshot = "name a file that cotalctl doctor --save wrote"

func readSnapshot(a *app.App, path string) (*doctor.Snapshot, error) {
	data, err := a.Files.ReadIf(path, MaxSnapshot, source.BeginsAsJSON)
	if err != nil {
		return nil, err
	}
	if data, err = source.Text(show.Path(path), data); err != nil {
		return nil, err
	}
	var head struct{ Schema string }
	if json.Unmarshal(data, &head) == nil && head.Schema != doctor.SnapshotSchema {
		return nil, &problem.Problem{What: fmt.Sprintf("%s: the schema must be %q, not %q", show.Path(path), doctor.SnapshotSchema, head.Schema), Hint: hintSnapshot}
	}
	s, err := doctor.ReadSnapshot(bytes.NewReader(data))
	if err == nil {
		return s, nil
	}
	at, known := snapshotOffset(data, err)
	if !known {
		return nil, exit.Failed(fmt.Errorf("%s: %w", show.Path(path), err), hintSnapshot)
	}
	return nil, &problem.Problem{Pos: source.At(show.Path(path), data, at), What: err.Error(), Hint: hintSnapshot}
}

var unknownField = lazy.Regexp(`unknown field ("(?:[^"\\]|\\.)*")`)

// snapshotOffset returns the byte offset of a parse error in a snapshot, if it is known.
func snapshotOffset(data []byte, err error) (int, bool) {
	var syntax *json.SyntaxError
	var kind *json.UnmarshalTypeError
	switch {
	case errors.As(err, &syntax):
		return max(int(syntax.Offset)-1, 0), true // Offset points past the bad character
	case errors.As(err, &kind):
		return int(kind.Offset), true
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return len(data), true
	}
	m := unknownField().FindStringSubmatch(err.Error())
	if m == nil {
		return 0, false
	}
	at := regexp.MustCompile(regexp.QuoteMeta(m[1]) + `\s*:`).FindIndex(data)
	if at == nil {
		return 0, false
	}
	return at[0], true
}

// snapshotTarget checks that path is a new file or an earlier snapshot.
func snapshotTarget(path string) error {
	what := "snapshot " + show.Path(path)
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Stat(filepath.Dir(path)); err != nil {
			return exit.Failed(fmt.Errorf("%s: %w", what, err), "make its directory first")
		}
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return &problem.Problem{What: what + " is not a regular file", Hint: "name a new file, or a snapshot to replace"}
	}
	data, err := source.ReadFileUpTo(path, MaxSnapshot)
	if err != nil {
		return err
	}
	data, _ = source.Text(path, data) // a file that is not text is refused below
	var head struct{ Schema string }
	if err := json.Unmarshal(data, &head); err != nil || !strings.HasPrefix(head.Schema, "cotalctl/snapshot/") {
		return &problem.Problem{What: what + " exists and is not a snapshot", Hint: "name another file, or remove it first"}
	}
	return nil
}

// writeSnapshot saves the snapshot atomically.
func (c *DoctorCmd) writeSnapshot(a *app.App, s *doctor.Snapshot) error {
	var text bytes.Buffer
	if err := s.Write(&text); err != nil {
		return err
	}
	if text.Len() > MaxSnapshot {
		return exit.Failed(fmt.Errorf("the snapshot has %d bytes, but --from reads at most %d", text.Len(), MaxSnapshot), "the report is complete, but the snapshot was not saved")
	}
	if err := files.Replace(c.Snapshot, text.Bytes()); err != nil {
		return err
	}
	if !c.Watch {
		app.PrintLines(a.Stderr, "cotalctl: wrote "+show.Path(c.Snapshot))
	}
	return nil
}
