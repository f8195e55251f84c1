package serve

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/layout"
)

// clusterFlags make a server a member of a cluster.
type clusterFlags struct {
	Cluster        string   `group:"Cluster:" name:"cluster-name" help:"Name of the cluster of this server. Each region has its own." placeholder:"NAME"`
	RouteAddress   string   `group:"Cluster:" help:"Where the other servers of the cluster reach this one." placeholder:"HOST:PORT"`
	Routes         []string `group:"Cluster:" help:"That address of every server of the cluster, this one too." placeholder:"HOST:PORT"`
	GatewayAddress string   `group:"Cluster:" help:"Where the servers of other clusters reach this one." placeholder:"HOST:PORT"`
	Gateway        []string `group:"Cluster:" sep:"none" help:"That address of every server of another cluster. Repeat it for each cluster." placeholder:"NAME=HOST:PORT,..."`
	TotalServers   int      `group:"Cluster:" help:"Number of servers in all clusters. Default: as listed, and no other cluster is smaller than this one." placeholder:"N"`
	Pods           int      `group:"Cluster:" default:"3" help:"Number of servers in this cluster, for -o helm." placeholder:"N"`

	PeerCA           string `group:"Logins between servers:" name:"peer-ca" type:"path" help:"Admit only servers with a certificate of this CA." placeholder:"FILE"`
	PeerCert         string `group:"Logins between servers:" type:"path" help:"That certificate of this server. Default: --broker-cert." placeholder:"FILE"`
	PeerKey          string `group:"Logins between servers:" type:"path" help:"Key of that certificate. Default: --broker-key." placeholder:"FILE"`
	PeerSecret       string `group:"Logins between servers:" help:"For -o helm, the Kubernetes secret with those three: ca.crt, tls.crt and tls.key." placeholder:"NAME"`
	PeerPasswordFile string `group:"Logins between servers:" type:"path" help:"Admit only servers with the password in this file. The output has it in plain text." placeholder:"FILE"`
}

// mostServers limits --total-servers and --pods.
const mostServers = 1000

