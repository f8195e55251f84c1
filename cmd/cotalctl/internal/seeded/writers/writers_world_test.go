//go:build integration

package writers

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// writerShape is how a world's servers are joined. Commands connect to the first.
type writerShape struct {
	name     string
	clusters []string // of each server; "" for none
	caches   []int    // the servers with a cache resolver
	leaf     bool     // the second server is a leaf node of the first
	away     [][]int  // the servers that may be away together
}

var writerShapes = []writerShape{
	{name: "one", clusters: []string{""}},
	{name: "cluster", clusters: []string{"c", "c", "c"}, away: [][]int{{2}}},
	{name: "caches", clusters: []string{"c", "c", "c"}, caches: []int{1, 2}, away: [][]int{{2}}},
	{name: "gateways", clusters: []string{"east", "east", "west", "west"}, away: [][]int{{2, 3}, {3}}},
	{name: "leaf", clusters: []string{"", ""}, leaf: true, away: [][]int{{1}}},
}

type writerNode struct {
	*natstest.Server
	name, cluster, store, config string
	port, route, gateway         int
}

func (n *writerNode) start(w *writerWorld) {
	opts := &server.Options{}
	must.OK(opts.ProcessConfigString(n.config))
	opts.PidFile, opts.PortsFileDir = "", ""
	n.Server = natstest.Run(w, opts)
}

// writerWorld is a directory with a spare copy, its servers, and what is known of its users.
type writerWorld struct {
	*testing.T
	dice  *rand.Rand
	shape writerShape
	nodes []*writerNode
	lanes []*writerLane
	log   []string

	home, dir, spare, policy string
	byProvision              bool     // the policy is the contract of provision space, and not applied
	earlier                  []string // account JWTs since the last rotation of the system account
	histories, minted, began int

	wide                       bool // the policy has its one changing grant
	users                      []*writerUser
	listed, service, foreigner *writerUser
	listedName                 int

	faults            bool // in this history a command has failed, or something else has changed the servers
	unsteady          bool // in this history a key is removed
	spareIsSpent      bool // it is locked out, or has a revocation that it would push in a later history
	calloutUnfinished bool
	wantsForeigner    bool
}

func newWriterWorld(t *testing.T, shape writerShape, dice *rand.Rand) *writerWorld {
	home := t.TempDir()
	w := &writerWorld{T: t, dice: dice, shape: shape, home: home, dir: filepath.Join(home, "main"), spare: filepath.Join(home, "spare"),
		policy: filepath.Join(home, "shop.yaml"), wide: true, byProvision: dice.IntN(3) == 0}
	w.writePolicy(w.wide)
	must.OK(os.WriteFile(filepath.Join(home, "logins.yaml"), []byte("logins: shop\ncontract: shop.yaml\n"+
		"issuers: {site: {bearers: [{name: gus, sha256: \""+strings.Repeat("a", 64)+"\"}]}}\nrules: [{id: WEB, issuer: site, profile: web}]\n"), 0o600))
	if w.byProvision {
		w.must("provision", "space", "shop", "--contract", w.policy, "--dir", w.dir)
	} else {
		w.must("apply", w.policy, "--yes", "--dir", w.dir, "--out", w.out())
	}
	for i, cluster := range shape.clusters {
		ports := natstest.FreePorts(t, 3)
		w.nodes = append(w.nodes, &writerNode{name: fmt.Sprint("n", i+1), cluster: cluster, store: t.TempDir(), port: ports[0], route: ports[1],
			gateway: ports[2]})
	}
	w.must("mint", "uplink", "--dir", w.dir, "-o", filepath.Join(home, "uplink.creds"))
	w.configure()
	for _, n := range w.nodes {
		n.start(w)
	}
	w.awaitLinks()
	for range 3 {
		w.lanes = append(w.lanes, newWriterLane(t, fmt.Sprint("127.0.0.1:", w.nodes[0].port)))
	}
	w.calloutUnfinished, w.spareIsSpent = true, true
	w.converge()
	return w
}

var writerResolver = regexp.MustCompile(`(?s)type: full\n(  dir: [^\n]*\n).*?}`)

// configure prints each server's configuration, for its next start.
func (w *writerWorld) configure() {
	for i, n := range w.nodes {
		text, _ := rig.Command(w, 0, "broker", "config", "--dir", w.dir, "--name", n.name, "--listen", fmt.Sprint("127.0.0.1:", n.port), "--store", n.store)
		resolver := "type: full\n${1}interval: \"200ms\"}"
		if slices.Contains(w.shape.caches, i) {
			resolver = "type: cache\n${1}ttl: \"1h\"}"
		}
		n.config = writerResolver.ReplaceAllString(text, resolver) + w.links(n) + "authorization {timeout: 60}\n" // a login may stand at its gate
	}
}

