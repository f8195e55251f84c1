package flags

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// CheckCredsFile is [CheckReplaceable], and also refuses a new path that differs only by case from an existing one.
func CheckCredsFile(path string) error {
	if err := CheckReplaceable(path); err != nil {
		return err
	}
	if twins := new(files.Paths).Claim(path); twins != nil {
		return exit.Refused(errors.New(twins.String()), files.TwinHint)
	}
	return nil
}

// CheckReplaceable checks that a credential may be written to path. It rejects the name of an output format, a special file, and a file with
// other content.
func CheckReplaceable(path string) error {
	switch path {
	case "", "-", "text", "json":
		return exit.Usage(fmt.Errorf("-o must be a file name, not %q", path), "a credential is written to a file of its own, for example -o alice.creds")
	}
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return exit.Failed(fmt.Errorf("%s is not a regular file", show.Path(path)), "name a file that does not exist, or a credential to replace")
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, int64(4*(1+len(credsHead))))) // room for a byte order mark and the first line, even in UTF-32
	if err != nil {
		return err
	}
	text, _ := source.Text(path, head)
	if len(head) > 0 && !bytes.HasPrefix(text, []byte(credsHead)) && !bytes.HasPrefix(text, []byte(mint.PlaneHead)) {
		return exit.Refused(fmt.Errorf("%s holds something other than a credential", show.Path(path)), "name another file, or remove it first")
	}
	return nil
}

// credsHead begins every .creds file.
const credsHead = "-----BEGIN NATS USER JWT-----"

// CheckFolderOf finds out whether a file can be made, before its credential goes on record.
func CheckFolderOf(path string) error {
	probe, err := os.CreateTemp(filepath.Dir(path), ".cotalctl-*.tmp")
	if err != nil {
		return exit.Failed(fmt.Errorf("cannot write %s: %v", show.Path(path), errors.Unwrap(err)), "name a file in a writable folder, or make the folder first")
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}
