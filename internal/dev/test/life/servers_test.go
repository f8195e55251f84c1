//go:build integration && long && linux

package life_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// server is one nats-server on loopback. Its process is nil while it is down.
type server struct {
	name                 string
	port, route, monitor int
	process              *exec.Cmd
}

func (s *server) url() string { return fmt.Sprintf("nats://127.0.0.1:%d", s.port) }

func (s *server) kill() {
	if s.process != nil {
		s.process.Process.Kill()
		s.process.Wait()
		s.process = nil
	}
}

var monitoring = http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// get reads a page of a monitoring port, and reports whether its status was OK. It decodes the page unless into is nil.
func get(port int, page string, into any) bool {
	reply, err := monitoring.Get(fmt.Sprintf("http://127.0.0.1:%d/%s", port, page))
	if err != nil {
		return false
	}
	defer reply.Body.Close()
	return reply.StatusCode == http.StatusOK && (into == nil || json.NewDecoder(reply.Body).Decode(into) == nil)
}

// routesPerPeer is nats-server's default: a pool of three, and one for the system account. They connect one by one.
const routesPerPeer = 4

// ready reports whether the server has all routes to its running peers, and JetStream works.
func (s *server) ready(peers int) bool {
	var routes struct {
		Count int `json:"num_routes"`
	}
	return get(s.monitor, "healthz", nil) && get(s.monitor, "routez", &routes) && routes.Count == peers*routesPerPeer
}

func (w *world) running() []*server {
	return slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return s.process == nil })
}

func (w *world) allRunning() bool { return len(w.running()) == len(w.servers) }

func (w *world) urls() string {
	var urls []string
	for _, s := range w.servers {
		urls = append(urls, s.url())
	}
	return strings.Join(urls, ",")
}

// wipeServers kills all servers and deletes their stores.
func (w *world) wipeServers() {
	w.killPlane()
	for _, s := range w.servers {
		s.kill()
	}
	must.OK(os.RemoveAll(w.path("servers")))
}

// resolverInterval is how often the manual says that the servers exchange their accounts.
const resolverInterval = 2 * time.Second

// installServers starts the servers on what broker config prints.
func (w *world) installServers() error {
	w.systemReplaced = false
	var routes []string
	for _, s := range w.servers {
		routes = append(routes, fmt.Sprintf("'nats://127.0.0.1:%d'", s.route))
	}
	for _, s := range w.servers {
		store := filepath.Join("..", "servers", s.name)
		r := w.cotalctl("broker", "config", "--name", s.name, "--listen", fmt.Sprintf("127.0.0.1:%d", s.port), "--store", store)
		if r.code != 0 {
			return r.expect(no)
		}
		config := r.stdout + fmt.Sprintf("http: '127.0.0.1:%d'\n", s.monitor)
		if len(w.servers) > 1 {
			config += fmt.Sprintf("cluster { name: c1, listen: '127.0.0.1:%d', routes: [%s] }\n", s.route, strings.Join(routes, ", "))
		}
		writeFile(w.path("servers", s.name+".conf"), config)
	}
	return w.startServers()
}

// startServers starts the servers that are down. In a cluster it then lets the resolvers synchronize, because a server that returns admits
// revoked users until then.
func (w *world) startServers() error {
	if w.allRunning() {
		return nil
	}
	returning := len(w.running()) > 0
	for _, s := range w.servers {
		if s.process == nil {
			w.note("start server %s", s.name)
			cmd := w.command(w.programs.server, "-c", s.name+".conf", "-l", s.name+".log")
			cmd.Dir = w.path("servers")
			must.OK(cmd.Start())
			s.process = cmd
		}
	}
	if err := w.awaitServers(); err != nil || !returning {
		return err
	}
	for range 2 {
		w.clock.jump(resolverInterval)
		time.Sleep(200 * time.Millisecond)
	}
	return w.awaitServers()
}

// awaitServers waits until the running servers are ready. Their time runs faster meanwhile, which shortens elections.
func (w *world) awaitServers() error {
	running, deadline := w.running(), time.Now().Add(time.Minute)
	for _, s := range running {
		for !s.ready(len(running) - 1) {
			if time.Now().After(deadline) {
				log, _ := os.ReadFile(w.path("servers", s.name+".log"))
				return fault{"a server does not become ready", fmt.Sprintf("the log of %s ends with:\n%s", s.name, tail(log))}
			}
			w.clock.jump(200 * time.Millisecond)
		}
	}
	return nil
}

func tail(log []byte) string { return string(log[max(0, len(log)-6000):]) }
