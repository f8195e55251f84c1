//go:build integration

package writers

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// drawnTargets take turns by seed. A guest is a directory under the operator of an nsc store.
var drawnTargets = []string{"dir", "conf", "nsc", "guest"}

// drawnWorld is a deployment that a seed has chosen. Only commands change its target, and real logins judge them:
//
//  1. From the moment when a removal exits with 0, no server admits its user.
//  2. All other users work, also after a restart.
//  3. On healthy servers every removal exits with 0, and the doctor says FIT.
//  4. A command that cannot confirm a server, or whose key is not trusted, exits with 3 and names it.
type drawnWorld struct {
	*testing.T
	dice         *rand.Rand
	target, home string
	log          natstest.Log

	cluster                  []*drawnNode // commands connect to the first
	leaf                     *drawnNode   // nil until it joins
	noAdvertise, takesLeaves bool
	owner                    *nscOwner // nil without an nsc store

	stays, listed drawnUser
	routes        string // whom each server's routes name: all, the others, or a seed
	coreOnly      bool   // the servers have no JetStream
	serial        int    // of the last user's name

	mu      sync.Mutex
	removed []drawnUser // in the order in which their commands exited with 0
}

func newDrawnWorld(t *testing.T, seed uint64) *drawnWorld {
	w := &drawnWorld{T: t, dice: rand.New(rand.NewPCG(seed, 0)), target: drawnTargets[seed%uint64(len(drawnTargets))], home: t.TempDir()}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(w.log.String())
		}
	})
	for i := range []int{1, 3, 3}[w.dice.IntN(3)] {
		w.cluster = append(w.cluster, w.newNode(fmt.Sprint("n", i+1)))
	}
	w.noAdvertise = w.dice.IntN(2) == 0
	w.takesLeaves = w.dice.IntN(3) > 0
	w.coreOnly = seed%5 == 4
	w.routes = []string{"all", "others", "seed"}[seed/uint64(len(drawnTargets))%3]
	w.note("target %s, servers: %d, routes: %s, no_advertise: %t, leaf listener: %t", w.target, len(w.cluster), w.routes, w.noAdvertise, w.takesLeaves)
	w.writePolicy()
	w.prepareTarget()
	w.startServers()
	w.firstRun()
	w.judge("after the first run")
	return w
}

// prepareTarget writes what the servers need to start.
func (w *drawnWorld) prepareTarget() {
	switch w.target {
	case "dir":
		w.succeed(w.applyArgs("--offline")...)
		w.fillResolvers(w.cluster, []string{w.read("dir/system.jwt"), w.read("dir/spaces/shop/account.jwt")})
	case "conf":
		w.write("auth.conf", "accounts {\n  APP {users: [{user: uplink, password: pw}]}\n  SYS {users: [{user: sys, password: pw}]}\n}\nsystem_account: SYS\n")
	default:
		w.owner = newNscOwner(w)
		w.fillResolvers(w.cluster, w.owner.accounts())
	}
}

// firstRun brings the policy to the servers. Only a configuration with no_advertise is given all addresses, and only this once.
func (w *drawnWorld) firstRun() {
	named := w.cluster[:1]
	var stated []string
	if w.target == "conf" && w.noAdvertise && len(w.cluster) > 1 {
		named = w.cluster
		if code, _ := w.run(w.cluster, w.applyArgs(w.serverFlags(named[:2]...)...)...); code != 3 {
			w.Fatalf("with two of three addresses: got exit %d, want 3", code)
		}
		if w.routes == "seed" {
			stated = []string{"--servers", "3"}
		}
	}
	if w.target == "guest" {
		w.succeed(slices.Concat([]string{"provision", "space", "shop", "--contract", w.path("shop.yaml"), "--operator", "acme"},
			w.targetFlags(), w.storeFlags(), w.serverFlags(named...))...)
		w.stays = w.mint("web", "stays")
		w.mint("uplink", "one")
		return
	}
	w.succeed(w.applyArgs(append(stated, w.serverFlags(named...)...)...)...)
	w.stays = w.user("web.stays")
	w.listed = w.user("web.u0")
}

