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
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
)

// Servers holds a command's connections to the servers of its directory. It is unusable until [Space.Attach] has run.
type Servers struct {
	*Dialer
	traits
	Req    Request
	writer *accounts.Writer
	began  time.Time

	Broker   *embedded.Server // nil unless it runs in this process
	NoServer bool             // no broker runs, and another command has the directory's stores
	Primary  accounts.Link    // the link to the broker that the command addresses first; it connects on demand
	Set      *brokers.Set     // all linked brokers; nil until Primary's servers are counted, and if they cannot be counted

	own      *keydir.Running     // the broker that runs on the directory, if the command uses that broker
	compared bool                // the accounts' revisions were compared with those on running servers
	inSync   bool                // those servers have all that the directory's accounts say
	searched bool                // Servers.search has looked for the other brokers
	said     []string            // the texts that [Servers.Say] has printed
	Fitness  *Fitness            // nil if the doctor did not run
	Result   accounts.PushResult // the result of the last push
}

// Say prints a note or a warning once.
func (v *Servers) Say(text string) {
	if !slices.Contains(v.said, text) {
		v.said = append(v.said, text)
		fmt.Fprintf(v.Env.Notes, "cotalctl: %s\n", textfmt.Printable(text))
	}
}

// External reports whether the command uses servers that run outside this process.
func (v *Servers) External() bool { return v.Broker == nil && !v.NoServer }

// Start finds the broker: the batch's, the named server, the broker that runs on the directory, or else a new embedded broker. Without the
// directory's lock it starts none, and sets NoServer. It then renews the system credentials if they are due.
func (v *Servers) Start() error {
	switch b := v.Env.batch; {
	case b.hasBroker():
		v.use(b.broker)
	case v.url != "": // the user has named the servers
	case !v.Dir.Locked(): // this is a revocation, and another command may have the lock
		running := v.Dir.Serving(v.Env.Context)
		v.NoServer = running == nil
		if v.NoServer {
			return nil
		}
		v.own = running
		v.url = running.URL
	default:
		if err := v.embed(); err != nil {
			return err
		}
	}
	if v.noWait {
		v.preferAnswering()
	}
	// Renew through an embedded broker only if the directory has no other servers, because those would refuse the new credentials.
	remote, err := v.Dir.Servers()
	noOtherServers := err == nil && len(remote) == 0
	if v.Broker == nil || noOtherServers {
		v.renewal().ifDue()
	}
	return nil
}

// embed starts an embedded broker. If a broker runs on the directory already, it uses that one.
func (v *Servers) embed() error {
	config := serverOptions(v.contract)
	config.Port = -1 // any free port
	broker, err := embedded.Start(v.Env.Context, embedded.Options{Dir: v.Dir, Config: config, Stopping: v.Env.Stopping})
	if running, ok := errors.AsType[*embedded.RunningError](err); ok {
		v.own = &running.Running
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
func (v *Servers) use(broker *embedded.Server) {
	v.Broker = broker
	v.renews.broker = broker
	v.url = broker.ClientURL()
}

// Close closes the connections, and stops the embedded broker unless a batch owns it.
func (v *Servers) Close() {
	v.Primary.Close()
	v.Set.Close()
	if v.Broker != nil && v.Env.batch == nil {
		if err := v.Broker.Shutdown(); err != nil {
			fmt.Fprintf(v.Env.Notes, "cotalctl: warning: broker: %s\n", err)
		}
	}
}

// connectSystem connects to an external broker with the credential that may push account JWTs.
func (v *Servers) connectSystem() (err error) {
	if v.External() && v.Primary.Pusher == nil {
		v.Primary.Pusher, err = v.pusher(v.Req.Creds)
	}
	return err
}

func (v *Servers) connectDoctor() error {
	err := record.RequireRole(v.contract, contract.RoleDoctor)
	if err == nil && v.Primary.Doctor == nil {
		v.Primary.Doctor, err = v.system(contract.RoleDoctor)
	}
	return err
}

// AsDoctor calls ask with a connection of the doctor role.
func (v *Servers) AsDoctor(ask func(*nats.Conn) error) error {
	if err := v.connectDoctor(); err != nil {
		return err
	}
	return ask(v.Primary.Doctor)
}

// CheckAccess verifies that an external broker answers, accepts the directory's system credential, and is recent enough.
func (v *Servers) CheckAccess() error {
	if !v.External() {
		return nil
	}
	if err := record.RequireRole(v.contract, contract.RolePushClaims); err != nil && v.Req.Creds == "" {
		return err
	}
	if err := v.connectSystem(); err != nil {
		return err
	}
	return connect.CheckVersion(v.Primary.Pusher.ConnectedServerVersion(), v.contract.Broker.Floor)
}

// MaxPayload returns the largest message that the servers accept, or 0 if no server was reached.
func (v *Servers) MaxPayload() int {
	switch {
	case v.Primary.Pusher != nil:
		return v.Primary.MaxPayload()
	case v.Broker != nil:
		return v.Dir.ConfigOptions().MaxPayload
	}
	return 0
}

// Examined returns the names of the servers that have passed the doctor.
func (v *Servers) Examined() []string {
	return slice.Map(cmp.Or(v.Fitness, &Fitness{}).servers, func(s doctor.ReportServer) string { return s.Name })
}

// Reached names the external servers that enforce the accounts or, if the command changes no account, the servers that it has used.
func (v *Servers) Reached() []string {
	switch {
	case !v.External() || v.Dialer == nil:
		return nil
	case len(v.Result.Servers) > 0: // the command has pushed accounts
		return v.Result.Servers
	case v.Set != nil:
		return sorted.Set(sorted.Values(v.Set.Names()))
	}
	return sorted.Set(v.Examined(), sorted.Values(v.connected)) // without the doctor, only directly connected servers are known
}

// MemberURLs returns the named URLs, except the URLs of foreign servers, which admit no user of this operator.
func (v *Servers) MemberURLs() []string {
	return slices.DeleteFunc(strings.Split(v.url, ","), func(url string) bool { return v.Set != nil && v.Set.IsStranger(url) })
}

// ReadAccounts returns the JWTs that the servers have for some accounts, by public key. It connects in the doctor role.
func (d *Dialer) ReadAccounts(keys []string) (map[string][]string, error) {
	nc, err := d.Doctor("")
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	return accounts.ReadAll(d.Env.Context, nc, d.Env.Now, keys)
}