var (
	clusterName = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9_-]*$`)
	hostName    = lazy.Regexp(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)
	// A server takes some other texts for a bcrypt hash, and the Helm chart for a variable.
	peerPassword = lazy.Regexp(`^[A-Za-z0-9+/=_.~-]+$`)
)

// member returns the cluster of a configuration file, or nil for a single server.
func (f clusterFlags) member(a *app.App, o keydir.ServerOptions) (*keydir.Cluster, error) {
	err := a.RefuseFlags("needs -o helm", "a configuration file takes --routes and --peer-ca", "pods", "peer-secret")
	if err != nil {
		return nil, err
	}
	c, err := f.common(a)
	if c == nil {
		return nil, err
	}
	switch {
	case o.ServerName == "" || o.Store == "":
		return nil, exit.Usage(errors.New("--cluster-name needs --name and --store"), "each server has its own name and its own folder")
	case f.RouteAddress == "" || len(f.Routes) == 0:
		return nil, exit.Usage(errors.New("--cluster-name needs --route-address and --routes"), "give every server of the cluster the same --routes")
	case len(c.Gateways) > 0 && c.Gateway == "":
		return nil, exit.Usage(errors.New("--gateway needs --gateway-address"), "")
	}
	c.Route = f.RouteAddress
	c.Routes = slices.Sorted(slices.Values(f.Routes))
	err = cmp.Or(checkAddresses("route-address", c.Route), checkAddresses("routes", c.Routes...), distinctAddresses(c, o))
	if err != nil {
		return nil, err
	}
	if !slices.Contains(c.Routes, c.Route) {
		return nil, exit.Usage(fmt.Errorf("--routes lacks this server's own address, %s", c.Route),
			"list every server of the cluster, spelt as in its --route-address: JetStream counts them")
	}
	if len(c.Routes) == 1 && len(c.Gateways) == 0 {
		return nil, exit.Usage(errors.New("--routes has no other server"), "list every server of the cluster; a single server needs no --cluster-name")
	}
	c.CA = f.PeerCA
	c.Cert = cmp.Or(f.PeerCert, o.Cert)
	c.Key = cmp.Or(f.PeerKey, o.Key)
	err = cmp.Or(f.checkLayout(c, len(c.Routes)), refuseSingleServersStore(o.Store))
	if err != nil {
		return nil, err
	}
	return c, f.checkLogins(a, c, o)
}

// release returns the cluster of a Helm release, or nil for a single server.
func (f clusterFlags) release(a *app.App) (*keydir.Cluster, error) {
	c, err := f.common(a)
	if c == nil {
		return nil, err
	}
	c.Pods = f.Pods
	c.Secret = f.PeerSecret
	switch {
	case c.Pods < 2 || c.Pods > mostServers: // the chart refuses a smaller cluster
		return nil, exit.Usage(fmt.Errorf("--pods must be 2 to %d, not %d", mostServers, c.Pods), "")
	case a.Given["peer-secret"] && !hostName().MatchString(c.Secret):
		return nil, exit.Usage(fmt.Errorf("--peer-secret must be the name of a Kubernetes secret, not %q", c.Secret), "")
	case c.Secret == "" && c.Password == "":
		return nil, exit.Usage(errOpenToServers, "add --peer-secret or --peer-password-file")
	}
	return c, f.checkLayout(c, c.Pods)
}

var errOpenToServers = errors.New("anybody who reaches these servers could join them as a server, and read every message")

// common reads the flags that both formats have. It returns nil without --cluster-name.
func (f clusterFlags) common(a *app.App) (*keydir.Cluster, error) {
	if !a.Given["cluster-name"] {
		return nil, a.RefuseFlags("needs --cluster-name", "", "route-address", "routes", "gateway-address", "gateway", "total-servers", "pods",
			"peer-ca", "peer-cert", "peer-key", "peer-secret", "peer-password-file")
	}
	if !clusterName().MatchString(f.Cluster) {
		return nil, exit.Usage(fmt.Errorf("--cluster-name must be a name of letters, digits, - and _, not %q", f.Cluster), "")
	}
	gateways, err := f.gateways()
	if err != nil {
		return nil, err
	}
	c := &keydir.Cluster{Name: f.Cluster, Gateway: f.GatewayAddress, Gateways: gateways}
	if a.Given["gateway-address"] {
		if len(gateways) == 0 {
			return nil, exit.Usage(errors.New("--gateway-address needs a --gateway of another cluster"), "")
		}
		if err := checkAddresses("gateway-address", c.Gateway); err != nil {
			return nil, err
		}
	}
	if !a.Given["peer-password-file"] {
		return c, nil
	}
	text, err := a.ReadFile(f.PeerPasswordFile)
	if err != nil {
		return nil, err
	}
	text, _ = source.Text(f.PeerPasswordFile, text) // what is not text is refused below, without being quoted
	c.Password = strings.TrimSpace(string(text))
	if !peerPassword().MatchString(c.Password) {
		return nil, exit.Failed(fmt.Errorf("%s must hold one password of letters, digits and +/=_.~-", show.Path(f.PeerPasswordFile)),
			"make one with: openssl rand -hex 24")
	}
	return c, nil
}

// gateways returns the addresses of the other clusters. It skips the server's own cluster, so that all servers can have the same flags.
func (f clusterFlags) gateways() (map[string][]string, error) {
	gateways := map[string][]string{}
	for _, flag := range f.Gateway {
		name, list, _ := strings.Cut(flag, "=")
		if !clusterName().MatchString(name) || list == "" {
			return nil, exit.Usage(fmt.Errorf("--gateway must be NAME=HOST:PORT,..., not %q", flag), "NAME is the --cluster-name of those servers")
		}
		addresses := strings.Split(list, ",")
		if err := checkAddresses("gateway", addresses...); err != nil {
			return nil, err
		}
		if name != f.Cluster {
			gateways[name] = sorted.Set(gateways[name], addresses)
		}
	}
	return gateways, nil
}

// checkAddresses refuses an address that another server cannot dial.
func checkAddresses(flag string, addresses ...string) error {
	for _, address := range addresses {
		host, port, _ := net.SplitHostPort(address)
		number, err := strconv.ParseUint(port, 10, 16)
		ip := net.ParseIP(host)
		named := ip != nil || hostName().MatchString(host)
		if !named || ip.IsUnspecified() || err != nil || number == 0 {
			hint := "for example n1.example.com:6222; with --listen 0.0.0.0:4222, a server listens for others on all interfaces too"
			if strings.Contains(address, "@") { // it may have a password
				return exit.Usage(fmt.Errorf("--%s takes HOST:PORT without a login", flag), "give the password with --peer-password-file")
			}
			return exit.Usage(fmt.Errorf("--%s must be a HOST:PORT that other servers can dial, not %q", flag, address), hint)
		}
	}
	return nil
}

// peerAddresses returns those of all routes and gateways. That of the server's own gateway may be "".
func peerAddresses(c *keydir.Cluster) []string {
	return slices.Concat(c.Routes, slices.Concat(sorted.Values(c.Gateways)...), []string{c.Gateway})
}

// distinctAddresses refuses an address that stands for two listeners.
func distinctAddresses(c *keydir.Cluster, o keydir.ServerOptions) error {
	all := append(peerAddresses(c), net.JoinHostPort(o.Host, strconv.Itoa(o.Port)))
	slices.Sort(all)
	for i, address := range all[1:] {
		if address == all[i] {
			return exit.Usage(fmt.Errorf("%s is given for two listeners", address), "list each server once; clients, routes and gateways each need a port of their own")
		}
	}
	return nil
}

// checkLayout refuses servers that can form two JetStream groups, or none. own is the size of the server's cluster. Every other server
// is taken to list as many addresses as this one.
func (f clusterFlags) checkLayout(c *keydir.Cluster, own int) error {
	listed := own
	likely := own
	for _, addresses := range c.Gateways {
		listed += len(addresses)
		likely += max(len(addresses), own)
	}
	servers := cmp.Or(f.TotalServers, likely)
	if servers < listed || servers > mostServers {
		return exit.Usage(fmt.Errorf("--total-servers must be %d to %d, not %d", listed, mostServers, servers), "list one address for each server")
	}
	votes := layout.Votes(own, listed-own)
	if !layout.CanSplit(slices.Repeat([]int{votes}, servers)) {
		return nil
	}
	hint := "list the address of every server, in --routes and in each --gateway"
	if f.TotalServers == 0 {
		hint += fmt.Sprintf("; if those are all, add --total-servers %d", listed)
	}
	return exit.Refused(fmt.Errorf("%d servers can elect two JetStream leaders, which then delete each other's streams: "+
		"this one lists %d, so it leads with the votes of %d", servers, listed, votes), hint)
}

// checkLogins refuses routes and gateways that admit others than servers.
func (f clusterFlags) checkLogins(a *app.App, c *keydir.Cluster, o keydir.ServerOptions) error {
	remote := func(address string) bool { return address != "" && !onLoopback(address) }
	local := !slices.ContainsFunc(peerAddresses(c), remote) && !net.ParseIP(o.Host).IsUnspecified()
	switch {
	case (f.PeerCert == "") != (f.PeerKey == ""):
		return exit.Usage(errors.New("--peer-cert and --peer-key go together"), "")
	case c.CA == "" && f.PeerCert != "":
		return exit.Usage(errors.New("--peer-cert needs --peer-ca"), "")
	case c.CA != "" && c.Cert == "":
		return exit.Usage(errors.New("--peer-ca needs a certificate of this server"), "add --broker-cert and --broker-key, or --peer-cert and --peer-key")
	case c.Password != "":
	case c.CA != "" && shareCertificate(c.CA, o.ClientCA):
		return exit.Refused(errors.New("--peer-ca also signs the certificates of clients, so each client could join as a server and read every message"),
			"give clients a CA of their own, or add --peer-password-file")
	case c.CA == "" && !local:
		return exit.Usage(errOpenToServers, "add --peer-ca or --peer-password-file")
	case c.CA == "":
		a.WarnOnce("any process on this machine can join the cluster as a server; prevent that with --peer-ca or --peer-password-file")
	}
	return nil
}

func onLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return daemon.Loopback(host)
}

// shareCertificate reports whether two CA files have a certificate in common. The files of another machine are compared by their paths.
func shareCertificate(a, b string) bool {
	others := certificatesIn(b)
	return a == b || slices.ContainsFunc(certificatesIn(a), func(der []byte) bool {
		return slices.ContainsFunc(others, func(other []byte) bool { return bytes.Equal(der, other) })
	})
}

func certificatesIn(path string) (all [][]byte) {
	text, _ := os.ReadFile(path)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, block.Bytes)
	}
	return all
}

// refuseSingleServersStore keeps a server from joining a cluster with the streams that it has stored alone.
func refuseSingleServersStore(store string) error {
	streams := keydir.StreamsOfSingleServer(store)
	if len(streams) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("%s has the streams of a single server, and a member of a cluster deletes them: %s",
		show.Path(store), textfmt.Some(streams, 3)),
		"give each server of the cluster a new --store, and take the streams there with cotalctl space move")
}
