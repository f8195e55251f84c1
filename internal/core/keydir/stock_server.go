package keydir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
)

// findStockServer looks for a stock nats-server that uses the directory. Such a server takes no lock. It returns the server if it is
// identified and answers, ErrLocked if one may be running, and nil, nil otherwise.
//
// It checks the pid and ports files by their process's start time, command line and configuration, where /proc has them, and by the INFO at
// their URL. It misses a server whose process and listener are both hidden, as in a container, or whose configuration has no pid_file.
func (d *Dir) findStockServer(ctx context.Context) (*Running, error) {
	found, err := d.processFiles()
	if err != nil {
		return nil, err
	}
	listen, configuredName := d.address()
	defaultName := ServerOptions{}.withDefaults(d.SignerKey()).ServerName
	var locked error // set once a server may be running that is not identified
	for _, c := range found {
		byProcess := d.judge(c) // what the process table says of the file's server
		r, name := c.dial(ctx)  // r is nil if no server answers at the file's URLs
		hasOurName := name != "" && (name == configuredName || name == defaultName)
		identified := byProcess == certain || byProcess == likely && hasOurName
		// The name counts even if the process seems to have ended, because the server may run on another machine or in a container.
		mayRun := byProcess != ended || hasOurName
		switch {
		case r != nil && identified:
			r.Stock = true
			return r, nil
		case mayRun:
			if locked == nil || r != nil { // a process may have two files; prefer the one with the URL
				locked = d.lockedError(c, r)
			}
		}
	}
	if locked != nil {
		return nil, locked
	}
	if listen != "" { // a server whose configuration names no pid file
		if info, err := askServer(ctx, listen); err == nil && info.Name == configuredName {
			return nil, exit.WithHint(fmt.Errorf("%s: %w: nats-server %s runs on it", d.path, ErrLocked, configuredName),
				"name it with --server nats://"+listen)
		}
	}
	return nil, nil
}

// lockedError returns the ErrLocked error for a pid or ports file whose server may still be running.
func (d *Dir) lockedError(c processFile, r *Running) error {
	path := d.join(c.file)
	if c.pid == 0 {
		return exit.WithHint(fmt.Errorf("%s: %w: %s holds no readable process id", d.path, ErrLocked, path),
			"a nats-server may be starting: run again; if none runs on the directory, remove "+path)
	}
	at := "URL"
	if r != nil {
		at = r.URL
	}
	return exit.WithHint(fmt.Errorf("%s: %w: a nats-server may run on it as process %d, which %s names", d.path, ErrLocked, c.pid, path),
		fmt.Sprintf("stop it, or name it with --server %s; if no nats-server runs on the directory, remove %s", at, path))
}

// dial tries the URLs from a ports file, and returns the first server that answers and its name.
func (c processFile) dial(ctx context.Context) (r *Running, name string) {
	for _, text := range c.urls {
		u, err := url.Parse(text)
		if err != nil || u.Port() == "" {
			continue
		}
		if u.Scheme != "nats" && u.Scheme != "tls" {
			continue
		}
		if info, err := askServer(ctx, u.Host); err == nil && info.ID != "" {
			return &Running{PID: c.pid, URL: text, ServerID: info.ID}, info.Name
		}
	}
	return nil, ""
}

// blockStockServer creates a directory at the pid file's path, so that a stock server exits before it opens a store. An existing pid file is moved
// aside, checked again now that no server can write it, and removed if its process has ended.
func (d *Dir) blockStockServer() error {
	path, aside := d.join(pidFile), d.join(files.TmpPrefix+pidFile+files.TmpSuffix)
	if isDir(path) {
		return nil // left by a process that was killed while it had the lock
	}
	err := files.Rename(path, aside)
	moved := err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("pid file: %w", err)
	}
	if err := os.Mkdir(path, files.DirMode); err != nil {
		if errors.Is(err, fs.ErrExist) {
			return d.lockedError(processFile{file: pidFile}, nil)
		}
		return fmt.Errorf("pid file: %w", err)
	}
	if !moved {
		return nil
	}
	c, err := readPID(aside)
	if err == nil && d.judge(c) == ended {
		return os.Remove(aside)
	}
	// The server may be running, so put its pid file back.
	c.file = pidFile
	return errors.Join(d.lockedError(c, nil), err, os.Remove(path), files.Rename(aside, path))
}

// unblockStockServer lets a stock server start again.
func (d *Dir) unblockStockServer() error {
	path := d.join(pidFile)
	if !isDir(path) {
		return nil
	}
	return os.Remove(path)
}
