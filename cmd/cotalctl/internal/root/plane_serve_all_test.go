//go:build integration && unix

package root_test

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
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// hostJob is a process of plane serve --all.
type hostJob struct {
	rig.ShellJob
	s      *rig.PlaneShell
	probes string // URL
}

func startHost(s *rig.PlaneShell, flags string) hostJob {
	job := s.Start("cotalctl plane serve --all --metrics 127.0.0.1:0 " + flags)
	return hostJob{job, s, "http://" + strings.TrimPrefix(s.Await(`"metrics":"[^"]+`, job.Output), `"metrics":"`)}
}

func (h hostJob) get(path string) []byte {
	response := cotaltest.Must(http.Get(h.probes + path))(h.s.T)
	defer response.Body.Close()
	return cotaltest.Must(io.ReadAll(response.Body))(h.s.T)
}

func (h hostJob) shows(pattern string) {
	h.s.Helper()
	h.s.Await(pattern, func() string { return string(h.get("/statusz")) })
}

func (h hostJob) stop() {
	h.s.OK(h.Process.Signal(syscall.SIGTERM))
	h.s.Ends(h.ShellJob, 0, "")
}

func setAway(s *rig.PlaneShell, name, why string) {
	dir := cotaltest.Must(keydir.Open(filepath.Join(s.Work, ".cotal")))(s.T)
	defer cotaltest.Must(dir.Lock(s.Context()))(s.T)()
	s.OK(transfer.SetMigrating(&space.Env{Context: s.Context(), Now: time.Now}, dir, name, why))
}

// TestHostServesAllSpaces follows two spaces: "old" has had a plane of its own on the same port, and "acme" comes later.
func TestHostServesAllSpaces(t *testing.T) {
	s := rig.NewPlaneShell(t)
	s.Run("cotalctl provision space old")
	broker := s.Service("cotalctl broker run")
	single := s.Service("cotalctl plane serve")
	s.Run("cotalctl principal activate ann -o ann.creds --secret-out ann.secret")
	setAway(s, "old", "a test")
	s.Await(`the space is away`, single.Output)
	s.Ends(s.Start("cotalctl principal show"), 1, "no plane answers")
	setAway(s, "old", "")
	s.Await(`(?s)the space is back.*"serving"`, single.Output)
	address := "--exchange " + strings.TrimPrefix(s.Exchange, "http://")
	s.OK(single.Process.Signal(syscall.SIGTERM))
	s.Ends(single, 0, "")

	first := startHost(s, address)
	first.shows(`"space":"old","served":true,"exchange":"` + s.Exchange + `"`)
	second := startHost(s, address)
	second.shows(`"waiting":true`)
	s.Run("cotalctl provision space acme")
	first.shows(`"space":"acme","served":false,"reason":"it has no plane"`)
	s.Run("cotalctl plane enable acme")
	first.shows(`"space":"acme","served":true,"exchange":"` + s.Exchange + `/spaces/acme"`)
	s.Run("cotalctl principal activate bob --space acme -o bob.creds --secret-out bob.secret")
	checkSharedExchange(s)
	s.Await(`(?s)cotalctl_services_working{space="acme"} 1.*cotalctl_spaces_served{space="old"} 1.*go_goroutines`,
		func() string { return string(first.get("/metrics")) })

	setAway(s, "acme", "a test")
	first.shows(`"reason":"it is away: a test","failures":0},{"space":"old","served":true`)
	s.Ends(s.Start("cotalctl principal token bob.secret -o x.token --plane "+s.Exchange), 1, "none of the spaces that are currently served here")
	setAway(s, "acme", "")
	first.shows(`"space":"acme","served":true`)

	first.stop()
	second.shows(`"served":true.*"served":true`)
	if strings.Contains(second.Output(), "taking over") {
		t.Errorf("a lease was not released:\n%s", second.Output())
	}
	s.OK(broker.Process.Signal(syscall.SIGTERM))
	s.Ends(broker, 0, "")
	second.shows(`no broker runs.*no broker runs`)
	s.Service("cotalctl broker run")
	second.shows(`"served":true.*"served":true`)
	s.Run("cotalctl principal token bob.secret -o bob.token --plane " + s.Exchange)
	second.stop()
}

// checkSharedExchange presents a secret, a bearer and a proof of acme at each address.
func checkSharedExchange(s *rig.PlaneShell) {
	s.Run("cotalctl principal token ann.secret -o ann.token --plane " + s.Exchange)
	s.Run("cotalctl principal token bob.secret -o bob.token --plane " + s.Exchange + "/spaces/acme")
	s.Run("cotalctl principal token bob.secret -o bob.token --plane " + s.Exchange)
	s.Ends(s.Start("cotalctl principal token bob.secret -o x.token --plane "+s.Exchange+"/spaces/old"), 3, "not issued by this plane")
	user := cotaltest.Must(creds.Parse([]byte(s.Read("bob.creds") + "\n")))(s.T).Users[0]
	for path, refused := range map[string]bool{"": false, "/spaces/acme": false, "/spaces/old": true} {
		_, byBearer := api.OpenSession.Call(s.Context(), cotaltest.Must(api.Holder(s.Exchange+path, s.Read("bob.token"), nil))(s.T), []byte("{}"))
		byProof := exchange.Client{URL: s.Exchange + path}.Call(s.Context(), exchange.Prover{User: user, Now: time.Now},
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
			s := rig.NewPlaneShell(t)
			if name == "callout" {
				up := s.Start("cotalctl up --all --broker 127.0.0.1:-1")
				s.Await(`^space main is ready`, up.Output)
			}
			job := hostJob{ShellJob: s.Start("cotalctl " + line), s: s}
			job.probes = "http://" + regexp.MustCompile(`127\S+`).FindString(s.Await(`( on http://|"metrics":"|metrics=)[\d.:]+`, job.Output))
			ready := func(want bool) {
				t.Helper()
				cotaltest.Await(t, fmt.Sprint("ready to be ", want), func() bool {
					return strings.HasPrefix(string(job.get("/readyz")), "ok") == want
				})
			}
			ready(true)
			setAway(s, "main", "a test")
			env := &space.Env{Context: t.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
			moving := cotaltest.Must(space.Open(env, space.Request{Dir: filepath.Join(s.Work, ".cotal"), Away: true, Timeout: rig.Patience}, space.ToRotate))(t)
			defer moving.Close()
			s.OK(transfer.Block(moving))
			ready(false)
			time.Sleep(time.Second) // several attempts to reconnect are refused
			s.OK(transfer.Unblock(moving))
			ready(true)
			if name == "cbqs" {
				s.Run("cotalctl cbqs stream create")
			}
			job.stop()
		})
	}
}
