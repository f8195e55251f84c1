//go:build integration

package rig

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// ForeignServer is somebody's own server, on a configuration file.
type ForeignServer struct {
	*server.Server
	T    *testing.T
	Conf string
	Log  *natstest.Log
}

// StartForeign starts a server. In its configuration, STORE stands for a new folder and LEAF for a free port.
func StartForeign(t *testing.T, config string, replace ...string) *ForeignServer {
	t.Helper()
	conf := filepath.Join(t.TempDir(), "nats.conf")
	port := natstest.FreePorts(t, 1)[0]
	config = strings.NewReplacer(append(replace, "STORE", fmt.Sprintf("store_dir: %q", t.TempDir()))...).Replace(config)
	natstest.OK(t, os.WriteFile(conf, fmt.Appendf(nil, "listen: 127.0.0.1:%d\n%s\n", port, config), 0o600))
	opts := natstest.Must(server.ProcessConfigFile(conf))(t)
	opts.NoLog, opts.NoSigs = true, true
	s := natstest.Must(server.NewServer(opts))(t)
	log := natstest.Warnings(s)
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(natstest.Patience) {
		t.Fatalf("the server does not start: %s", log)
	}
	return &ForeignServer{s, t, conf, log}
}

// As returns the URL with a login. Each user's password is "pw".
func (s *ForeignServer) As(user string) string {
	if user != "" && !strings.Contains(user, ":") {
		user += ":pw"
	}
	return strings.Replace(s.ClientURL(), "//", "//"+strings.TrimPrefix(user+"@", "@"), 1)
}

func (s *ForeignServer) Dial(user string) *nats.Conn {
	nc := natstest.Must(natstest.Dial(s.As(user)))(s.T)
	s.T.Cleanup(nc.Close)
	return nc
}

func (s *ForeignServer) JS(user string) jetstream.JetStream {
	return natstest.Must(natstest.JetStream(s.Dial(user)))(s.T)
}

func (s *ForeignServer) Stream(user string, config jetstream.StreamConfig) jetstream.Stream {
	return natstest.Must(s.JS(user).CreateStream(s.T.Context(), config))(s.T)
}

func (s *ForeignServer) Serve(user, subject string) {
	nc := s.Dial(user)
	natstest.Must(nc.Subscribe(subject, func(m *nats.Msg) { _ = m.Respond(nil) }))(s.T)
	natstest.OK(s.T, nc.Flush())
}

// ReloadWith replaces a text of the configuration, and reloads it.
func (s *ForeignServer) ReloadWith(old, replacement string) {
	text := strings.Replace(string(must.Get(os.ReadFile(s.Conf))), old, replacement, 1)
	natstest.OK(s.T, os.WriteFile(s.Conf, []byte(text), 0o600))
	natstest.OK(s.T, s.Reload())
}

// ConfPolicy is a policy for a server on a configuration.
type ConfPolicy struct {
	*ForeignServer
	file, Out string
}

func (s *ForeignServer) WithPolicy(policy string) ConfPolicy {
	return ConfPolicy{s, KeptFile(s.T, "policy.yaml", "policy: shop\n"+policy), s.T.TempDir()}
}

// Apply checks the exit code, and returns both outputs. It reloads the server when asked to.
func (p ConfPolicy) Apply(code int, flags ...string) string {
	p.T.Helper()
	args := []string{"apply", p.file, "--conf", p.Conf, "--out", p.Out, "--server", p.ClientURL(), "--yes", "--timeout", Patience.String()}
	var out bytes.Buffer
	got := root.Run(append(args, flags...), strings.NewReader(""), &out, io.MultiWriter(&out, natstest.Reloader(p.T, p.Server)))
	if got != code {
		p.T.Fatalf("apply: got exit %d, want %d\n%s", got, code, &out)
	}
	return out.String()
}

func (p ConfPolicy) Doctor(code int, patterns ...string) {
	p.T.Helper()
	WantText(p.T, code, []string{"doctor", "--contract", p.file, "--conf", p.Conf, "--server", p.As("sys")}, patterns...)
}

// FailureOf returns the text of an error that must have happened.
func FailureOf(t *testing.T, err error) string {
	t.Helper()
	if err == nil {
		t.Fatal("control: the client works")
	}
	return err.Error()
}

// TryLogin connects once.
func TryLogin(url string, options ...nats.Option) error {
	nc, err := nats.Connect(url, append(options, nats.Timeout(Patience), nats.NoReconnect())...)
	nc.Close()
	return err
}
