package live

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
)

// Dialer opens probe connections. It uses only the login, TLS and proxy settings of Options.
type Dialer struct {
	Options []nats.Option
	Wait    time.Duration // timeout for each answer
	Rand    io.Reader
}

// Dial logs in at one server. The connection ends with ctx.
func (d Dialer) Dial(ctx context.Context, server string) (*Conn, error) {
	address, o, err := d.settings(server)
	if err != nil {
		return nil, err
	}
	token := make([]byte, 12)
	if _, err := io.ReadFull(d.Rand, token); err != nil {
		return nil, err
	}
	c := &Conn{token: "probe" + hex.EncodeToString(token)}
	if c.raw, err = d.open(ctx, address, o); err != nil {
		return nil, err
	}
	c.raw.Keep = func(m raw.Msg) bool { return strings.Contains(m.Subject, c.token) }
	c.stop = context.AfterFunc(ctx, c.raw.Close)
	if err := c.login(o); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (d Dialer) settings(server string) (address string, _ *nats.Options, _ error) {
	if server = strings.TrimSpace(server); !strings.Contains(server, "://") {
		server = "nats://" + server
	}
	u, err := url.Parse(server)
	if err != nil || u.Hostname() == "" || u.Scheme != "nats" && u.Scheme != "tls" { // the parser's error would show a password
		return "", nil, errors.New("the URL must be nats://HOST:PORT or tls://HOST:PORT")
	}
	o := &nats.Options{Servers: []string{server}, Secure: u.Scheme == "tls"}
	if password, ok := u.User.Password(); ok {
		o.User, o.Password = u.User.Username(), password
	} else {
		o.Token = u.User.Username()
	}
	for _, option := range d.Options {
		if err := option(o); err != nil {
			return "", nil, err
		}
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), strconv.Itoa(nats.DefaultPort))), o, nil
}

func (d Dialer) open(ctx context.Context, address string, o *nats.Options) (*raw.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.Wait)
	defer cancel()
	way, err := connect.WayOf(o)
	if err != nil {
		return nil, err
	}
	defer retry.Mention(ctx, "a connection to "+address)()
	socket, err := way.Open(ctx, address)
	if err != nil {
		return nil, err
	}
	c, err := raw.Open(socket, d.Wait)
	if _, secured := socket.(*tls.Conn); err == nil && !secured && (o.Secure || c.Info.TLS) {
		var upgraded *tls.Conn
		if upgraded, err = way.Handshake(ctx, socket, address); err == nil {
			c.Upgrade(upgraded)
		}
	}
	if err != nil {
		_ = socket.Close()
		return nil, err
	}
	return c, nil
}

func (c *Conn) login(o *nats.Options) (err error) {
	if version := c.raw.Info.Version; connect.CheckVersion(version, oldest) != nil {
		return fmt.Errorf("%w: its version is %q, but must be %s or newer", ErrUnsafe, version, oldest)
	}
	l := raw.Login{Name: "cotalctl probe", NKey: o.Nkey, User: o.User, Password: o.Password, Token: o.Token, Sign: o.SignatureCB}
	if o.UserInfo != nil {
		l.User, l.Password = o.UserInfo()
	}
	if o.TokenHandler != nil {
		l.Token = o.TokenHandler()
	}
	if o.UserJWT != nil {
		if l.JWT, err = o.UserJWT(); err != nil {
			return err
		}
	}
	return c.raw.Login(l)
}
