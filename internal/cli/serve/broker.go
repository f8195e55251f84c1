package serve

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/nats-io/nats-server/v2/logger"
	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type BrokerCmd struct {
	Run    brokerRunCmd    `cmd:"" next:"mint,doctor" help:"Run the broker of a space directory in the foreground, until SIGTERM."`
	Config brokerConfigCmd `cmd:"" next:"doctor" help:"Print a configuration that a stock nats-server runs unchanged."`
	Forget brokerForgetCmd `cmd:"" next:"doctor" help:"Stop expecting a server or a cluster that is gone for good."`
}

// BrokerFlags say which directory the broker runs on, and where it listens.
type BrokerFlags struct {
	flags.DirFlag
	Listen string `default:"127.0.0.1:4222" help:"Address to listen on; port -1 is any free one." placeholder:"HOST:PORT"`
	Name   string `help:"Server name, which must differ among joined servers. Default: one for the whole directory." placeholder:"NAME"`

	WebSocket string `name:"websocket" help:"Also listen for WebSocket clients." placeholder:"HOST:PORT"`
	MQTT      string `name:"mqtt" help:"Also listen for MQTT clients." placeholder:"HOST:PORT"`
	LeafNodes string `name:"leafnodes" help:"Also listen for leaf nodes." placeholder:"HOST:PORT"`

	BrokerCert string `group:"TLS:" type:"path" help:"Certificate of the broker. Every listener then requires TLS." placeholder:"FILE"`
	BrokerKey  string `group:"TLS:" type:"path" help:"Key of that certificate." placeholder:"FILE"`
	ClientCA   string `group:"TLS:" name:"client-ca" type:"path" help:"Also require client certificates that one of these CAs signed." placeholder:"FILE"`
}

// ListenAddress parses the HOST:PORT of a flag. The host defaults to loopback; usual is the port that the hint suggests.
func ListenAddress(flag, value string, usual int) (string, int, error) {
	host, port, err := net.SplitHostPort(value)
	n, perr := strconv.Atoi(port)
	if err != nil || perr != nil || n < -1 || n == 0 || n > 65535 {
		return "", 0, exit.Usage(fmt.Errorf("--%s must be HOST:PORT, not %q", flag, value),
			fmt.Sprintf("for example 127.0.0.1:%d, or 127.0.0.1:-1 for any free port", usual))
	}
	return cmp.Or(host, keydir.DefaultHost), n, nil
}

// listen adds the listeners of the flags to the server options.
func (f BrokerFlags) listen(a *app.App, o keydir.ServerOptions) (_ keydir.ServerOptions, err error) {
	for _, l := range []struct {
		flag, value string
		usual       int
		into        *string
	}{{"websocket", f.WebSocket, 8080, &o.WebSocket}, {"mqtt", f.MQTT, 1883, &o.MQTT}, {"leafnodes", f.LeafNodes, 7422, &o.LeafNodes}} {
		if l.value == "" && !a.Given[l.flag] {
			continue
		}
		host, port, err := ListenAddress(l.flag, l.value, l.usual)
		if err != nil {
			return o, err
		}
		*l.into = net.JoinHostPort(host, strconv.Itoa(port))
	}
	if (f.BrokerCert == "") != (f.BrokerKey == "") || f.ClientCA != "" && f.BrokerCert == "" {
		return o, exit.Usage(errors.New("TLS needs both --broker-cert and --broker-key"), "")
	}
	o.ServerName, o.Cert, o.Key, o.ClientCA = f.Name, f.BrokerCert, f.BrokerKey, f.ClientCA
	o.Host, o.Port, err = ListenAddress("listen", f.Listen, keydir.DefaultPort)
	return o, err
}

// open opens the directory and returns the broker configuration for its contracts and the flags. runs says that this process runs
// the broker, which a contract that fails to load must not prevent.
func (f BrokerFlags) open(a *app.App, runs bool) (*keydir.Dir, *space.Hosted, keydir.ServerOptions, error) {
	d, err := keydir.Open(f.Dir)
	if errors.Is(err, keydir.ErrNotMade) {
		return nil, nil, keydir.ServerOptions{}, record.NoDir(f.Dir, keydir.ErrNotMade)
	}
	if err != nil {
		return nil, nil, keydir.ServerOptions{}, err
	}
	facts := condition.OfDirectory(d, a.Now())
	if runs {
		facts.Reaches = condition.OwnBroker
	}
	if err := condition.Check(facts, condition.Broker, a.Env().Notes); err != nil {
		return nil, nil, keydir.ServerOptions{}, err
	}
	hosted, err := space.Host(a.Env(), d, runs)
	if err != nil {
		return nil, nil, keydir.ServerOptions{}, err
	}
	opts, err := f.listen(a, hosted.Options())
	if err == nil {
		hosted.NoteListeners(a.Env(), opts)
	}
	return d, hosted, opts, err
}

type brokerRunCmd struct{ BrokerFlags }

