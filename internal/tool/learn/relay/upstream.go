package relay

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

type upstream struct {
	servers          []*url.URL
	way              greeting.Way
	secure, tlsFirst bool
	timeout          time.Duration
}

func newUpstream(o Options) (*upstream, error) {
	u := &upstream{secure: o.TLS != connect.TLS{}, tlsFirst: o.TLS.First, timeout: cmp.Or(o.Timeout, 10*time.Second)}
	for text := range strings.SplitSeq(o.Server, ",") {
		if text = strings.TrimSpace(text); !strings.Contains(text, "://") {
			text = "nats://" + text
		}
		server, err := url.Parse(text)
		if err != nil || server.Hostname() == "" || server.Path != "" && server.Path != "/" ||
			server.Scheme != "nats" && server.Scheme != "tls" {
			// Do not quote the URL: if it does not parse, its password cannot be redacted.
			return nil, exit.Usage(errors.New("--server must be nats://HOST:PORT or tls://HOST:PORT"),
				"name the server's client port; "+useLog+" for WebSocket and MQTT")
		}
		u.servers, u.secure = append(u.servers, server), u.secure || server.Scheme == "tls"
	}
	var err error
	u.way, err = o.TLS.Way()
	return u, err
}

// dial returns a connection to the first server that answers, and the INFO line for the client.
func (u *upstream) dial(ctx context.Context) (net.Conn, []byte, error) {
	var failures []error
	for _, server := range u.servers {
		address := net.JoinHostPort(server.Hostname(), cmp.Or(server.Port(), "4222"))
		conn, info, err := u.dialOne(ctx, address)
		if err == nil {
			return conn, info, nil
		}
		failures = append(failures, fmt.Errorf("cannot reach the server at %s: %w", address, err))
	}
	return nil, nil, errors.Join(failures...)
}

func (u *upstream) dialOne(ctx context.Context, address string) (net.Conn, []byte, error) {
	defer retry.Mention(ctx, "a connection to "+address)()
	ctx, cancel := context.WithTimeout(ctx, u.timeout)
	defer cancel()
	open := u.way.Open
	if u.tlsFirst {
		open = u.way.Connect
	}
	raw, err := open(ctx, address)
	if err != nil {
		return nil, nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	conn, info, err := u.greet(ctx, raw, address)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		_ = raw.Close()
		return nil, nil, err
	}
	return conn, info, nil
}

// greet reads the first INFO, and starts TLS if either side wants it.
func (u *upstream) greet(ctx context.Context, conn net.Conn, address string) (_ net.Conn, _ []byte, err error) {
	if u.tlsFirst {
		if conn, err = u.way.Handshake(ctx, conn, address); err != nil {
			return nil, nil, err
		}
	}
	line, err := bufio.NewReader(io.LimitReader(oneByte{conn}, maxLine)).ReadBytes('\n')
	if err != nil {
		return nil, nil, err
	}
	info, err := parseInfo(line)
	if err != nil {
		return nil, nil, errors.New("the port did not send the INFO of a nats-server")
	}
	switch _, secured := conn.(*tls.Conn); {
	case secured:
	case info.is("tls_required"), u.secure && info.is("tls_available"):
		conn, err = u.way.Handshake(ctx, conn, address)
	case u.secure:
		err = errors.New("TLS was asked for, but the server does not offer it")
	}
	return conn, info.forClient(), err
}

// oneByte keeps a buffered reader from reading past a line.
type oneByte struct{ io.Reader }

func (r oneByte) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(len(p), 1)]) }

type serverInfo map[string]json.RawMessage

func parseInfo(line []byte) (info serverInfo, err error) {
	text, ok := bytes.CutPrefix(line, []byte("INFO"))
	if !ok || json.Unmarshal(text, &info) != nil || info == nil {
		return nil, errProtocol
	}
	return info, nil
}

func (i serverInfo) is(name string) bool { return string(i[name]) == "true" }

// account returns the client's account. Since version 2.12, a server names it in an INFO after the login.
func (i serverInfo) account() (name string) {
	if i.is("acc_is_sys") {
		return record.SystemAccount
	}
	if string(i["server_name"]) == `"`+record.EmbeddedBroker+`"` {
		return ""
	}
	_ = json.Unmarshal(i["remote_account"], &name) // "" if it is missing
	return name
}

// forClient returns the INFO line without the fields that would make a client start TLS or reconnect around the relay.
func (i serverInfo) forClient() []byte {
	maps.DeleteFunc(i, func(name string, _ json.RawMessage) bool {
		return strings.HasPrefix(name, "tls_") || strings.HasSuffix(name, "connect_urls")
	})
	text, _ := json.Marshal(i) // cannot fail: i was decoded from JSON
	return fmt.Appendf(nil, "INFO %s\r\n", text)
}
