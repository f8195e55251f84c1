// Package unixsock reaches Unix sockets whose paths may be too long for an address.
package unixsock

import (
	"context"
	"net"
	"os"
	"path/filepath"
)

// longestSocketPath is a path length that fits a Unix socket address on every platform.
const longestSocketPath = 100

// Dial connects to a socket.
func Dial(ctx context.Context, path string) (net.Conn, error) {
	short, done := Shorten(path)
	defer done()
	return new(net.Dialer).DialContext(ctx, "unix", short)
}

// Shorten returns a short alias for a long socket path, through a symlink in a private temporary folder that done removes. On failure it
// returns path unchanged.
func Shorten(path string) (short string, done func()) {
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
