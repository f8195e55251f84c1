package natstest

import (
	"reflect"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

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
		TrustedOperators: []*jwt.OperatorClaims{o.claims}, AccountResolver: o.resolver, SystemAccount: o.system.PublicKey(),
	}
	for _, f := range edit {
		f(opts)
	}
	s := Run(t, opts)
	s.Account, s.System, s.operator = app, o.system, o
	return s
}

// Run runs a server in this process on the caller's options until the test ends, and returns when it accepts clients. It has neither
// Account nor System.
func Run(t testing.TB, opts *server.Options) *Server {
	t.Helper()
	s := launch(t, opts)
	t.Cleanup(s.Stop)
	return s
}

func launch(t testing.TB, opts *server.Options) *Server {
	t.Helper()
	opts.NoLog, opts.NoSigs = opts.NoLog || opts.LogFile == "", true
	asked := opts.Clone()
	s := &Server{Server: Must(server.NewServer(opts))(t), options: asked}
	log := new(Log)
	s.SetLogger(warnings{log}, false, false)
	s.ConfigureLogger() // replaces that logger only by a log file
	showOnFailure(t, s.Name(), log.String)
	awaitPorts(t, asked)
	startLimited(s.Server, opts)
	if !s.ReadyForConnections(Patience) {
		s.Stop()
		t.Fatalf("server %s not ready within %v", s.Name(), Patience)
	}
	return s
}

// Stop shuts the server down, if it runs, and waits for that.
func (s *Server) Stop() {
	s.Shutdown()
	s.WaitForShutdown()
	if resolver := s.AccountResolver(); resolver != nil {
		resolver.Close()
	}
}

// Options returns a copy of the options that the server was started with.
func (s *Server) Options() *server.Options { return s.options.Clone() }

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
	nc := Must(Dial(url, append([]nats.Option{c.Option(), quiet}, opts...)...))(t)
	t.Cleanup(nc.Close)
	return nc
}

// ConnectSetting returns the name of the setting that limits CONNECT on the linked server.
func ConnectSetting() string {
	if serverfacts.LimitsConnectSeparately.HoldsOn(server.VERSION) {
		return "max_connect_line"
	}
	return "max_control_line"
}

// LimitLines sets max_control_line, and limits CONNECT alike where that has a setting of its own.
func LimitLines(o *server.Options, bytes int32) {
	o.MaxControlLine = bytes
	if serverfacts.LimitsConnectSeparately.HoldsOn(server.VERSION) {
		reflect.ValueOf(o).Elem().FieldByName("MaxConnectLine").SetInt(int64(bytes)) // older releases lack the field
	}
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
