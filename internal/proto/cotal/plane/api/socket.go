package api

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
)

// longestSocketPath is a path length that fits a Unix socket address on every platform.
const longestSocketPath = 100

// SocketPath returns the path of the operator's socket. File permissions are its only authentication: only the owner can enter the
// directory.
func SocketPath(dir, space string) string { return filepath.Join(dir, "spaces", space, "plane.sock") }

// Listen opens the operator's socket. It replaces one that a killed plane has left.
func Listen(ctx context.Context, path string) (net.Listener, error) {
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() != fs.ModeSocket {
		return nil, exit.Failed(fmt.Errorf("%s is not a socket", show.Path(path)), "remove or rename that file")
	}
	if conn, err := dialSocket(ctx, path); err == nil {
		conn.Close()
		return nil, exit.Refused(fmt.Errorf("another plane listens on %s", show.Path(path)), "stop that process first")
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	_ = os.Remove(path) // if this fails, ListenUnix reports the error
	short, done := shorten(path)
	defer done()
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: short, Net: "unix"})
	if err != nil {
		return nil, exit.Failed(err, "the space directory must be on a file system that can hold sockets")
	}
	listener.SetUnlinkOnClose(false)
	s := &socket{listener, sync.OnceValue(func() error { return errors.Join(os.Remove(path), listener.Close()) })}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// socket removes its file before it stops listening, so it never removes a successor's file.
type socket struct {
	net.Listener
	close func() error
}

func (s socket) Close() error { return s.close() }

func dialSocket(ctx context.Context, path string) (net.Conn, error) {
	short, done := shorten(path)
	defer done()
	return new(net.Dialer).DialContext(ctx, "unix", short)
}

// shorten returns a short alias for a long socket path, through a symlink in a private temporary folder that done removes. On failure it
// returns path unchanged.
func shorten(path string) (short string, done func()) {
	folder, err := filepath.Abs(filepath.Dir(path))
	if len(path) <= longestSocketPath || err != nil {
		return path, func() {}
	}
	for _, parent := range []string{os.TempDir(), "/tmp"} {
		temporary, err := os.MkdirTemp(parent, "cotalctl-")
		if err != nil {
			continue
		}
		link := filepath.Join(temporary, "d")
		short, done = filepath.Join(link, filepath.Base(path)), func() { _, _ = os.Remove(link), os.Remove(temporary) }
		if len(short) <= longestSocketPath && os.Symlink(folder, link) == nil {
			return short, done
		}
		done()
	}
	return path, func() {}
}
