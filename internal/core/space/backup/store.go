package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
)

// Store keeps files under keys whose elements are separated by "/". It prints as its location.
type Store interface {
	fmt.Stringer
	// put stores all of r durably, or nothing under that key.
	put(ctx context.Context, key string, r io.Reader) error
	// get reports an absent key as fs.ErrNotExist.
	get(ctx context.Context, key string) (io.ReadCloser, error)
	// list returns the size of each file and folder directly in a folder, by name. An absent folder counts as empty.
	list(ctx context.Context, folder string) (map[string]int64, error)
	// remove deletes a file or an empty folder. An absent key is not an error.
	remove(ctx context.Context, key string) error
}

// Open returns the store at a location: a folder or s3://BUCKET/PREFIX. It does not access the store yet.
func Open(location string) (Store, error) {
	if rest, ok := strings.CutPrefix(location, "s3://"); ok {
		return openBucket(rest, stallTime)
	}
	if location == "" || strings.Contains(location, "://") {
		return nil, exit.Usage(errors.New("the location is neither a folder nor s3://BUCKET/PREFIX"), "cotalctl explain backup")
	}
	return folder(location), nil
}

type folder string

func (f folder) String() string { return string(f) }

func (f folder) path(key string) string { return filepath.Join(string(f), filepath.FromSlash(key)) }

func (f folder) put(_ context.Context, key string, r io.Reader) error {
	path := f.path(key)
	if err := makeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	return files.Write(path, files.FileMode, r)
}

// makeFolder creates a folder and its parents, and syncs them to survive a power loss.
func makeFolder(path string) error {
	parent := filepath.Dir(path)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) || parent == path {
		return err
	}
	if err := makeFolder(parent); err != nil {
		return err
	}
	if err := files.MkdirAll(path); err != nil {
		return err
	}
	return files.SyncDir(parent)
}

func (f folder) get(_ context.Context, key string) (io.ReadCloser, error) {
	// Opening a named pipe would wait for ever.
	if info, err := os.Stat(f.path(key)); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", f.path(key))
	}
	return os.Open(f.path(key))
}

func (f folder) list(_ context.Context, folder string) (map[string]int64, error) {
	if info, err := os.Stat(f.path(folder)); errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
		return nil, nil
	}
	entries, err := os.ReadDir(f.path(folder))
	sizes := map[string]int64{}
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(f.path(folder), e.Name())); err == nil { // else it was removed meanwhile
			sizes[e.Name()] = info.Size()
		}
	}
	return sizes, err
}

func (f folder) remove(_ context.Context, key string) error {
	return files.Remove(f.path(key))
}
