package target

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
)

const (
	writers = 32       // files that are written at once; each mostly waits for the disk
	maxFile = 16 << 20 // bytes that ReadFile reads
)

// Out is the directory for the credentials of listed users.
type Out string

// Path is a file in the directory.
func (o Out) Path(name string) string { return filepath.Join(string(o), name) }

// Check fails if the path exists but is not a readable directory.
func (o Out) Check() error {
	if _, err := os.ReadDir(string(o)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return exit.Failed(err, "name a directory for the credentials with --out")
	}
	return nil
}

// Occupied returns the plan item that refuses to overwrite a file that apply did not write for this user.
func (o Out) Occupied(user string) apply.Item {
	return apply.Item{Mark: apply.Look, Kind: apply.KindUser, Name: user, Effect: apply.Refused,
		Text: "refused: the file in " + show.Name(string(o)) + " was not written for this policy; move it away, or use --out"}
}

// Twin returns the plan item that refuses to write a user's file beside one whose name differs only by case.
func (o Out) Twin(user string, twins *files.Twins) apply.Item {
	item := o.Occupied(user)
	item.Text = "refused: " + twins.String() + "; move " + show.Name(twins.Old) + " away, or use --out"
	return item
}

// Prepare makes the directory, and checks that a file can be written there before any old credential is revoked.
func (o Out) Prepare() error {
	const ignored = "*.creds\n*.nk\n*.password\n.*.tmp\n"
	probe, keep := o.Path(".probe.tmp"), false
	if _, err := os.Stat(string(o)); errors.Is(err, fs.ErrNotExist) {
		probe, keep = o.Path(".gitignore"), true
	}
	if err := files.MkdirAll(string(o)); err != nil {
		return err
	}
	if err := files.Replace(probe, []byte(ignored)); err != nil || keep {
		return err
	}
	return os.Remove(probe)
}

// ReadFile reads a file that apply wrote. It rejects symlinks, pipes and oversized files.
func ReadFile(path string) ([]byte, error) {
	switch info, err := os.Lstat(path); {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	case info.Size() > maxFile:
		return nil, fmt.Errorf("%s has %d bytes, but the limit is %d", path, info.Size(), maxFile)
	}
	return os.ReadFile(path)
}

// WriteFiles atomically replaces each file, given by path. Only the current user can read the new files.
func WriteFiles(ctx context.Context, list map[string][]byte) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(writers)
	for _, path := range sorted.Keys(list) {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return files.Replace(path, list[path])
		})
	}
	return group.Wait()
}
