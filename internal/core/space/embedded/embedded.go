package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Options configure [Start].
type Options struct {
	Dir    *keydir.Dir
	Config keydir.ServerOptions // port -1 picks a free port
	// Announce records the broker in the directory, so that other commands connect to it while it runs.
	Announce bool
	// Lasting says that the broker will serve clients, and will be announced later. Revocations wait until it has started.
	Lasting bool
	Logger  server.Logger // nil turns logging off
	// Stopping is called when Shutdown begins, with the number of consumers to close. It may be nil.
	Stopping func(consumers int)
}

// RunningError reports that another process already runs the directory's broker. Connect to its URL instead.
type RunningError struct {
	Dir     string
	Running keydir.Running
}

// Error names the directory, process and URL.
func (e *RunningError) Error() string {
	return fmt.Sprintf("%s: its broker already runs as process %d at %s", e.Dir, e.Running.PID, e.Running.URL)
}

// Hint says what to do next.
func (e *RunningError) Hint() string {
	return "use --server " + e.Running.URL + ", or stop that process"
}

// Server is a running broker.
type Server struct {
	srv    any // see natsServer
	lock   *keydir.BrokerLock
	broken chan error
	once   sync.Once
	err    error

	stopping    func(consumers int)
	pin, client string // see Pin
}

// natsServer returns the server inside s. No field or method of Server names its type, because Go would then compile the generic code of
// nats-server again in every package that uses a space.
func natsServer(s *Server) *server.Server {
	srv, _ := s.srv.(*server.Server)
	return srv
}

// Start runs a directory's broker until Shutdown, and returns once clients can connect. ctx applies only to the start. It returns a
// *RunningError if a broker already runs there, and keydir.ErrLocked if another process has the stores.
func Start(ctx context.Context, o Options) (*Server, error) {
	lock, running, err := o.Dir.AcquireBroker(ctx, 0) // 0: do not wait for another process that has the stores
	if err != nil {
		return nil, err
	}
	if running != nil {
		return nil, &RunningError{Dir: o.Dir.Path(), Running: *running}
	}
	s := &Server{lock: lock, broken: make(chan error, 1), stopping: o.Stopping}
	if err := s.start(ctx, o); err != nil {
		return nil, errors.Join(err, s.Shutdown())
	}
	return s, nil
}

func (s *Server) start(ctx context.Context, o Options) error {
	if o.Lasting || o.Announce { // tell revocations that a broker is starting, and only then read the accounts
		if err := cmp.Or(s.lock.Expect(), o.Dir.ReloadSystem()); err != nil {
			return err
		}
	}
	text, err := o.Dir.ServerConfig(o.Config)
	if err != nil {
		return err
	}
	if err := checkStores(o.Dir.Path()); err != nil { // parsing the configuration already opens the resolver's store
		return err
	}
	opts := &server.Options{}
	if err := opts.ProcessConfigString(string(text)); err != nil {
		if opts.AccountResolver != nil {
			opts.AccountResolver.Close()
		}
		return fmt.Errorf("server configuration: %w", err)
	}
	opts.NoSigs = true
	opts.MaxClosedClients = 256              // the server keeps each closed client's JWT; with renewals, the default of 10,000 grows to 200 MB
	opts.PidFile, opts.PortsFileDir = "", "" // these files would suggest a stock server
	if err = s.admitLocal(opts.TLSConfig); err == nil {
		s.srv, err = server.NewServer(opts)
	}
	if err != nil {
		opts.AccountResolver.Close()
		return fmt.Errorf("server: %w", err)
	}
	log := &serverLog{Logger: o.Logger, failed: make(chan error, 1), broken: s.broken}
	natsServer(s).SetLogger(log, false, false) // no debug lines, no traces
	if err := s.ready(ctx, log.failed); err != nil {
		return err
	}
	if !o.Announce {
		return nil
	}
	return s.Announce()
}

// Announce records the broker in the directory, like Options.Announce.
func (s *Server) Announce() error {
	l, err := s.Listeners()
	if err != nil {
		return err
	}
	return s.lock.Announce(keydir.Running{PID: os.Getpid(), URL: s.ClientURL(), ServerID: natsServer(s).ID(), WebSocket: l.WebSocket, Pin: s.pin,
		Client: s.client})
}

// Broken delivers the first error that disables a store, such as a full disk. The store then accepts no writes until the server restarts,
// even if the cause is gone.
func (s *Server) Broken() <-chan error { return s.broken }

// readyPoll is the interval between readiness checks.
const readyPoll = 250 * time.Millisecond

// ready starts the server, and waits until clients can connect, the server reports a fatal error, or ctx ends.
func (s *Server) ready(ctx context.Context, failed <-chan error) error {
	go natsServer(s).Start()
	for !natsServer(s).ReadyForConnections(readyPoll) {
		select {
		case err := <-failed:
			return err
		case <-ctx.Done():
			return fmt.Errorf("broker did not start: %w", ctx.Err())
		default:
		}
	}
	select {
	case err := <-failed: // e.g. JetStream, which fails before the listener opens
		return err
	default:
		return nil
	}
}

// ClientURL returns the URL for clients on this machine.
func (s *Server) ClientURL() string {
	addr, ok := natsServer(s).Addr().(*net.TCPAddr)
	if !ok {
		return ""
	}
	return localURL(s.scheme("nats", "tls"), addr.IP.String(), addr.Port)
}

// Shutdown closes connections and stores, waits for that, and releases the broker lock. Later calls return the same result.
func (s *Server) Shutdown() error {
	s.once.Do(func() {
		if natsServer(s) != nil {
			s.notifyStopping()
			natsServer(s).Shutdown()
			natsServer(s).WaitForShutdown()
			natsServer(s).AccountResolver().Close()
		}
		s.err = s.lock.Release()
	})
	return s.err
}

func (s *Server) notifyStopping() {
	if s.stopping == nil {
		return
	}
	consumers := 0
	if info, err := natsServer(s).Jsz(nil); err == nil {
		consumers = info.Consumers
	}
	s.stopping(consumers)
}

// serverLog forwards log lines and captures the first fatal one. The server's default logger would exit the process.
type serverLog struct {
	server.Logger
	failed chan error
	broken chan error // may be nil
}

// brokenStore matches the log lines in which the server disables a store. The server has no API that reports this.
var brokenStore = lazy.Regexp(`^(?:Filestore|JetStream) .*?(?:[Cc]ritical write error: |will be DISABLED)`)

func (f *serverLog) Fatalf(format string, v ...any) {
	err := fmt.Errorf("server: "+format, v...)
	select {
	case f.failed <- err:
	default:
	}
	f.Errorf("%s", err)
}

func (f *serverLog) Noticef(format string, v ...any) {
	if f.Logger != nil {
		f.Logger.Noticef(format, v...)
	}
}

func (f *serverLog) Warnf(format string, v ...any) {
	if f.Logger != nil {
		f.Logger.Warnf(format, v...)
	}
}

func (f *serverLog) Errorf(format string, v ...any) {
	if line := fmt.Sprintf(format, v...); brokenStore().MatchString(line) {
		select {
		case f.broken <- errors.New(line):
		default:
		}
	}
	if f.Logger != nil {
		f.Logger.Errorf(format, v...)
	}
}

// Debugf and Tracef do nothing, because a trace would show message contents.
func (f *serverLog) Debugf(string, ...any) {}

func (f *serverLog) Tracef(string, ...any) {}