func (w *writerWorld) links(n *writerNode) (text string) {
	urls := func(cluster string, port func(*writerNode) int) string {
		members := slice.Filter(w.nodes, func(o *writerNode) bool { return o.cluster == cluster })
		return strings.Join(slice.Map(members, func(o *writerNode) string { return fmt.Sprintf("'nats://127.0.0.1:%d'", port(o)) }), ", ")
	}
	switch {
	case w.shape.leaf && n == w.nodes[0]:
		return fmt.Sprintf("leafnodes {listen: '127.0.0.1:%d'}\n", n.route)
	case w.shape.leaf:
		return fmt.Sprintf("leafnodes {remotes: [{url: 'nats://127.0.0.1:%d', credentials: %q, account: %s}]}\n", w.nodes[0].route,
			filepath.Join(w.home, "uplink.creds"), must.Get(must.Get(keydir.Open(w.dir)).Account("shop", "")).Public)
	case n.cluster == "":
		return ""
	}
	text = fmt.Sprintf("cluster {name: %s, listen: '127.0.0.1:%d', no_advertise: true, routes: [%s]}\n", n.cluster, n.route,
		urls(n.cluster, func(o *writerNode) int { return o.route }))
	if slices.Contains(w.shape.clusters, "west") {
		server.SetGatewaysSolicitDelay(100 * time.Millisecond)
		gateway := func(o *writerNode) int { return o.gateway }
		text += fmt.Sprintf("gateway {name: %s, listen: '127.0.0.1:%d', gateways: [{name: east, urls: [%s]}, {name: west, urls: [%s]}]}\n",
			n.cluster, n.gateway, urls("east", gateway), urls("west", gateway))
	}
	return text
}

func (w *writerWorld) running() []*writerNode {
	return slice.Filter(w.nodes, func(n *writerNode) bool { return n.Running() })
}

// awaitLinks waits until the servers that run are joined, and have noticed those that do not.
func (w *writerWorld) awaitLinks() {
	if w.shape.clusters[0] == "" {
		return
	}
	natstest.Await(w, func() string {
		for _, n := range w.running() {
			own, inbound := 0, 0
			for _, o := range w.running() {
				if o.cluster == n.cluster {
					own++
					inbound += len(slices.Concat(slices.Collect(maps.Values(must.Get(o.Gatewayz(nil)).InboundGateways))...))
				}
			}
			others := len(w.running()) - own
			if n.NumRemotes() != own-1 || n.NumRoutes() != 4*(own-1) || n.NumOutboundGateways() != min(1, others) || inbound != others {
				return "the links of " + n.name
			}
		}
		return ""
	})
	if len(w.running()) == len(w.nodes) {
		natstest.HastenElection(w, slice.Map(w.nodes, func(n *writerNode) *natstest.Server { return n.Server }))
	}
	d := must.Get(keydir.Open(w.dir))
	nc := rig.ConnectWith(w.T, w.nodes[0].ClientURL(), must.Get(space.SystemCredsFor(d, []string{"$SYS.REQ.SERVER.PING.VARZ"})))
	defer nc.Close()
	natstest.Until(w, "all servers to answer", func() bool {
		sub := must.Get(nc.SubscribeSync(nc.NewInbox()))
		must.OK(nc.PublishRequest("$SYS.REQ.SERVER.PING.VARZ", sub.Subject, nil))
		return !slices.ContainsFunc(w.running(), func(*writerNode) bool {
			_, err := sub.NextMsg(time.Second)
			return err != nil
		})
	})
}

func (w *writerWorld) out() string { return filepath.Join(w.home, "creds") }

func (w *writerWorld) writePolicy(wide bool) {
	web, ops, users := "", "", ""
	if wide {
		web, ops = ", "+changingGrants["web"], ", "+changingGrants["ops"]
	}
	if w.applies() {
		users = fmt.Sprintf("users: {web: [stays, too, u%d]}\n", w.listedName)
	}
	must.OK(os.WriteFile(w.policy, fmt.Appendf(nil, "policy: shop\nprofiles:\n  web: {publish: [orders.create%s]}\n"+
		"  ops: {account: system, request: [$SYS.REQ.SERVER.PING.IDZ%s]}\n  uplink: {connection_types: [leafnode], publish: meters.>}\n%s",
		web, ops, users), 0o600))
}

