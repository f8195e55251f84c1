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
	"github.com/cotalctl/cotalctl/internal/base/unixsock"
)

// SocketPath returns the path of the operator's socket. File permissions are its only authentication: only the owner can enter the
// directory.
func SocketPath(dir, space string) string { return filepath.Join(dir, "spaces", space, "plane.sock") }

// Listen opens the operator's socket. It replaces one that a killed plane has left.
func Listen(ctx context.Context, path string) (net.Listener, error) {
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() != fs.ModeSocket {
		return nil, exit.Failed(fmt.Errorf("%s is not a socket", show.Path(path)), "remove or rename that file")
	}
	if conn, err := unixsock.Dial(ctx, path); err == nil {
		conn.Close()
		return nil, exit.Refused(fmt.Errorf("another plane listens on %s", show.Path(path)), "stop that process first")
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	_ = os.Remove(path) // if this fails, ListenUnix reports the error
	short, done := unixsock.Shorten(path)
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
