package rig

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// ConnectWith connects with a .creds file that the tool wrote.
func ConnectWith(t testing.TB, url, file string, more ...nats.Option) *nats.Conn {
	t.Helper()
	opts, _, err := connect.File(file)
	natstest.OK(t, err)
	nc, err := nats.Connect(url, slices.Concat(opts, []nats.Option{nats.Timeout(Patience), nats.NoReconnect(), connect.Quiet()}, more)...)
	natstest.OK(t, err)
	t.Cleanup(nc.Close)
	return nc
}

// Subscribe subscribes and waits until the broker has processed it.
func Subscribe(t testing.TB, nc *nats.Conn, subject string) *nats.Subscription {
	t.Helper()
	sub, err := nc.SubscribeSync(subject)
	natstest.OK(t, err)
	natstest.OK(t, nc.FlushTimeout(Patience))
	return sub
}

// RefusedBy reports whether the connection's last error is a refusal of the subject.
func RefusedBy(t testing.TB, nc *nats.Conn, subject string) bool {
	t.Helper()
	natstest.OK(t, nc.FlushTimeout(Patience))
	err := nc.LastError()
	return err != nil && strings.Contains(err.Error(), `"`+subject+`"`)
}

// Watched connects with a .creds file. The channel is closed when the broker closes the connection.
func Watched(t testing.TB, url, file string) (*nats.Conn, <-chan struct{}) {
	t.Helper()
	closed := make(chan struct{})
	return ConnectWith(t, url, file, nats.ClosedHandler(func(*nats.Conn) { close(closed) })), closed
}

// WantClosed waits until the broker closes a connection, and checks that it now refuses the credential.
func WantClosed(t testing.TB, url, file string, closed <-chan struct{}) {
	t.Helper()
	select {
	case <-closed:
	case <-time.After(Patience):
		t.Fatalf("%s: still connected", filepath.Base(file))
	}
	WantRefused(t, url, file)
}

// WantRefused checks that each server of a list of URLs refuses a credential.
func WantRefused(t testing.TB, url, file string) {
	t.Helper()
	opts, _, err := connect.File(file)
	natstest.OK(t, err)
	for _, u := range strings.Split(url, ",") {
		if nc, err := nats.Connect(u, append(opts, nats.Timeout(Patience), nats.MaxReconnects(0), connect.Quiet())...); !errors.Is(err, nats.ErrAuthorization) {
			if err == nil {
				nc.Close()
			}
			t.Errorf("%s at %s: got %v, want %v", filepath.Base(file), u, err, nats.ErrAuthorization)
		}
	}
}

// WantServed checks that the broker still answers on a connection.
func WantServed(t testing.TB, nc *nats.Conn) {
	t.Helper()
	if err := nc.FlushTimeout(Patience); err != nil {
		t.Errorf("connection: %v", err)
	}
}
