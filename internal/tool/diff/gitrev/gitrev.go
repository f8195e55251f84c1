// Package gitrev reads one side of a diff from a revision of the git repository in the working directory.
package gitrev

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
	"github.com/cotalctl/cotalctl/matrix"
)

func gitOutput(ctx context.Context, args ...string) (string, error) {
	defer retry.Mention(ctx, "git")()
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.WaitDelay = time.Second // after an interrupt, a child of git may keep the pipe open
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("git says %q", bytes.TrimSpace(failed.Stderr))
	}
	return strings.TrimSuffix(string(out), "\n"), cmp.Or(ctx.Err(), err)
}

// Read reads a path as it is in a revision. The whole tree is unpacked, because an include may name any file of it.
func Read(ctx context.Context, revision, path, environment string, now time.Time) (*diff.Side, error) {
	return within(ctx, revision, path, now, func(prefix, path string) (*diff.Side, error) {
		return readUnpacked(prefix, path, environment, now), nil
	})
}

// Exists reports whether the repository has a revision.
func Exists(ctx context.Context, revision string) bool {
	_, err := gitOutput(ctx, "rev-parse", "--verify", "--end-of-options", revision+"^{tree}")
	return err == nil || errors.Is(err, exec.ErrWaitDelay) // git itself has succeeded
}

// Contract loads the contract in a directory as it is in a revision.
func Contract(ctx context.Context, revision, dir string, now time.Time) (*diff.Version, error) {
	return within(ctx, revision, dir, now, func(_, dir string) (*diff.Version, error) {
		c, err := matrix.LoadDir(dir)
		if err != nil {
			return nil, err
		}
		return diff.NewVersion(c, dir), nil
	})
}

// within unpacks a revision, and calls read with the working directory's place in the repository and with path relative to that. It moves
// into the unpacked tree meanwhile, because a configuration names its operator's file relative to the working directory.
func within[T any](ctx context.Context, revision, path string, now time.Time, read func(prefix, path string) (*T, error)) (_ *T, err error) {
	if revision == "" || strings.HasPrefix(revision, "-") {
		return nil, exit.Usage(fmt.Errorf("the revision must be a branch, tag or commit, not %q", revision), "")
	}
	prefix, err := gitOutput(ctx, "rev-parse", "--show-prefix")
	if err != nil {
		return nil, exit.Failed(err, "--git needs git, and a working directory inside the repository")
	}
	tree, err := gitOutput(ctx, "rev-parse", "--verify", "--end-of-options", revision+"^{tree}")
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("revision %q: %w", revision, err), "check its name; in a shallow clone, fetch it first")
	}
	wd, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	if rel, err := filepath.Rel(wd, path); err == nil {
		path = rel
	}
	if !inRepository(prefix, path) {
		return nil, exit.Usage(fmt.Errorf("the path %q is not inside the repository", path), "")
	}
	dir, err := revisionDir(now)
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(ctx.Err(), err, os.Chdir(wd), os.RemoveAll(dir)) }()
	defer context.AfterFunc(ctx, func() { _ = os.RemoveAll(dir) })() // the process may exit before a slow read returns
	if err := unpackTree(ctx, tree, dir); err != nil {
		return nil, fmt.Errorf("revision %q: %w", revision, err)
	}
	inside := filepath.Join(dir, prefix)
	if err := cmp.Or(os.MkdirAll(inside, 0o700), os.Chdir(inside)); err != nil {
		return nil, err
	}
	return read(prefix, path)
}

// revisionDir makes a private folder, and removes those that killed runs left more than an hour ago.
func revisionDir(now time.Time) (string, error) {
	const pattern = "cotalctl-diff-*.unpacked"
	left, _ := fs.Glob(os.DirFS(os.TempDir()), pattern)
	for _, name := range left {
		dir := filepath.Join(os.TempDir(), name)
		if info, err := os.Lstat(dir); err == nil && info.IsDir() && now.Sub(info.ModTime()) > time.Hour {
			_ = os.RemoveAll(dir) // the folder may belong to another user
		}
	}
	return os.MkdirTemp("", pattern)
}

func inRepository(prefix, path string) bool {
	return !filepath.IsAbs(path) && filepath.IsLocal(filepath.Join(prefix, path))
}

func readUnpacked(prefix, path, environment string, now time.Time) *diff.Side {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return &diff.Side{}
	}
	side := diff.Read(inventory.Options{}, path, environment, now)
	for _, file := range side.Files {
		if !inRepository(prefix, file) {
			return &diff.Side{Unknown: []string{file + " is outside the repository"}}
		}
	}
	return side
}

// unpackTree writes the files of a tree as they are stored. Unlike a checkout or an archive it obeys no attributes and runs no filters.
func unpackTree(ctx context.Context, tree, dir string) error {
	list, err := gitOutput(ctx, "ls-tree", "-r", "-z", "--full-tree", tree)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	var ids strings.Builder
	var files, links []string
	for _, entry := range strings.FieldsFunc(list, func(r rune) bool { return r == 0 }) {
		head, name, _ := strings.Cut(entry, "\t") // head is "MODE TYPE ID"
		if err := root.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			return err
		}
		if _, id, ok := strings.Cut(head, " blob "); ok {
			files = append(files, name)
			ids.WriteString(id + "\n")
		}
		if !strings.HasPrefix(head, "100") {
			links = append(links, name)
		}
	}
	if err := unpackBlobs(ctx, root, ids.String(), files); err != nil {
		return err
	}
	return unpackLinks(root, links)
}

func unpackBlobs(ctx context.Context, root *os.Root, ids string, files []string) (err error) {
	defer retry.Mention(ctx, "git")()
	cmd := exec.CommandContext(ctx, "git", "cat-file", "--batch=%(objectsize)")
	cmd.Stdin = strings.NewReader(ids)
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, pipe.Close(), cmd.Wait()) }()
	in := bufio.NewReader(pipe)
	for _, name := range files {
		var size int
		if _, err := fmt.Fscanln(in, &size); err != nil {
			return fmt.Errorf("git does not have the content of %q", name)
		}
		data := make([]byte, min(size, inventory.MaxFile+1)) // one byte over the limit, so that the reader rejects it
		_, errRead := io.ReadFull(in, data)
		_, errRest := in.Discard(size - len(data) + 1)
		if err := cmp.Or(errRead, errRest, root.WriteFile(name, data, 0o600)); err != nil {
			return err
		}
	}
	return nil
}

// unpackLinks turns the unpacked link files into symbolic links. A submodule or a dangling link becomes a link to itself, so that reading
// it fails; a missing file would count as no access.
func unpackLinks(root *os.Root, links []string) error {
	for _, name := range links {
		if target, err := root.ReadFile(name); err == nil {
			if err := cmp.Or(root.Remove(name), root.Symlink(string(target), name)); err != nil {
				return err
			}
		}
	}
	for _, name := range links {
		if _, err := root.Stat(name); err != nil {
			if err := cmp.Or(root.RemoveAll(name), root.Symlink(filepath.Base(name), name)); err != nil {
				return err
			}
		}
	}
	return nil
}
