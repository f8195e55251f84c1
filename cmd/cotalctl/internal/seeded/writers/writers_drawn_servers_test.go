//go:build integration

package writers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// drawnNode is a server of a drawnWorld. It keeps its ports over a restart, because the targets remember addresses.
type drawnNode struct {
	*natstest.Server
	name                  string
	port, route, leafPort int
	hub                   *drawnNode // of a leaf node
	ownLogins             bool
}

func (w *drawnWorld) newNode(name string) *drawnNode {
	ports := natstest.FreePorts(w, 3)
	return &drawnNode{name: name, port: ports[0], route: ports[1], leafPort: ports[2]}
}

// sharing returns the servers that take the policy's users.
func (w *drawnWorld) sharing() []*drawnNode {
	if w.leaf == nil || w.leaf.ownLogins {
		return w.cluster
	}
	return append(slices.Clone(w.cluster), w.leaf)
}

// fillResolvers stores accounts for servers that do not run.
func (w *drawnWorld) fillResolvers(nodes []*drawnNode, tokens []string) {
	for _, token := range tokens {
		key := must.Get(jwt.DecodeAccountClaims(token)).Subject
		for _, n := range nodes {
			w.write(n.name+"/resolver/"+key+".jwt", token)
		}
	}
}

func (w *drawnWorld) servedAccounts() []string { return w.readAll("n1/resolver/*.jwt") }

func (w *drawnWorld) loginConfig(n *drawnNode) string {
	operator := "dir/operator.jwt"
	switch {
	case n.ownLogins:
		return "accounts {APP {users: [{user: local, password: pw}]}}\n"
	case w.target == "conf":
		return "include ./auth.conf\n"
	case w.owner != nil:
		operator = nscOperatorFile
	}
	return fmt.Sprintf("operator: %q\nsystem_account: %s\nresolver {type: full, dir: %q, interval: '2s'}\n", w.path(operator),
		must.Get(jwt.DecodeOperatorClaims(w.read(operator))).SystemAccount, w.path(n.name+"/resolver"))
}

func (w *drawnWorld) clusterConfig(n *drawnNode) string {
	text := fmt.Sprintf("jetstream {store_dir: %q}\n", w.path(n.name))
	if w.coreOnly {
		text = ""
	}
	if w.takesLeaves {
		text += fmt.Sprintf("leafnodes {listen: '127.0.0.1:%d', no_advertise: true}\n", n.leafPort)
	}
	if len(w.cluster) == 1 {
		return text
	}
	shared := w.noAdvertise && w.target == "conf" && w.takesLeaves // one address for all hides the servers just as well
	if shared {
		text += fmt.Sprintf("client_advertise: '127.0.0.1:%d'\n", w.cluster[0].port)
	}
	routed := slice.Filter(w.cluster, func(o *drawnNode) bool { return o != n || w.routes == "all" })
	if w.routes == "seed" {
		routed = routed[:1]
	}
	routes := slice.Map(routed, func(o *drawnNode) string { return fmt.Sprintf("'nats://127.0.0.1:%d'", o.route) })
	return text + fmt.Sprintf("cluster {name: c, listen: '127.0.0.1:%d', no_advertise: %t, routes: [%s]}\n", n.route, w.noAdvertise && !shared,
		strings.Join(routes, ", "))
}

// leafConfig joins the leaf node to the policy's account only, so that no request of the system account reaches it.
func (w *drawnWorld) leafConfig() string {
	text := fmt.Sprintf("jetstream {store_dir: %q, domain: leaf}\n", w.path(w.leaf.name))
	if w.target == "conf" {
		return text + fmt.Sprintf("leafnodes {remotes: [{url: 'nats://uplink:pw@127.0.0.1:%d', account: APP}]}\n", w.leaf.hub.leafPort)
	}
	const creds = "creds/uplink.one.creds"
	account := "APP"
	if !w.leaf.ownLogins {
		token := must.Get(jwt.ParseDecoratedJWT([]byte(w.read(creds))))
		account = must.Get(jwt.DecodeUserClaims(token)).IssuerAccount
	}
	return text + fmt.Sprintf("leafnodes {remotes: [{url: 'nats://127.0.0.1:%d', credentials: %q, account: %s}]}\n", w.leaf.hub.leafPort,
		w.path(creds), account)
}

// rig.StartNode writes a configuration only once, because apply --conf may change it.
func (w *drawnWorld) startNode(n *drawnNode, links string) {
	file := n.name + ".conf"
	if n.Server == nil {
		w.write(file, fmt.Sprintf("server_name: %s\nlisten: '127.0.0.1:%d'\nmax_control_line: 65536\n", n.name, n.port)+w.loginConfig(n)+links)
	}
	n.Server = natstest.Run(w, natstest.Must(server.ProcessConfigFile(w.path(file)))(w))
}

func (w *drawnWorld) startServers() {
	for _, n := range w.cluster {
		w.startNode(n, w.clusterConfig(n))
	}
	const routesToAPeer = 4 // a pool of three, and one for the system account
	for _, n := range w.cluster {
		natstest.Until(w, "the routes of "+n.name, func() bool {
			return n.NumRoutes() == routesToAPeer*(len(w.cluster)-1) && w.reachesAll(n)
		})
	}
	natstest.HastenElection(w, slice.Map(w.cluster, func(n *drawnNode) *natstest.Server { return n.Server }))
	if w.leaf != nil {
		w.startLeaf()
	}
}

// reachesAll reports whether a server would pass a system request on to each of its peers.
func (w *drawnWorld) reachesAll(n *drawnNode) bool {
	return !slices.ContainsFunc(w.cluster, func(o *drawnNode) bool {
		return !n.SystemAccount().SubscriptionInterest("$SYS.REQ.SERVER." + o.ID() + ".VARZ")
	})
}

func (w *drawnWorld) startLeaf() {
	w.startNode(w.leaf, w.leafConfig())
	w.awaitLeaf()
}

func (w *drawnWorld) awaitLeaf() {
	natstest.Until(w, "the link of the leaf node", func() bool { return w.leaf.NumLeafNodes() == 1 && w.leaf.hub.NumLeafNodes() == 1 })
}

func (w *drawnWorld) stopServers() {
	if w.leaf != nil {
		w.leaf.Stop()
	}
	for _, n := range w.cluster {
		n.Stop()
	}
}