func (brokerRunCmd) Help() string {
	return app.Examples("cotalctl broker run --listen 127.0.0.1:-1") + "\n\nIt prints its URL once clients can connect and the in-memory " +
		"streams exist. It logs to standard error. " +
		"Each further listener's URL follows on its own line."
}

func (c *brokerRunCmd) Run(a *app.App) error {
	d, hosted, opts, err := c.open(a, true)
	if err != nil {
		return err
	}
	l := logger.NewStdLogger(false, false, false, false, false, logger.LogUTC(true))
	s, err := embedded.Start(a.Ctx, embedded.Options{Dir: d, Config: opts, Lasting: true, Logger: l, Stopping: a.BrokerStops})
	if err != nil {
		return err
	}
	defer space.KeepSystem(a.Env(), space.Request{Dir: c.Dir, Timeout: Wait}, s)()
	hosted.Restore(a.Env(), s)
	if err := s.Announce(); err != nil {
		return errors.Join(err, s.Shutdown())
	}
	if err := printURLs(a, s); err != nil { // a parent process may be waiting for the URL
		return errors.Join(err, s.Shutdown())
	}
	<-a.Ctx.Done()
	return s.Shutdown()
}

// printURLs prints one URL per listener, the client URL first. It writes once, because a reader may close the pipe after the first line.
func printURLs(a *app.App, s *embedded.Server) error {
	l, err := s.Listeners()
	if err != nil {
		return err
	}
	urls := slices.DeleteFunc([]string{s.ClientURL(), l.WebSocket, l.MQTT, l.LeafNodes}, func(url string) bool { return url == "" })
	_, err = fmt.Fprintln(a.Stdout, strings.Join(urls, "\n"))
	return err
}

type brokerConfigCmd struct {
	BrokerFlags
	Store  string `help:"Data directory of this server, made if missing. Each server of a cluster needs its own. Default: the space directory." placeholder:"DIR"`
	Output string `short:"o" enum:"conf,helm" default:"conf" help:"Output format: conf, or helm for the values of the Helm chart of NATS."`
	clusterFlags
}

func (brokerConfigCmd) Help() string {
	return app.ExamplesInSpace("cotalctl broker config --listen 0.0.0.0:4222 > nats.conf",
		"cotalctl broker config --name n1 --store n1 --cluster-name east --route-address 127.0.0.1:6221 "+
			"--routes 127.0.0.1:6221,127.0.0.1:6222,127.0.0.1:6223 > n1.conf") + "\n\n" +
		"nats-server -c nats.conf runs a server on it. The keys stay in the space directory, also with --store. " +
		"Other commands need --server URL for a server that runs elsewhere or with --store."
}

func (c *brokerConfigCmd) Run(a *app.App) error {
	return c.Use(a, flags.Need{Access: state.Edits}, c.run)
}

func (c *brokerConfigCmd) run(a *app.App) error {
	if a.Given["store"] { // "" is probably an unset shell variable, and would mean the working directory
		if c.Store == "" {
			return exit.Usage(errors.New("--store must name a directory"), "leave it out to keep the data in the space directory")
		}
		c.Store = kong.ExpandPath(c.Store)
	}
	d, _, opts, err := c.open(a, false)
	if err != nil {
		return err
	}
	opts.Store = c.Store
	opts.Detached = a.Work.State != nil
	text, err := c.text(a, d, opts)
	if err != nil {
		return err
	}
	if err := a.Work.State.Then(func() error {
		_, err := a.Stdout.Write(text)
		return err
	}); err != nil {
		return err
	}
	if err := space.RecordConfig(a.Env(), c.Dir, c.Listen, c.Store); err != nil { // for example, a read-only directory
		app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: warning: cannot record in the space directory that a server runs elsewhere: %s", err))
	}
	return nil
}

func (c *brokerConfigCmd) text(a *app.App, d *keydir.Dir, opts keydir.ServerOptions) ([]byte, error) {
	if c.Output != "helm" {
		if opts.Detached && c.Store == "" {
			return nil, exit.Usage(errors.New("a server cannot keep its data in a shared state"), "name its folder with --store DIR, or use -o helm")
		}
		cluster, err := c.member(a, opts)
		if err != nil {
			return nil, err
		}
		onOtherMachine := cluster != nil && !onLoopback(cluster.Route)
		opts.Detached = opts.Detached || onOtherMachine
		return d.ServerConfig(keydir.InCluster(opts, cluster))
	}
	if err := a.RefuseFlags("cannot be used with -o helm", "the chart has values of its own for that",
		"listen", "name", "store", "websocket", "mqtt", "leafnodes", "broker-cert",
		"route-address", "routes", "peer-ca", "peer-cert", "peer-key"); err != nil {
		return nil, err
	}
	cluster, err := c.release(a)
	if err != nil {
		return nil, err
	}
	c.Listen = "0.0.0.0:4222" // as the chart does
	values, err := d.HelmValues(keydir.InCluster(opts, cluster))
	if err != nil {
		return nil, err
	}
	return yaml.Marshal(values)
}
