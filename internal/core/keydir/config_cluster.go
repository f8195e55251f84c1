package keydir

import (
	"fmt"
	"net"
	"net/url"
	"path"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// peerUser is the name with which a server logs in at a route or gateway.
const peerUser = "server"

// Cluster has the routes and gateways of a server. Each address is a HOST:PORT at which other servers reach one.
type Cluster struct {
	Name     string
	Route    string              // of this server
	Routes   []string            // of every server of the cluster
	Gateway  string              // of this server; "" without other clusters
	Gateways map[string][]string // of the servers of each other cluster
	Password string              // what servers ask of each other; may be ""

	// With a CA, servers ask each other for a certificate that it has signed. All are absolute paths.
	CA, Cert, Key string

	// The Helm chart makes the routes itself, and takes the three files from a Kubernetes secret.
	Pods   int
	Secret string
}

// InCluster returns the options of a member of a cluster, or with nil of a single server. As a member of ServerOptions, Cluster would be
// public API.
func InCluster(o ServerOptions, c *Cluster) ServerOptions {
	o.cluster = c
	return o
}

// write writes the cluster and gateway blocks. host is that of the client listener: if it stands for all interfaces, they listen there too.
func (c *Cluster) write(b *strings.Builder, host string) {
	var login *url.Userinfo
	if c.Password != "" {
		login = url.UserPassword(peerUser, c.Password)
	}
	c.open(b, "cluster", c.Route, host)
	fmt.Fprintf(b, "  routes: [%s]\n}\n", strings.Join(slice.Map(peerURLs(c.Routes, login), quote), ", "))
	if len(c.Gateways) == 0 {
		return
	}
	c.open(b, "gateway", c.Gateway, host)
	b.WriteString("  gateways: [\n")
	for _, name := range sorted.Keys(c.Gateways) {
		urls := peerURLs(c.Gateways[name], nil) // a gateway logs in with the user and password of its own block
		fmt.Fprintf(b, "    {name: %s, urls: [%s]}\n", quote(name), strings.Join(slice.Map(urls, quote), ", "))
	}
	b.WriteString("  ]\n}\n")
}

// open writes the settings that both blocks have.
func (c *Cluster) open(b *strings.Builder, kind, address, host string) {
	fmt.Fprintf(b, "%s: {\n  name: %s\n", kind, quote(c.Name))
	if net.ParseIP(host).IsUnspecified() {
		_, port, _ := net.SplitHostPort(address)
		fmt.Fprintf(b, "  listen: %s\n  advertise: %s\n", quote(net.JoinHostPort(host, port)), quote(address))
	} else {
		fmt.Fprintf(b, "  listen: %s\n", quote(address))
	}
	if c.Password != "" {
		fmt.Fprintf(b, "  authorization: {user: %s, password: %s}\n", quote(peerUser), quote(c.Password))
	}
	if c.CA != "" { // a server always verifies the certificate of a route or gateway
		fmt.Fprintf(b, "  tls: {cert_file: %s, key_file: %s, ca_file: %s}\n", quote(c.Cert), quote(c.Key), quote(c.CA))
	}
}

func peerURLs(addresses []string, login *url.Userinfo) []string {
	return slice.Map(addresses, func(address string) string {
		return (&url.URL{Scheme: "nats", User: login, Host: address}).String()
	})
}

// addValues adds the cluster to the values below the chart's key "config".
func (c *Cluster) addValues(config values) {
	cluster := c.section("cluster", values{"name": c.Name})
	cluster["replicas"] = c.Pods
	if c.Password != "" {
		cluster["routeURLs"] = values{"user": peerUser, "password": c.Password}
	}
	config["cluster"] = cluster
	// Pods have the same names in every Kubernetes cluster. The prefix is there without gateways too, because JetStream takes a renamed
	// server for a new one.
	config["serverNamePrefix"] = c.Name + "-"
	if len(c.Gateways) == 0 {
		return
	}
	remotes := slice.Map(sorted.Keys(c.Gateways), func(name string) values {
		return values{"name": name, "urls": peerURLs(c.Gateways[name], nil)}
	})
	merge := values{"name": c.Name, "gateways": remotes}
	if c.Gateway != "" {
		merge["advertise"] = c.Gateway
	}
	if c.Password != "" {
		merge["authorization"] = values{"user": peerUser, "password": c.Password}
	}
	config["gateway"] = c.section("gateway", merge)
}

// section returns the values that the chart has for both kinds of listener.
func (c *Cluster) section(kind string, merge values) values {
	section := values{"enabled": true, "merge": merge}
	if c.Secret != "" {
		mounted := path.Join("/etc/nats-certs", kind)
		section["tls"] = values{"enabled": true, "secretName": c.Secret, "dir": mounted, "merge": values{"ca_file": path.Join(mounted, "ca.crt")}}
	}
	return section
}