func (w *writerWorld) applyArgs(url string) []string {
	if w.byProvision {
		return w.on(url, "provision", "space", "shop")
	}
	return w.on(url, "apply", w.policy, "--yes", "--out", w.out())
}

func (w *writerWorld) calloutArgs(url string, more ...string) []string {
	return append(w.on(url, "callout", "provision", filepath.Join(w.home, "logins.yaml"), "--yes", "--out", filepath.Join(w.home, "callout")), more...)
}

// converge is the one apply that ends a history. What an interrupted command owes beyond the accounts, it runs again.
func (w *writerWorld) converge() {
	url := w.nodes[0].ClientURL()
	w.writePolicy(w.wide)
	if w.wantsForeigner && !w.faults {
		w.addForeigner()
	}
	w.must(w.applyArgs(url)...)
	if w.calloutUnfinished {
		w.must(w.calloutArgs(url)...)
		w.calloutUnfinished = false
		w.addService()
	}
	d := must.Get(keydir.Open(w.dir))
	if _, has := must.Get(d.Space("shop")).ScopedKey("web"); !has || w.byProvision && w.unsteady {
		w.must(w.on(url, "provision", "scoped", "web")...)
	}
	if w.applies() && (w.listed == nil || w.listed.state != admitted) {
		w.addListed()
	}
	if w.unsteady {
		w.earlier = nil
		w.configure()
	}
	w.earlier = append(w.earlier[max(0, len(w.earlier)-9):], must.Get(d.JWTs())[1:]...)
}

func (w *writerWorld) copyDirectory() {
	w.note("the spare copy is made anew")
	must.OK(os.RemoveAll(w.spare))
	must.OK(filepath.WalkDir(w.dir, func(path string, e os.DirEntry, err error) error {
		to := w.spare + strings.TrimPrefix(path, w.dir)
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return os.Mkdir(to, 0o700)
		}
		return os.WriteFile(to, must.Get(os.ReadFile(path)), 0o600)
	}))
	w.spareIsSpent = false
}

// push is another program's push to the first server and those that are joined with it.
func (w *writerWorld) push(token string) {
	nc := rig.ConnectWith(w.T, w.nodes[0].ClientURL(), must.Get(space.SystemCredsFor(must.Get(keydir.Open(w.dir)), []string{"$SYS.REQ.CLAIMS.UPDATE"})))
	defer nc.Close()
	joined := len(w.nodes)
	if w.shape.leaf {
		joined = 1
	}
	natstest.Push(w, nc, token, joined)
}

func (w *writerWorld) run(args ...string) (code int, said string) {
	var out natstest.Log
	code = runs("", args...)(&out)
	w.note("%s exits with %d\n%s", strings.Join(args[:2], " "), code, out.String())
	return code, out.String()
}

func (w *writerWorld) must(args ...string) string {
	code, said := w.run(args...)
	if code != 0 {
		w.fail("5: %s must succeed", args[0])
	}
	return said
}

func (w *writerWorld) note(format string, args ...any) {
	w.log = append(w.log, strings.TrimSpace(fmt.Sprintf(format, args...)))
}

func (w *writerWorld) fail(format string, args ...any) {
	w.Fatalf("%s\nFAILED in history %d: %s", strings.Join(w.log, "\n"), w.histories-1, fmt.Sprintf(format, args...))
}

// judgeAccounts compares what each server enforces with the directory. Now and then it checks that a second apply changes nothing.
func (w *writerWorld) judgeAccounts() {
	d := must.Get(keydir.Open(w.dir))
	tokens := must.Get(d.JWTs())
	if w.histories%4 == 0 {
		said := w.must(w.applyArgs(w.nodes[0].ClientURL())...)
		if !strings.Contains(said, "nothing to") || !slices.Equal(tokens, must.Get(d.JWTs())) {
			w.fail("5: a second apply changes something")
		}
	}
	for _, token := range tokens[1:] {
		c := must.Get(jwt.DecodeAccountClaims(token))
		for _, n := range w.nodes {
			_, unknown := n.LookupAccount(c.Subject)
			held, err := n.Accountz(&server.AccountzOptions{Account: c.Subject})
			if err := cmp.Or(unknown, err); err != nil || held.Account.Jwt != token {
				w.fail("5: after one apply, %s does not have the directory's account %s (%v)", n.name, c.Name, err)
			}
		}
	}
}
