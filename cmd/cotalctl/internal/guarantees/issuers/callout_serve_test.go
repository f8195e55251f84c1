//go:build integration && unix

package issuers

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const servedBearer = "a-bearer-of-alice-that-is-long-enough"

type servedLine struct{ Msg, Metrics string }

type servedProcess struct {
	*exec.Cmd
	t       *testing.T
	lines   chan servedLine
	metrics string
	log     io.Closer
}

func startServed(t *testing.T, dir, watch string) *servedProcess {
	p := &servedProcess{t: t, lines: make(chan servedLine, 1<<16),
		Cmd: exec.CommandContext(t.Context(), "cotalctl", "callout", "serve", "logins.yaml", "--metrics", "127.0.0.1:0", "--watch", watch)}
	p.Dir = dir
	log, err := p.StderrPipe()
	if err == nil {
		err = p.Start()
	}
	natstest.OK(t, err)
	p.log = log
	t.Cleanup(func() { _ = p.Wait() })
	go func() {
		for lines := bufio.NewScanner(log); lines.Scan(); {
			line := servedLine{Msg: lines.Text()}
			_ = json.Unmarshal(lines.Bytes(), &line) // a line that is not JSON stays in Msg
			p.lines <- line
		}
	}()
	p.metrics = p.await("ready").Metrics
	return p
}

// await reads the log up to a message. Only admitted logins may come before it.
func (p *servedProcess) await(message string) (line servedLine) {
	p.t.Helper()
	for deadline := time.After(natstest.Patience); line.Msg != message; {
		select {
		case line = <-p.lines:
			if line.Msg != message && line.Msg != "admitted" {
				p.t.Fatalf("got %q, want %q", line.Msg, message)
			}
		case <-deadline:
			p.t.Fatalf("%q was not logged", message)
		}
	}
	return line
}

func (p *servedProcess) send(signal os.Signal) {
	natstest.OK(p.t, p.Process.Signal(signal))
}

// servedLoad logs in from several clients until stop is called, which returns the number of refusals.
func servedLoad(t *testing.T, dir, url string, clients int) (stop func() int) {
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	var refused atomic.Int32
	sentinel := nats.UserCredentials(filepath.Join(dir, "callout", "sentinel.creds"))
	for range clients {
		group.Go(func() {
			for ctx.Err() == nil {
				conn, err := nats.Connect(url, sentinel, nats.Token(servedBearer), nats.Timeout(time.Minute))
				if conn.Close(); err != nil {
					refused.Add(1)
				}
			}
		})
	}
	return func() int { cancel(); group.Wait(); return int(refused.Load()) }
}

// servedSpace applies a policy, provisions its callout and starts the broker.
func servedSpace(t *testing.T) (dir, url string) {
	dir = t.TempDir()
	rig.Paste(t, dir, fmt.Sprintf(`echo '{policy: shop, profiles: {web: {publish: news, subscribe: news}}}' > shop.yaml
echo '{logins: shop, issuers: {site: {bearers: [{name: alice, sha256: "%x"}]}},
  rules: [{id: WEB, issuer: site, when: {sub: alice}, profile: web}]}' > logins.yaml
cotalctl apply shop.yaml --yes
cotalctl callout provision logins.yaml --yes`, sha256.Sum256([]byte(servedBearer))))
	return dir, rig.RunBroker(t, dir, "cotalctl broker run --listen 127.0.0.1:-1")
}

func TestCalloutServe(t *testing.T) {
	t.Parallel()
	dir, url := servedSpace(t)
	watching, signalled := startServed(t, dir, "20ms"), startServed(t, dir, "0")
	for _, path := range []string{"/healthz", "/readyz", "/metrics"} {
		response, err := http.Get("http://" + watching.metrics + path)
		if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("%s: got %v, %v", path, response, err)
		}
	}
	stop := servedLoad(t, dir, url, 4)
	rig.Paste(t, dir, "echo '{policy: shop, profiles: {web: {publish: news, subscribe: [news, more]}}}' > shop.yaml\n"+
		"cotalctl apply shop.yaml --yes --timeout 2s || [ $? = 3 ]") // one instance has not had its signal
	watching.await("reloaded")
	signalled.send(syscall.SIGHUP)
	signalled.await("reloaded")
	signalled.await("admitted")
	signalled.send(syscall.SIGTERM)
	signalled.await("drained")
	if err := signalled.Wait(); err != nil {
		t.Errorf("after SIGTERM: %v", err)
	}
	startServed(t, dir, "0").await("admitted")
	if refused := stop(); refused != 0 {
		t.Errorf("got %d refusals, want none", refused)
	}
}

func TestCalloutServeKilled(t *testing.T) {
	t.Parallel()
	const clients = 8
	dir, url := servedSpace(t)
	startServed(t, dir, "0")
	victim, stop := startServed(t, dir, "0"), servedLoad(t, dir, url, clients)
	victim.await("admitted")
	victim.send(syscall.SIGKILL)
	startServed(t, dir, "0").await("admitted")
	if refused := stop(); refused > clients {
		t.Errorf("got %d refusals, want at most the %d logins that were under way", refused, clients)
	}
}

func TestCalloutServeOutlivesFailingPolicyAndClosedLog(t *testing.T) {
	t.Parallel()
	dir, url := servedSpace(t)
	rig.Paste(t, dir, "sed -i.bak 's/logins: shop,/& contract: shop.yaml,/' logins.yaml")
	p := startServed(t, dir, "0")
	rig.Paste(t, dir, "echo '{policy: shop, profiles: {web: {publish: news}}, tests: {web: {cannot: [publish news]}}}' > shop.yaml\n"+
		"cotalctl callout check logins.yaml 2>&1 | grep 'test failed'")
	p.send(syscall.SIGHUP)
	p.await("reload failed")
	p.log.Close()
	for range 3 {
		conn, err := natstest.Dial(url, nats.UserCredentials(filepath.Join(dir, "callout", "sentinel.creds")), nats.Token(servedBearer))
		if conn.Close(); err != nil {
			t.Fatal(err)
		}
	}
	p.send(syscall.SIGTERM)
	if err := p.Wait(); err != nil {
		t.Errorf("after SIGTERM: %v", err)
	}
}

func TestCalloutServeReplacedKeys(t *testing.T) {
	t.Parallel()
	dir, _ := servedSpace(t)
	rig.Paste(t, dir, "cp callout/keys.json old\ncotalctl callout provision logins.yaml --rotate --yes")
	serve := exec.CommandContext(t.Context(), "cotalctl", "callout", "serve", "logins.yaml", "--keys", "old")
	serve.Dir = dir
	if out, err := serve.CombinedOutput(); serve.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), " keys") {
		t.Errorf("got %v, %s, want exit code 1 and a message about the keys", err, out)
	}
}
