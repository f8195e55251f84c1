//go:build integration && long && linux

package life_test

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// server is one nats-server on loopback. Its process is nil while it is down.
type server struct {
	natstest.Place
	process *exec.Cmd
}

func (s *server) kill() {
	if s.process != nil {
		s.process.Process.Kill()
		s.process.Wait()
		s.process = nil
	}
}

var monitoring = http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// get reads a page of a monitoring port, and reports whether its status was OK.
func get(port int, page string) bool {
	reply, err := monitoring.Get(fmt.Sprintf("http://127.0.0.1:%d/%s", port, page))
	if err != nil {
		return false
	}
	defer reply.Body.Close()
	return reply.StatusCode == http.StatusOK
}

func (w *world) running() []*server {
	return slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return s.process == nil })
}

func (w *world) allRunning() bool { return len(w.running()) == len(w.servers) }

func (w *world) urls() string {
	var urls []string
	for _, s := range w.servers {
		urls = append(urls, s.URL())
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
	for _, s := range w.servers {
		store := filepath.Join("..", "servers", s.Name)
		r := w.cotalctl("broker", "config", "--name", s.Name, "--listen", s.Address(), "--store", store)
		if r.code != 0 {
			return r.expect(no)
		}
		config := natstest.Limited(r.stdout) + s.Links() + fmt.Sprintf("http: '127.0.0.1:%d'\n", s.Monitor)
		writeFile(w.path("servers", s.Name+".conf"), config)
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
			w.note("start server %s", s.Name)
			cmd := w.command(w.programs.server, "-c", s.Name+".conf", "-l", s.Name+".log")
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
	for began := time.Now(); ; w.clock.jump(200 * time.Millisecond) {
		missing := natstest.Unready(w.running())
		if missing == "" {
			return nil
		}
		if time.Since(began) > natstest.Patience {
			for _, s := range w.running() {
				log, _ := os.ReadFile(w.path("servers", s.Name+".log"))
				missing += fmt.Sprintf("\nthe log of %s ends with:\n%s", s.Name, tail(log))
			}
			return fault{"a server does not become ready", missing}
		}
	}
}

func tail(log []byte) string { return string(log[max(0, len(log)-6000):]) }
