package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"github.com/nats-io/nats-server/v2/logger"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
)

type brokerCmd struct {
	Run    brokerRunCmd    `cmd:"" next:"mint,doctor" help:"Run the broker of a space directory in the foreground, until SIGTERM."`
	Config brokerConfigCmd `cmd:"" next:"doctor" help:"Print a configuration that a stock nats-server runs unchanged."`
}

// brokerFlags say which directory the broker runs on, and where it listens.
type brokerFlags struct {
	dirFlag
	Listen string `default:"127.0.0.1:4222" help:"Address to listen on; port -1 is any free one." placeholder:"HOST:PORT"`
	Name   string `help:"Server name. Default: the server's id." placeholder:"NAME"`

	WebSocket string `name:"websocket" help:"Also listen for WebSocket clients, without TLS." placeholder:"HOST:PORT"`
	MQTT      string `name:"mqtt" help:"Also listen for MQTT clients, without TLS." placeholder:"HOST:PORT"`
	LeafNodes string `name:"leafnodes" help:"Also listen for leaf nodes, without TLS." placeholder:"HOST:PORT"`
}

// listenAddress parses the HOST:PORT of a flag. The host defaults to loopback; usual is the port that the hint suggests.
func listenAddress(flag, value string, usual int) (string, int, error) {
	host, port, err := net.SplitHostPort(value)
	n, perr := strconv.Atoi(port)
	if err != nil || perr != nil || n < -1 || n == 0 || n > 65535 {
		return "", 0, exit.Usage(fmt.Errorf("--%s, got %q, want HOST:PORT", flag, value),
			fmt.Sprintf("for example 127.0.0.1:%d, or 127.0.0.1:-1 for any free port", usual))
	}
	return cmp.Or(host, keydir.DefaultHost), n, nil
}

// listen adds the listeners of the flags to the server options.
func (f brokerFlags) listen(a *app, o keydir.ServerOptions) (_ keydir.ServerOptions, err error) {
	for _, l := range []struct {
		flag, value string
		usual       int
		into        *string
	}{{"websocket", f.WebSocket, 8080, &o.WebSocket}, {"mqtt", f.MQTT, 1883, &o.MQTT}, {"leafnodes", f.LeafNodes, 7422, &o.LeafNodes}} {
		if l.value == "" && !a.given[l.flag] {
			continue
		}
		host, port, err := listenAddress(l.flag, l.value, l.usual)
		if err != nil {
			return o, err
		}
		*l.into = net.JoinHostPort(host, strconv.Itoa(port))
	}
	o.ServerName = f.Name
	o.Host, o.Port, err = listenAddress("listen", f.Listen, keydir.DefaultPort)
	return o, err
}

// open opens the directory and returns the configuration that its contracts and the flags ask for; anyway is as for [space.Host].
func (f brokerFlags) open(a *app, anyway bool) (*keydir.Dir, *space.Hosted, keydir.ServerOptions, error) {
	d, err := keydir.Open(f.Dir)
	if errors.Is(err, keydir.ErrNotMade) {
		return nil, nil, keydir.ServerOptions{}, space.NoDir(f.Dir, keydir.ErrNotMade)
	}
	if err != nil {
		return nil, nil, keydir.ServerOptions{}, err
	}
	a.env().WarnCopied(d, "")
	hosted, err := space.Host(a.env(), d, anyway)
	if err != nil {
		return nil, nil, keydir.ServerOptions{}, err
	}
	opts, err := f.listen(a, hosted.Options())
	if err == nil {
		hosted.NoteListeners(a.env(), opts)
	}
	return d, hosted, opts, err
}

type brokerRunCmd struct{ brokerFlags }

func (brokerRunCmd) Help() string {
	return examples("cotalctl broker run --listen 127.0.0.1:-1") + "\n\nIt prints its URL once clients can connect and the in-memory " +
		"streams exist. It logs to standard error. " +
		"Each further listener's URL follows on its own line."
}

func (c *brokerRunCmd) Run(a *app) error {
	d, hosted, opts, err := c.open(a, true)
	if err != nil {
		return err
	}
	l := logger.NewStdLogger(false, false, false, false, false, logger.LogUTC(true))
	s, err := embedded.Start(a.ctx, embedded.Options{Dir: d, Config: opts, Logger: l, Stopping: a.brokerStops})
	if err != nil {
		return err
	}
	hosted.Restore(a.env(), s)
	if err := s.Announce(); err != nil {
		return errors.Join(err, s.Shutdown())
	}
	if err := printURLs(a, s); err != nil { // a parent process may be waiting for the URL
		return errors.Join(err, s.Shutdown())
	}
	<-a.ctx.Done()
	return s.Shutdown()
}

// brokerStops lifts the shutdown deadline for an embedded broker, and warns if stopping will be slow.
func (a *app) brokerStops(consumers int) {
	const each = 10 * time.Millisecond // nats-server closes consumers one by one, and sleeps this long for each
	a.patient.Store(true)
	if takes := time.Duration(consumers) * each; takes >= 5*time.Second {
		fmt.Fprintf(a.stderr, "cotalctl: waiting about %v for the broker to close %d consumers; see cotalctl explain scale\n",
			takes.Round(time.Second), consumers)
	}
}

// printURLs prints one URL per listener, the client URL first. It writes once, because a reader may close the pipe after the first line.
func printURLs(a *app, s *embedded.Server) error {
	l, err := s.Listeners()
	if err != nil {
		return err
	}
	urls := slices.DeleteFunc([]string{s.ClientURL(), l.WebSocket, l.MQTT, l.LeafNodes}, func(url string) bool { return url == "" })
	_, err = fmt.Fprintln(a.stdout, strings.Join(urls, "\n"))
	return err
}

type brokerConfigCmd struct {
	brokerFlags
	Store string `help:"Data directory of this server, made if missing. Each server of a cluster needs its own. Default: the space directory." placeholder:"DIR"`
}

func (brokerConfigCmd) Help() string {
	return examplesInSpace("cotalctl broker config --listen 0.0.0.0:4222 > nats.conf") + "\n\n" +
		"nats-server -c nats.conf runs a server on it. The keys stay in the space directory, also with --store. " +
		"Other commands need --server URL for a server that runs elsewhere or with --store."
}

func (c *brokerConfigCmd) Run(a *app) error {
	if a.given["store"] { // "" is probably an unset shell variable, and would mean the working directory
		if c.Store == "" {
			return exit.Usage(errors.New("--store, got nothing, want a directory"), "leave it out to keep the data in the space directory")
		}
		c.Store = kong.ExpandPath(c.Store)
	}
	d, _, opts, err := c.open(a, false)
	if err != nil {
		return err
	}
	opts.Store = c.Store
	text, err := d.ServerConfig(opts)
	if err != nil {
		return err
	}
	if _, err := a.stdout.Write(text); err != nil {
		return err
	}
	if err := space.RecordConfig(a.env(), d, c.Listen, c.Store); err != nil { // for example, a read-only directory
		fmt.Fprintf(a.stderr, "cotalctl: warning: cannot record in the space directory that a server runs elsewhere: %s\n", err)
	}
	return nil
}
