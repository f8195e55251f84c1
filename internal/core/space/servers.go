package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/brokers"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// servers is a command's way to the servers of its directory. Before [Space.attach] it leads nowhere.
type servers struct {
	*dialer
	traits
	req    Request
	writer *accounts.Writer
	began  time.Time

	broker *embedded.Server // nil unless it runs in this process
	alone  bool             // no broker runs, and another command has the directory's stores
	home   accounts.Link    // to the named broker; its connections are made on demand
	set    *brokers.Set     // nil until the named broker is counted, and if it cannot be

	searched bool           // the other brokers are linked too
	said     []string       // see say
	fitness  *Fitness       // nil if the doctor did not run
	proof    accounts.Proof // of the last convergence
}

// On returns a request for a space of dir, on these servers.
func On(servers connect.Servers, dir, name string) Request {
	return Request{Dir: dir, Name: name, Server: servers.URLs, Offline: servers.Offline, Timeout: servers.Timeout, Options: servers.Options,
		stated: census.Stated{Servers: servers.Expected, Clusters: servers.Clusters, Recalled: servers.Recalled}}
}

// say prints a note or a warning once.
func (v *servers) say(text string) {
	if !slices.Contains(v.said, text) {
		v.said = append(v.said, text)
		fmt.Fprintf(v.env.Notes, "cotalctl: %s\n", textfmt.Printable(text))
	}
}

// external reports whether the command reaches servers that run outside of it.
func (v *servers) external() bool { return v.broker == nil && !v.alone }

// start finds the broker: the named server, the one that runs on the directory, else an embedded one.
func (v *servers) start() error {
	switch b := v.env.batch; {
	case b.holds():
		v.use(b.broker)
	case v.url != "":
	case !v.dir.Locked(): // a revocation beside another command
		running := v.dir.Serving(v.env.Context)
		v.alone = running == nil
		if v.alone {
			return nil
		}
		v.url = running.URL
	default:
		if err := v.embed(); err != nil {
			return err
		}
	}
	if v.urgent {
		v.preferAnswering()
	}
	// An embedded broker stands in for the directory's servers only if it has no others, which would refuse the new credentials.
	if remote, err := v.dir.Servers(); v.broker == nil || err == nil && len(remote) == 0 {
		v.renewal().ifDue()
	}
	return nil
}

func (v *servers) embed() error {
	config := serverOptions(v.contract)
	config.Port = -1
	broker, err := embedded.Start(v.env.Context, embedded.Options{Dir: v.dir, Config: config, Stopping: v.env.Stopping})
	if running, ok := errors.AsType[*embedded.RunningError](err); ok {
		v.url = running.Running.URL
		return nil
	}
	if err == nil {
		v.use(broker)
	}
	return err
}

// use connects to an embedded broker over loopback. Credentials allow only STANDARD and WEBSOCKET connections, and an in-process connection
// is neither.
func (v *servers) use(broker *embedded.Server) {
	v.broker = broker
	v.renews.broker = broker
	v.url = broker.ClientURL()
}

func (v *servers) close() {
	v.home.Close()
	v.set.Close()
	if v.broker != nil && v.env.batch == nil {
		if err := v.broker.Shutdown(); err != nil {
			fmt.Fprintf(v.env.Notes, "cotalctl: warning: broker: %s\n", err)
		}
	}
}

// connectSystem connects to an external broker with the credential that may push account JWTs.
func (v *servers) connectSystem() (err error) {
	if v.external() && v.home.Pusher == nil {
		v.home.Pusher, err = v.pusher(v.req.Creds)
	}
	return err
}

// connectDoctor connects in the doctor role.
func (v *servers) connectDoctor() error {
	err := requireRole(v.contract, contract.RoleDoctor)
	if err == nil && v.home.Doctor == nil {
		v.home.Doctor, err = v.system(contract.RoleDoctor)
	}
	return err
}

// asDoctor calls ask with a connection of the doctor role.
func (v *servers) asDoctor(ask func(*nats.Conn) error) error {
	if err := v.connectDoctor(); err != nil {
		return err
	}
	return ask(v.home.Doctor)
}

// checkAccess verifies that an external broker answers, accepts the directory's system credential, and is recent enough.
func (v *servers) checkAccess() error {
	if !v.external() {
		return nil
	}
	if err := requireRole(v.contract, contract.RolePushClaims); err != nil && v.req.Creds == "" {
		return err
	}
	if err := v.connectSystem(); err != nil {
		return err
	}
	return connect.CheckVersion(v.home.Pusher.ConnectedServerVersion(), v.contract.Broker.Floor)
}

// maxPayload returns the largest message that the servers accept, or 0 if no server was reached.
func (v *servers) maxPayload() int {
	switch {
	case v.home.Pusher != nil:
		return v.home.MaxPayload()
	case v.broker != nil:
		return v.dir.ConfigOptions().MaxPayload
	}
	return 0
}

// examined returns the names of the servers that have passed the doctor.
func (v *servers) examined() []string {
	return slice.Map(cmp.Or(v.fitness, &Fitness{}).servers, func(s doctor.ReportServer) string { return s.Name })
}

// told returns the names of the external servers that enforce the accounts. For a command that changes no account, they are those that it
// worked with.
func (v *servers) told() []string {
	switch {
	case !v.external() || v.dialer == nil:
		return nil
	case len(v.proof.Servers) > 0:
		return v.proof.Servers
	case v.set != nil:
		return sorted.Set(sorted.Values(v.set.Names()))
	}
	return sorted.Set(v.examined(), sorted.Values(v.reached)) // without the doctor, only directly connected servers are known
}

// memberURLs returns the named URLs, without those of servers that have logins of their own.
func (v *servers) memberURLs() []string {
	return slices.DeleteFunc(strings.Split(v.url, ","), func(url string) bool { return v.set != nil && v.set.IsStranger(url) })
}
