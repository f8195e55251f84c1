package natstest

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
)

// Layout says which stock servers StartFleet runs.
type Layout struct {
	Clusters []Cluster // several clusters are joined by gateways
	// FullResolver gives each server a resolver directory that accepts pushes. If false, accounts exist only in the configuration.
	FullResolver bool
	Accounts     []string // further accounts beside SYS and APP
	// Leaf, if "SYS" or "APP", adds a server "leaf" without JetStream that joins the first server in that account.
	Leaf string
	// Edit, when set, returns the configuration that a server gets in place of the one given.
	Edit func(server, config string) string
}

// Fleet is a set of stock servers, each in a process of its own, with one operator. Account is the account APP, with JetStream.
type Fleet struct {
	Clusters [][]*Process // grouped like the layout
	Leaf     *Process     // nil if there is no leaf node
	Account  *Account
	System   *Account

	layout   Layout
	operator *operator
}

// StartProcesses runs a cluster "test" of n stock servers, n1 and so on, as processes. edit, when given, changes the configuration of
// each.
func StartProcesses(t testing.TB, n int, edit ...func(server, config string) string) *Fleet {
	t.Helper()
	return StartFleet(t, Layout{Clusters: []Cluster{{Name: "test", Size: n}}, Edit: func(server, config string) string {
		for _, f := range edit {
			config = f(server, config)
		}
		return config
	}})
}

// StartFleet runs the servers of a layout and returns once they are ready. Servers of a single cluster are named n1, n2 and so on;
// otherwise they are named after their cluster, as in east1.
func StartFleet(t testing.TB, layout Layout) *Fleet {
	t.Helper()
	o := newOperator(t)
	f := &Fleet{Account: o.account(t, "APP"), System: o.system, layout: layout, operator: o}
	for _, name := range layout.Accounts {
		o.account(t, name)
	}
	f.launch(t)
	for _, p := range f.All() {
		OK(t, p.awaitReady())
	}
	f.AwaitReady(t)
	return f
}

// AwaitReady is [AwaitReady] for the servers that run, with all accounts. None may be frozen.
func (f *Fleet) AwaitReady(t testing.TB) {
	t.Helper()
	var users []Creds
	for _, a := range f.operator.accounts {
		if a != f.System {
			users = append(users, a.User(t, jwt.Permissions{}))
		}
	}
	AwaitReady(t, runningNodes(f.All()), users...)
}

// Server returns the server with the given name.
func (f *Fleet) Server(t testing.TB, name string) *Process {
	t.Helper()
	for _, p := range f.All() {
		if p.Name() == name {
			return p
		}
	}
	t.Fatalf("the fleet has no server %q", name)
	return nil
}

// All returns the servers in start order, with the leaf node last.
func (f *Fleet) All() []*Process {
	out := slices.Concat(f.Clusters...)
	if f.Leaf != nil {
		out = append(out, f.Leaf)
	}
	return out
}

// AccountNamed returns the account with the given name.
func (f *Fleet) AccountNamed(t testing.TB, name string) *Account {
	t.Helper()
	for _, a := range f.operator.accounts {
		if a.Claims.Name == name {
			return a
		}
	}
	t.Fatalf("the fleet has no account %q", name)
	return nil
}

// Connect opens a nats.go connection to the server that is closed with the test, with asynchronous errors dropped unless opts set
// a handler.
func (p *Process) Connect(t testing.TB, c Creds, opts ...nats.Option) *nats.Conn {
	t.Helper()
	return connect(t, p.URL(), c, opts...)
}

func (f *Fleet) launch(t testing.TB) {
	t.Helper()
	f.Clusters = make([][]*Process, len(f.layout.Clusters))
	leafPort := FreePorts(t, 1)[0]
	for i, at := range layOut(t, f.layout.Clusters) {
		text := at.Links()
		if f.layout.Leaf != "" && i == 0 {
			text += fmt.Sprintf("leafnodes: { listen: %q }\n", loopback(leafPort))
		}
		f.Clusters[at.cluster] = append(f.Clusters[at.cluster], f.run(t, at, true, text))
	}
	if f.layout.Leaf != "" {
		a := f.AccountNamed(t, f.layout.Leaf)
		at := Places(t, 1)[0]
		at.Name = "leaf"
		f.Leaf = f.run(t, at, false, fmt.Sprintf(
			"leafnodes: { remotes: [{ url: \"nats-leaf://127.0.0.1:%d\", account: %s, credentials: %q }] }\n",
			leafPort, a.PublicKey(), a.leafUser(t).File(t)))
	}
}

// run writes the configuration of one server and starts it.
func (f *Fleet) run(t testing.TB, at Place, jetStream bool, listeners string) *Process {
	t.Helper()
	dir := t.TempDir()
	text := fmt.Sprintf("server_name: %q\nlisten: %q\nmax_control_line: 65536\n", at.Name, at.Address())
	if jetStream {
		text += Limited(fmt.Sprintf("jetstream: { store_dir: %q }\n", filepath.Join(dir, "jetstream")))
	}
	text += fmt.Sprintf("operator: %q\nsystem_account: %s\n", Must(f.operator.claims.Encode(f.operator.key))(t), f.System.PublicKey())
	if f.layout.FullResolver {
		// The long sync interval keeps a server that missed a push out of date.
		text += fmt.Sprintf("resolver: { type: full, dir: %q, allow_delete: false, interval: \"1h\" }\n", filepath.Join(dir, "resolver"))
	} else {
		text += "resolver: MEMORY\n"
	}
	text += "resolver_preload: {\n"
	for _, a := range f.operator.accounts {
		text += fmt.Sprintf("  %s: %q\n", a.PublicKey(), a.JWT(t))
	}
	text += "}\n" + listeners
	if f.layout.Edit != nil {
		text = f.layout.Edit(at.Name, text)
	}
	return startAt(t, at, text)
}
