//go:build integration && unix

package issuers

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// directory is what the issuers with a space directory share. By itself it runs no process.
type directory struct{ *site }

func (d directory) target() string { return " --dir " + d.dir + d.reach("") }

func (d directory) applyLine() string {
	switch {
	case d.exported:
		return "provision space shop --contract " + matrixFolder
	case d.matrix:
		return "provision space shop"
	}
	return "apply " + policyFile + " --yes"
}

func (d directory) apply() outcome     { return d.run(d.applyLine() + d.target()) }
func (d directory) doctor() outcome    { return d.run("doctor -o json" + d.target()) }
func (d directory) revokeAll() outcome { return d.run("revoke '*'" + d.target()) }

func (d directory) revoke(p *person) outcome { return d.run("revoke " + p.name + d.target()) }

func (directory) serve()            {}
func (directory) serveAlone(string) {}
func (directory) replica() func()   { return func() {} }

// create makes the directory, without a server.
func (d directory) create(users ...string) {
	d.writeContract(users...)
	d.mustRun(d.applyLine() + " --offline")
}

// bringUp starts the servers. A single one runs on the directory's store, which has the streams already. A leaf node joins last, so that
// no command has seen it.
func (d directory) bringUp(flags string) {
	d.layOut()
	if d.topology == oneServer {
		d.configure(d.near(), d.dir, "")
		d.startServers()
		return
	}
	for _, n := range d.nodes {
		d.configure(n, n.store(), n.place.Links())
	}
	d.startServers()
	natstest.AwaitReady(d.t, serversOf(d.nodes), spaceservers.Users(d.t, d.keys())...)
	d.mustRun(d.applyLine() + flags + d.target())
	if d.topology == withLeaf {
		d.joinLeaf()
	}
}

func (d directory) joinLeaf() {
	d.mustRun("mint uplink -o uplink.creds")
	leaf, hub := d.newLeaf()
	account := natstest.Must(d.keys().Account("shop", ""))(d.t).Public
	remote := fmt.Sprintf("leafnodes {remotes: [{url: 'nats://%s', credentials: %q, account: %s}]}\n", hub, d.path("uplink.creds"), account)
	d.configure(leaf, leaf.store(), remote)
	d.edit(leaf.file(), `jetstream: \{`, "$0 domain: edge,")
	d.startServers()
}

func (d directory) keys() *keydir.Dir { return natstest.Must(keydir.Open(d.path(d.dir)))(d.t) }

// configure writes the file that broker config prints, but does not record the server's address.
func (d directory) configure(n *node, store, links string) {
	options := keydir.ServerOptions{ServerName: n.place.Name, Port: n.place.Port, Store: d.path(store)}
	if d.topology == withLeaf && !n.leaf {
		options.LeafNodes = "127.0.0.1:-1"
	}
	d.write(n.file(), string(natstest.Must(d.keys().ServerConfig(options))(d.t))+links)
}

// mint gives a person one more credential file.
func (d directory) mint(p *person) {
	user := "web --set-id user=" + p.id
	if d.matrix {
		user = "agent --set owner=local --set actor=" + p.id + " --set uid=" + fixedUID
	}
	file := rand.Text() + ".creds"
	d.mustRun("mint " + user + " -o " + file)
	p.held = append(p.held, d.credsIn(file))
	p.files = append(p.files, file)
}

// minter is the path of mint.
type minter struct{ directory }

func (m minter) deploy() {
	m.create()
	m.bringUp("")
}

func (m minter) admit(id string) *person {
	p := m.personOf(id)
	m.mint(p)
	return p
}

func (m minter) remove(p *person) outcome { return m.run("revoke " + p.files[0] + m.target()) }

// lister is the path of listed users. Its policy lists everybody from the start.
type lister struct {
	directory
	admitted map[string]bool
}

// everybody has the ids that the checks use.
var everybody = []string{"alice", "bob", "carol", realID}

const realID = "dora@example.com"

func (l lister) deploy() {
	l.create("web: [" + strings.Join(slice.Map(everybody, subject.Encode), ", ") + "]")
	l.bringUp("")
}

func (l lister) admit(id string) *person {
	p := l.personOf(id)
	listed := "web." + subject.Encode(id)
	if l.admitted[id] {
		l.mustRun(l.applyLine() + " --renew " + listed + l.target())
	}
	l.admitted[id] = true
	file := "creds/" + listed + ".creds"
	p.held = []loginOptions{l.credsIn(file)}
	p.fetch = func() loginOptions {
		if _, err := os.Stat(l.path(file)); err != nil {
			return nil
		}
		return l.credsIn(file)
	}
	return p
}

func (l lister) remove(p *person) outcome {
	l.write(policyFile, strings.Replace(l.read(policyFile), p.id+", ", "", 1))
	return l.apply()
}
