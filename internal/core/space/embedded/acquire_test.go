//go:build integration

package embedded_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// anyPort writes a configuration outside the directory, so that server.conf does not reveal the server's port.
func anyPort(t *testing.T, d *keydir.Dir) string {
	t.Helper()
	text, err := d.ServerConfig(keydir.ServerOptions{Port: -1, ServerName: "site-1"})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "k.conf")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// No second broker starts while a stock server runs on the directory, whatever its port. Killing that server frees the stores. A stock
// server does not start while an embedded one runs.
func TestStockServerHoldsDirectory(t *testing.T) {
	d := newDir(t)
	account(t, d, "main", nil)
	config, me := anyPort(t, d), user(t, d, "main")
	for _, tidy := range []bool{false, true} { // kill -9, then SIGTERM
		s := natstest.StartStock(t, config)
		found(t, d, s)
		_, err := embedded.Start(bounded(t), embedded.Options{Dir: d, Config: keydir.ServerOptions{Port: -1}})
		var running *embedded.RunningError
		if !errors.As(err, &running) || running.Running.URL != s.URL() {
			t.Errorf("embedded: got %v, want the server at %s", err, s.URL())
		}
		if tidy {
			s.Stop()
		} else {
			s.Kill()
		}
		if n := len(claimFiles(t, d)); n == 0 {
			t.Error("the server left no file: nothing stale was judged")
		}
		beside(t, config, d, me)
	}
}

// found waits for the server's ports file, which it writes shortly after it is ready.
func found(t *testing.T, d *keydir.Dir, s *natstest.Process) {
	t.Helper()
	held, running, err := d.AcquireBroker(bounded(t), patience)
	if held != nil || running == nil || running.URL != s.URL() || running.PID != s.PID() || running.ServerID == "" {
		t.Fatalf("acquire: got %v, %+v, %v, want the server at %s", held, running, err, s.URL())
	}
}

// beside runs an embedded broker and checks that no stock server starts meanwhile.
func beside(t *testing.T, config string, d *keydir.Dir, me nats.Option) {
	t.Helper()
	e, err := embedded.Start(bounded(t), embedded.Options{Dir: d, Config: keydir.ServerOptions{Port: -1}})
	if err != nil {
		t.Fatalf("after the stock server: %v", err)
	}
	bin, err := binaries.Server()
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(bounded(t), bin, "-c", config).CombinedOutput()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || !strings.Contains(string(out), "Could not write pidfile") || strings.Contains(string(out), "Starting JetStream") {
		t.Errorf("stock server beside an embedded one: got %v\n%s", err, out)
	}
	if n := store(t, connect(t, e.ClientURL(), me)); n == 0 {
		t.Error("the embedded broker stored nothing")
	}
	if err := e.Shutdown(); err != nil {
		t.Error(err)
	}
	if files := claimFiles(t, d); slices.Contains(files, filepath.Join(d.Path(), "nats-server.pid")) {
		t.Errorf("after the embedded broker: %v", files)
	}
}

func claimFiles(t *testing.T, d *keydir.Dir) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(d.Path(), "nats-server*"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}
