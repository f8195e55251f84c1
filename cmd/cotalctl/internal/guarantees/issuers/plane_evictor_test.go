//go:build integration && unix

package issuers

import (
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// evictorSite is a space with a broker and a running plane evictor.
type evictorSite struct {
	t        *testing.T
	dir, url string
	process  *exec.Cmd
	log      natstest.Log
}

func newEvictorSite(t *testing.T) *evictorSite {
	t.Parallel()
	s := &evictorSite{t: t, dir: t.TempDir()}
	rig.Paste(t, s.dir, "cotalctl provision space main\n"+rig.MintEvictor+"\n"+
		"cotalctl mint auth --account space --set uid="+rig.EvictorUID+" -o auth.creds\n"+
		"cotalctl mint observer --set owner=local --set actor=Ann --set credential=C1 -o ann.creds")
	s.url = rig.RunBroker(t, s.dir, "cotalctl broker run --listen 127.0.0.1:-1")
	return s
}

func (s *evictorSite) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("%v\n%s", err, s.log.String())
	}
}

func (s *evictorSite) start(flags string) {
	args := strings.Fields("plane evictor --metrics 127.0.0.1:0 --auth-timeout 1ms --timeout 1m " + flags)
	s.process = exec.CommandContext(s.t.Context(), "cotalctl", args...)
	s.process.Dir, s.process.Stderr = s.dir, &s.log
	s.check(s.process.Start())
	s.t.Cleanup(func() { _ = s.process.Wait() })
	s.log.Await(s.t, `"metrics"`)
}

func (s *evictorSite) dial(file string) *nats.Conn {
	nc, err := natstest.Dial(s.url, nats.UserCredentials(filepath.Join(s.dir, file)), connect.AllowedInbox, nats.NoReconnect(),
		nats.Timeout(time.Minute))
	s.check(err)
	s.t.Cleanup(nc.Close)
	return nc
}

func (s *evictorSite) awaitPage(path, want string) {
	s.t.Helper()
	natstest.Await(s.t, func() string {
		response, err := http.Get("http://" + regexp.MustCompile(`"metrics":"(.*?)"`).FindStringSubmatch(s.log.String())[1] + path)
		s.check(err)
		defer response.Body.Close()
		if body, _ := io.ReadAll(response.Body); !strings.Contains(string(body), want) {
			return path + " lacks " + want + "\n" + s.log.String()
		}
		return ""
	})
}

func (s *evictorSite) change(commands, logged string) {
	rig.Paste(s.t, s.dir, commands)
	s.check(s.process.Process.Signal(syscall.SIGHUP))
	s.log.Await(s.t, logged)
}

func (s *evictorSite) evictAndStop() {
	s.awaitPage("/readyz", "ok")
	ann := s.dial("ann.creds")
	client := evictor.NewClient(s.dial("auth.creds"), "main", wire.Principal{Owner: "local", Actor: "auth"}, rig.EvictorUID)
	rig.AwaitOneListener(s.t, s.dir, s.url, ep.Delivery, "evict-principal") // a replaced session listens until it has drained
	_, err := client.Evict(s.t.Context(), "local.Ann", "credential:C1")
	s.check(err)
	if ann.FlushTimeout(time.Minute) == nil {
		s.t.Error("Ann is still connected")
	}
	s.awaitPage("/metrics", "cotalctl_evictor_evicted_total 1\n")
	s.log.Await(s.t, `"principal":"local.Ann","evicted":1`)
	s.check(s.process.Process.Signal(syscall.SIGTERM))
	s.check(s.process.Wait())
	s.log.Await(s.t, "drained")
}

func TestPlaneEvictor(t *testing.T) {
	s := newEvictorSite(t)
	s.start("")
	s.change("cotalctl rotate system", "credentials renewed")
	s.evictAndStop()
}

func TestPlaneEvictorWithFiles(t *testing.T) {
	s := newEvictorSite(t)
	dir, err := keydir.Open(filepath.Join(s.dir, ".cotal"))
	s.check(err)
	authority, err := dir.Account("main", "authority")
	s.check(err)
	s.start("--dir absent --creds evictor.creds --observer-creds .cotal/creds/membership-observer.creds " +
		"--kicker-creds .cotal/creds/connection-evictor.creds --account " + authority.Public + " --server " + s.url)
	s.change("echo broken > evictor.creds", "credentials not renewed")
	s.evictAndStop()
}

func TestPlaneEvictorExpiry(t *testing.T) {
	s := newEvictorSite(t)
	rig.Paste(t, s.dir, rig.MintEvictor+" --ttl 10s")
	s.start("--creds evictor.creds")
	s.log.Await(t, "a credential expires")
	s.awaitPage("/readyz", "unavailable")
	s.awaitPage("/healthz", "ok")
	s.change(rig.MintEvictor, "credentials renewed")
	s.evictAndStop()
}
