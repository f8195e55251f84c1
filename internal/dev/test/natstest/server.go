package natstest

import (
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// ready is the timeout for a server's start and for one answer. It is generous even for a loaded machine.
const ready = 30 * time.Second

// Server is a running broker. Account is the account APP, with JetStream; System is the system account.
type Server struct {
	*server.Server
	Account *Account
	System  *Account

	operator *operator
	options  *server.Options // the requested options, before the server filled in defaults
}

// Start runs one server on a free port of the loopback interface, with JetStream in a temporary directory and a control line
// bound of 64 KiB. edit changes its options before it starts.
func Start(t testing.TB, edit ...func(*server.Options)) *Server {
	t.Helper()
	o := newOperator(t)
	return o.start(t, o.account(t, "APP"), edit...)
}

func (o *operator) start(t testing.TB, app *Account, edit ...func(*server.Options)) *Server {
	t.Helper()
	opts := &server.Options{
		ServerName: "test", Host: "127.0.0.1", Port: -1,
		JetStream: true, StoreDir: t.TempDir(), MaxControlLine: 65536,
		NoLog: true, NoSigs: true,
		TrustedOperators: []*jwt.OperatorClaims{o.claims}, AccountResolver: o.resolver, SystemAccount: o.system.PublicKey(),
	}
	for _, f := range edit {
		f(opts)
	}
	asked := opts.Clone()
	return &Server{Server: runServer(t, opts, opts.ServerName), Account: app, System: o.system, operator: o, options: asked}
}

// runServer starts a server in this process until the test ends, and waits until it is ready.
func runServer(t testing.TB, opts *server.Options, name string) *server.Server {
	t.Helper()
	s := Must(server.NewServer(opts))(t)
	s.Start()
	t.Cleanup(func() {
		s.Shutdown()
		s.WaitForShutdown()
	})
	if !s.ReadyForConnections(ready) {
		t.Fatalf("server %s not ready within %v", name, ready)
	}
	return s
}

// URL is the client URL.
func (s *Server) URL() string { return s.ClientURL() }

// User signs a user of the account APP.
func (s *Server) User(t testing.TB, perms jwt.Permissions, edit ...func(*jwt.UserClaims)) Creds {
	t.Helper()
	return s.Account.User(t, perms, edit...)
}

// NewAccount signs a further account, with JetStream unlimited unless edit changes that.
func (s *Server) NewAccount(t testing.TB, name string, edit ...func(*jwt.AccountClaims)) *Account {
	t.Helper()
	return s.operator.account(t, name, edit...)
}

// UpdateAccount signs changed claims of an account and makes this server take them.
func (s *Server) UpdateAccount(t testing.TB, a *Account, edit func(*jwt.AccountClaims)) {
	t.Helper()
	edit(a.Claims)
	a.store(t)
	if acc, err := s.LookupAccount(a.PublicKey()); err == nil {
		s.UpdateAccountClaims(acc, a.Claims)
	}
}

// Connect opens a nats.go connection that is closed with the test. Asynchronous errors are dropped unless opts set a handler.
func (s *Server) Connect(t testing.TB, c Creds, opts ...nats.Option) *nats.Conn {
	t.Helper()
	return connect(t, s.URL(), c, opts...)
}

func connect(t testing.TB, url string, c Creds, opts ...nats.Option) *nats.Conn {
	t.Helper()
	quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
	nc := Must(nats.Connect(url, append([]nats.Option{c.Option(), quiet}, opts...)...))(t)
	t.Cleanup(nc.Close)
	return nc
}

// SetControlLine changes max_control_line of the running server for the clients that connect next.
func (s *Server) SetControlLine(t testing.TB, bytes int32) {
	t.Helper()
	s.Reload(t, func(o *server.Options) { o.MaxControlLine = bytes })
}

// Reload reloads the server with its original options, changed by edit. Without edit it undoes earlier reloads.
func (s *Server) Reload(t testing.TB, edit ...func(*server.Options)) {
	t.Helper()
	opts := s.options.Clone()
	for _, f := range edit {
		f(opts)
	}
	if err := s.ReloadOptions(opts); err != nil {
		t.Fatalf("reload: %v", err)
	}
}
