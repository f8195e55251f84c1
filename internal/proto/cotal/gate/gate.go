// Package gate opens a broker on loopback to other machines, with TLS. The broker itself stays as the local commands know it.
package gate

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"github.com/cotalctl/cotalctl/internal/base/retry"
)

const (
	handshakeWait  = 10 * time.Second
	maxInfo        = 64 << 10
	maxConnections = 8192
)

// Serve passes the connections of a listener to a broker until ctx ends. Like a server that requires TLS, it sends INFO in the clear and
// then expects a handshake.
func Serve(ctx context.Context, listener net.Listener, broker string, config *tls.Config) {
	defer context.AfterFunc(ctx, func() { listener.Close() })()
	var open sync.WaitGroup
	defer open.Wait()
	for limited := netutil.LimitListener(listener, maxConnections); ; {
		client, err := limited.Accept()
		if err == nil {
			open.Go(func() { pass(ctx, client, broker, config) })
		} else if errors.Is(err, net.ErrClosed) || retry.Sleep(ctx, 100*time.Millisecond) != nil {
			return
		}
	}
}

func pass(ctx context.Context, client net.Conn, broker string, config *tls.Config) {
	defer client.Close()
	defer context.AfterFunc(ctx, func() { client.Close() })()
	server, err := net.DialTimeout("tcp", broker, handshakeWait)
	if err != nil {
		return
	}
	defer server.Close()
	secure, fromServer := tls.Server(client, config), bufio.NewReaderSize(server, maxInfo)
	deadline := time.Now().Add(handshakeWait)
	if errors.Join(client.SetDeadline(deadline), server.SetDeadline(deadline)) != nil || greet(client, fromServer) != nil ||
		secure.Handshake() != nil || errors.Join(client.SetDeadline(time.Time{}), server.SetDeadline(time.Time{})) != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, secure) // either end closes both
		server.Close()
	}()
	_, _ = io.Copy(secure, fromServer)
	secure.Close()
}

// greet passes the broker's INFO on, with the demand for TLS.
func greet(client io.Writer, server *bufio.Reader) error {
	line, err := server.ReadSlice('\n')
	if err != nil {
		return err
	}
	var info map[string]json.RawMessage
	if err := json.Unmarshal(bytes.TrimPrefix(line, []byte("INFO")), &info); err != nil || info == nil {
		return errors.New("the broker has sent no INFO")
	}
	info["tls_required"] = json.RawMessage("true")
	text, err := json.Marshal(info)
	if err == nil {
		_, err = fmt.Fprintf(client, "INFO %s\r\n", text)
	}
	return err
}
