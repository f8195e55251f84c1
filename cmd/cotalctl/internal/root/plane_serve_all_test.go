//go:build integration && unix

package root

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// hostJob is a process of plane serve --all.
type hostJob struct {
	shellJob
	s      *planeShell
	probes string // URL
}

func (s *planeShell) startHost(flags string) hostJob {
	job := s.start("cotalctl plane serve --all --metrics 127.0.0.1:0 " + flags)
	return hostJob{job, s, "http://" + strings.TrimPrefix(s.await(`"metrics":"[^"]+`, job.output), `"metrics":"`)}
}

func (h hostJob) get(path string) []byte {
	response := cotaltest.Must(http.Get(h.probes + path))(h.s.T)
	defer response.Body.Close()
	return cotaltest.Must(io.ReadAll(response.Body))(h.s.T)
}

func (h hostJob) shows(pattern string) {
	h.s.Helper()
	h.s.await(pattern, func() string { return string(h.get("/statusz")) })
}

func (h hostJob) stop() {
	h.s.ok(h.Process.Signal(syscall.SIGTERM))
	h.s.ends(h.shellJob, 0, "")
}

func (s *planeShell) setAway(name, why string) {
	dir := cotaltest.Must(keydir.Open(filepath.Join(s.work, ".cotal")))(s.T)
	defer cotaltest.Must(dir.Lock(s.Context()))(s.T)()
	s.ok(space.SetAway(&space.Env{Context: s.Context(), Now: time.Now}, dir, name, why))
}

// TestHostServesAllSpaces follows two spaces: "old" has had a plane of its own on the same port, and "acme" comes later.
func TestHostServesAllSpaces(t *testing.T) {
	s := newPlaneShell(t)
	s.run("cotalctl provision space old")
	broker := s.service("cotalctl broker run")
	single := s.service("cotalctl plane serve")
	s.run("cotalctl principal activate ann -o ann.creds --secret-out ann.secret")
	s.setAway("old", "a test")
	s.await(`the space is away`, single.output)
	s.ends(s.start("cotalctl principal show"), 1, "no plane answers")
	s.setAway("old", "")
	s.await(`(?s)the space is back.*"serving"`, single.output)
	address := "--exchange " + strings.TrimPrefix(s.exchange, "http://")
	s.ok(single.Process.Signal(syscall.SIGTERM))
	s.ends(single, 0, "")

	first := s.startHost(address)
	first.shows(`"space":"old","served":true,"exchange":"` + s.exchange + `"`)
	second := s.startHost(address)
	second.shows(`"waiting":true`)
	s.run("cotalctl provision space acme")
	first.shows(`"space":"acme","served":false,"reason":"it has no plane"`)
	s.run("cotalctl plane enable acme")
	first.shows(`"space":"acme","served":true,"exchange":"` + s.exchange + `/spaces/acme"`)
	s.run("cotalctl principal activate bob --space acme -o bob.creds --secret-out bob.secret")
	s.checkSharedExchange()
	s.await(`(?s)cotalctl_services_working{space="acme"} 1.*cotalctl_spaces_served{space="old"} 1.*go_goroutines`,
		func() string { return string(first.get("/metrics")) })

	s.setAway("acme", "a test")
	first.shows(`"reason":"it is away: a test","failures":0},{"space":"old","served":true`)
	s.ends(s.start("cotalctl principal token bob.secret -o x.token --plane "+s.exchange), 1, "none of the spaces that are currently served here")
	s.setAway("acme", "")
	first.shows(`"space":"acme","served":true`)

	first.stop()
	second.shows(`"served":true.*"served":true`)
	if strings.Contains(second.output(), "taking over") {
		t.Errorf("a lease was not released:\n%s", second.output())
	}
	s.ok(broker.Process.Signal(syscall.SIGTERM))
	s.ends(broker, 0, "")
	second.shows(`no broker runs.*no broker runs`)
	s.service("cotalctl broker run")
	second.shows(`"served":true.*"served":true`)
	s.run("cotalctl principal token bob.secret -o bob.token --plane " + s.exchange)
	second.stop()
}

// checkSharedExchange presents a secret, a bearer and a proof of acme at each address.
func (s *planeShell) checkSharedExchange() {
	s.run("cotalctl principal token ann.secret -o ann.token --plane " + s.exchange)
	s.run("cotalctl principal token bob.secret -o bob.token --plane " + s.exchange + "/spaces/acme")
	s.run("cotalctl principal token bob.secret -o bob.token --plane " + s.exchange)
	s.ends(s.start("cotalctl principal token bob.secret -o x.token --plane "+s.exchange+"/spaces/old"), 3, "not issued by this plane")
	user := cotaltest.Must(creds.Parse([]byte(s.read("bob.creds") + "\n")))(s.T).Users[0]
	for path, refused := range map[string]bool{"": false, "/spaces/acme": false, "/spaces/old": true} {
		_, byBearer := api.OpenSession.Call(s.Context(), cotaltest.Must(api.Holder(s.exchange+path, s.read("bob.token"), nil))(s.T), []byte("{}"))
		byProof := exchange.Client{URL: s.exchange + path}.Call(s.Context(), exchange.Prover{User: user, Now: time.Now},
			string(api.OpenSession), api.Done{}, nil)
		for _, err := range []error{byBearer, byProof} { // authentication comes before the empty grant is refused
			if text := fmt.Sprint(err); strings.Contains(text, api.Unauthenticated) != refused || strings.Contains(text, api.Unavailable) {
				s.Errorf("at %q: got %v, want the holder refused: %t", path, err, refused)
			}
		}
	}
}

// TestHostServicesOutlastAShutAccount shuts a space as a move does, and reopens it. Each service must become ready again.
func TestHostServicesOutlastAShutAccount(t *testing.T) {
	t.Parallel()
	const folder = ".cotal/spaces/main/plane/"
	for name, line := range map[string]string{"aep": "aep serve --listen 127.0.0.1:0",
		"cbqs":    "cbqs serve --verbose --listen 127.0.0.1:0 --metrics 127.0.0.1:0",
		"callout": "callout serve " + folder + "logins.yaml --keys " + folder + "keys.json --metrics 127.0.0.1:0"} {
		t.Run(name, func(t *testing.T) {
			s := newPlaneShell(t)
			if name == "callout" {
				up := s.start("cotalctl up --all --broker 127.0.0.1:-1")
				s.await(`^space main is ready`, up.output)
			}
			job := hostJob{shellJob: s.start("cotalctl " + line), s: s}
			job.probes = "http://" + regexp.MustCompile(`127\S+`).FindString(s.await(`( on http://|"metrics":"|metrics=)[\d.:]+`, job.output))
			ready := func(want bool) {
				t.Helper()
				cotaltest.Await(t, fmt.Sprint("ready to be ", want), func() bool {
					return strings.HasPrefix(string(job.get("/readyz")), "ok") == want
				})
			}
			ready(true)
			s.setAway("main", "a test")
			env := &space.Env{Context: t.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
			moving := cotaltest.Must(space.Open(env, space.Request{Dir: filepath.Join(s.work, ".cotal"), Away: true, Timeout: patience}, space.ToRotate))(t)
			defer moving.Close()
			s.ok(moving.Shut())
			ready(false)
			time.Sleep(time.Second) // several attempts to reconnect are refused
			s.ok(moving.Reopen())
			ready(true)
			if name == "cbqs" {
				s.run("cotalctl cbqs stream create")
			}
			job.stop()
		})
	}
}
