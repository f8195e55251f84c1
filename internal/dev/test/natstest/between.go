package natstest

import (
	"bufio"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// Between starts a relay before the server at a URL, and returns its own URL. Each line, in both directions, goes through edit, and what
// edit returns is passed on. The line waits meanwhile.
func Between(t testing.TB, url string, edit func(line string) string) string {
	t.Helper()
	listener := Must(net.Listen("tcp", loopback(0)))(t)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			upstream, err := net.Dial("tcp", strings.TrimPrefix(url, "nats://"))
			if err != nil {
				_ = client.Close()
				continue
			}
			go passLines(client, upstream, edit)
			go passLines(upstream, client, edit)
		}
	}()
	return "nats://" + listener.Addr().String()
}

func passLines(from, to net.Conn, edit func(string) string) {
	defer to.Close()
	for lines := bufio.NewReader(from); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return
		}
		if _, err := to.Write([]byte(edit(line))); err != nil {
			return
		}
	}
}

// Closing is a [Between] that closes connections before the server gets the first request for a later page of a list. The test fails if
// no such request comes.
func Closing(t testing.TB, s *server.Server, conns []*nats.Conn) string {
	t.Helper()
	asked := make(chan struct{})
	closed := make(chan struct{})
	tell := sync.OnceFunc(func() { close(asked) })
	var closer sync.WaitGroup
	t.Cleanup(closer.Wait)
	closer.Go(func() {
		defer close(closed)
		select {
		case <-asked:
			CloseAll(t, s, conns)
		case <-t.Context().Done():
			t.Error("no later page was requested")
		}
	})
	return Between(t, s.ClientURL(), func(line string) string {
		if strings.Contains(line, `"offset":`) && !strings.Contains(line, `"offset":0`) {
			tell()
			<-closed
		}
		return line
	})
}

// CloseAll closes connections, and returns when the server lists them as closed and no longer as open.
func CloseAll(t testing.TB, s *server.Server, conns []*nats.Conn) {
	t.Helper()
	var ids []uint64
	for _, nc := range conns {
		ids = append(ids, Must(nc.GetClientID())(t))
		nc.Close()
	}
	for _, id := range ids {
		Until(t, "a connection to close", func() bool {
			closed := Must(s.Connz(&server.ConnzOptions{CID: id, State: server.ConnClosed}))(t)
			return len(closed.Conns) > 0 && s.GetClient(id) == nil
		})
	}
}
