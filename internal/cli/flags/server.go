package flags

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// ConnectionFlags are the flags of every command that reaches a server. A command sets server_help and context_help if it treats them
// differently.
type ConnectionFlags struct {
	Server   string `group:"Connection:" help:"${server_help=Server URLs. Default: the broker that runs on the directory, else those that are remembered.}" placeholder:"URL[,URL…]"`
	Context  string `group:"Connection:" help:"${context_help=Take the URLs and TLS files from this context of the nats command, but not its login.}" placeholder:"NAME|FILE.json"`
	TLSCA    string `group:"Connection:" name:"tlsca" type:"path" help:"CA certificates that the server is checked against." placeholder:"FILE"`
	TLSCert  string `group:"Connection:" name:"tlscert" type:"path" help:"Client certificate." placeholder:"FILE"`
	TLSKey   string `group:"Connection:" name:"tlskey" type:"path" help:"Key of the client certificate." placeholder:"FILE"`
	TLSFirst bool   `group:"Connection:" name:"tlsfirst" help:"Start with the TLS handshake, for a server with handshake_first. Default: detected."`
}

// NamesServers reports whether the command line says which servers to reach.
func (f ConnectionFlags) NamesServers() bool { return f.Server != "" || f.Context != "" }

// Ask returns what the flags ask of a workspace.
func (f ConnectionFlags) Ask(sources workspace.Sources, timeout WaitFlag) workspace.Ask {
	return workspace.Ask{Connection: workspace.Connection{URL: f.Server, CA: f.TLSCA, Cert: f.TLSCert, Key: f.TLSKey, First: f.TLSFirst},
		Context: f.Context, Contexts: readContext, Sources: sources, Timeout: timeout.Duration()}
}

// Reach returns the servers of a command that uses the directory at most to find them. dir may be "".
func (f ConnectionFlags) Reach(a *app.App, dir string, sources workspace.Sources, timeout WaitFlag) (connect.Servers, error) {
	return workspace.Local(dir).Servers(a.Ctx, f.Ask(sources, timeout))
}

// OwnServerFlags are for a command that works on the servers of its directory, store or configuration. Its struct tag can set kong's
// variables timeout and timeout_help, to change the default and the help of --timeout.
type OwnServerFlags struct {
	ConnectionFlags
	Timeout  WaitFlag `group:"Connection:" default:"${timeout=10s}" help:"${timeout_help=Longest wait for a server. Default: 10s, or 30s for an election or a lock.}" placeholder:"DURATION"`
	Remember bool     `group:"Connection:" help:"Remember the URLs, the TLS files and the number of servers for later commands on this target."`
}

// AskAll returns what the flags ask of a workspace. servers and clusters are those of --servers and --cluster.
func (f OwnServerFlags) AskAll(servers int, clusters map[string]int) workspace.Ask {
	ask := f.Ask(workspace.All, f.Timeout)
	ask.Remember, ask.Servers, ask.Clusters = f.Remember, servers, clusters
	return ask
}

// ServerFlags are for a command that changes a target and its servers.
type ServerFlags struct {
	OwnServerFlags
	Offline bool `group:"Connection:" help:"${offline_help=Change only the files. A later run with --server updates the servers.}"`
}

// Resolve returns the servers of the command's workspace.
func (f ServerFlags) Resolve(a *app.App, servers int, clusters map[string]int) (connect.Servers, error) {
	ask := f.AskAll(servers, clusters)
	ask.Offline, ask.Embeds = f.Offline, true
	return a.Work.Servers(a.Ctx, ask)
}

// ReadCAs reads the PEM file that a flag names. Without a file it returns nil, which means the system's CAs.
func ReadCAs(file, flag string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	pem, err := source.ReadFileUpTo(file, source.MaxBytes)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, exit.Failed(fmt.Errorf("%s holds no certificate", file), flag+" takes a PEM file")
	}
	return roots, nil
}

// TimeoutFlag limits the wait for a server's reply.
type TimeoutFlag struct {
	Timeout WaitFlag `group:"Connection:" default:"2s" help:"Longest wait for answers of servers. Default: 2s." placeholder:"DURATION"`
}

// CheckLogins refuses URLs with a login that nats.go cannot parse, since its error would quote the password. It runs for every --server.
func CheckLogins(list string) error {
	for part := range strings.SplitSeq(list, ",") {
		if part = strings.TrimSpace(part); !strings.Contains(part, "://") {
			part = "nats://" + part
		}
		if _, err := url.Parse(part); err != nil && strings.Contains(list, "@") {
			return exit.Failed(errors.New("--server is not a valid URL; its login may contain a comma or another reserved character"),
				"percent-encode it, as %2C for a comma")
		}
	}
	return nil
}

// CheckServerList rejects a URL list in which a login seems to contain a comma: its first half would be dialled as a host. Some commands
// do not call it, to stay compatible with earlier releases that accept such lists.
func CheckServerList(list string) error {
	parts := strings.Split(list, ",")
	for i, part := range parts[1:] {
		if strings.Contains(part, "@") && !strings.Contains(part, "://") && !strings.Contains(parts[i], "@") {
			return exit.Usage(errors.New("the login in a server URL seems to contain a comma"), "write it as %2C, and begin each URL with nats://")
		}
	}
	return nil
}