func (w *drawnWorld) hasDirectory() bool { return w.target == "dir" || w.target == "guest" }

func (w *drawnWorld) writePolicy() {
	uplink := "standard" // the doctor fails for a profile without a listener
	if w.takesLeaves {
		uplink = "leafnode"
	}
	text := "policy: shop\nprofiles:\n  web: {publish: news}\n  uplink: {connection_types: [" + uplink + "], publish: news, subscribe: news}\n"
	if w.target != "guest" {
		text += fmt.Sprintf("users: {web: [stays, u%d], uplink: [one]}\n", w.serial)
	}
	w.write("shop.yaml", text)
}

func (w *drawnWorld) storeFlags() []string {
	return []string{"--nsc-store", w.path("stores"), "--nsc-keys", w.path("keys")}
}

func (w *drawnWorld) targetFlags() []string {
	switch w.target {
	case "conf":
		return []string{"--conf", w.path("n1.conf")}
	case "nsc":
		return append(w.storeFlags(), "--nsc", "acme/APP")
	}
	return []string{"--dir", w.path("dir")}
}

// rig.ServerFlags names some servers, or else the first one. A configuration has that address itself.
func (w *drawnWorld) serverFlags(named ...*drawnNode) []string {
	flags := []string{"--timeout", rig.Patience.String()}
	switch {
	case len(named) > 0:
		return append(flags, "--server", strings.Join(slice.Map(named, (*drawnNode).ClientURL), ","))
	case w.target == "conf":
		return flags
	}
	return append(flags, "--server", w.cluster[0].ClientURL())
}

func (w *drawnWorld) applyArgs(more ...string) []string {
	args := []string{"apply", w.path("shop.yaml"), "--yes", "--out", w.path("creds")}
	if w.target == "conf" { // the reloads have ended before the wait begins
		args = append(args, "--account", "APP", "--wait", "100ms")
	}
	return slices.Concat(args, w.targetFlags(), more)
}

// run runs a command, and reloads some servers if it asks for that.
func (w *drawnWorld) run(reloaded []*drawnNode, args ...string) (code int, said string) {
	var out natstest.Log
	if w.target != "conf" {
		reloaded = nil
	}
	reloader := natstest.Reloader(w, slice.Map(reloaded, func(n *drawnNode) *server.Server { return n.Server.Server })...)
	began := time.Now()
	code = runs("", args...)(io.MultiWriter(&out, reloader))
	w.note("$ %s\n%sexit %d after %v", strings.Join(args, " "), out.String(), code, time.Since(began).Round(time.Millisecond))
	return code, out.String()
}

func (w *drawnWorld) succeed(args ...string) {
	if code, _ := w.run(w.sharing(), args...); code != 0 {
		w.Fatalf("3: %s: got exit %d, want 0", args[0], code)
	}
}

func (w *drawnWorld) note(format string, args ...any) {
	fmt.Fprintln(&w.log, strings.ReplaceAll(fmt.Sprintf(format, args...), w.home, "."))
}

func (w *drawnWorld) path(name string) string { return filepath.Join(w.home, name) }

func (w *drawnWorld) read(name string) string {
	return string(natstest.Must(os.ReadFile(w.path(name)))(w))
}

func (w *drawnWorld) write(name, text string) {
	must.OK(os.MkdirAll(filepath.Dir(w.path(name)), 0o700))
	must.OK(os.WriteFile(w.path(name), []byte(text), 0o600))
}

func (w *drawnWorld) readAll(pattern string) []string {
	return slice.Map(must.Get(filepath.Glob(w.path(pattern))), func(file string) string { return string(must.Get(os.ReadFile(file))) })
}
