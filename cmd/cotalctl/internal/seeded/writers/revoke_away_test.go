//go:build integration && unix

package writers

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/revoke"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// twoUsers applies a policy without a server, and returns the directory and the files of its users.
func twoUsers(t *testing.T) (dir, ann, bob string) {
	home := t.TempDir()
	dir, policy := filepath.Join(home, "D"), filepath.Join(home, "policy.yaml")
	must.OK(os.WriteFile(policy, []byte("policy: shop\nprofiles: {web: {publish: orders.create}}\nusers: {web: [ann, bob]}\n"), 0o600))
	rig.Command(t, 0, "apply", policy, "--yes", "--dir", dir, "--out", home)
	return dir, filepath.Join(home, "web.ann.creds"), filepath.Join(home, "web.bob.creds")
}

// wantAdmitted tries one server only. A client that is refused would go on to the others, of which one may be frozen.
func wantAdmitted(t *testing.T, url, file string, want bool) {
	t.Helper()
	nc, err := natstest.Dial(url, nats.UserCredentials(file), nats.IgnoreDiscoveredServers(), nats.NoReconnect())
	nc.Close()
	if (err == nil) != want || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%s at %s: got %v, want admitted: %t", filepath.Base(file), url, err, want)
	}
}

func TestRevokeBesideAFrozenServer(t *testing.T) {
	t.Parallel()
	dir, ann, bob := twoUsers(t)
	plan := spaceservers.Plan(t, must.Get(keydir.Open(dir)), 3)
	plan.Processes = true
	servers := natstest.StartServers(t, plan).Processes
	frozen := servers[0] // the first in --server
	args := []string{"revoke", ann, "--dir", dir, "--server", frozen.URL() + "," + servers[1].URL() + "," + servers[2].URL()}

	frozen.Freeze()
	var said natstest.Log
	ended := make(chan int, 1)
	go func() { ended <- runs("", append(args, "--timeout", rig.Patience.String())...)(&said) }()
	said.Await(t, "the change is in force on n2, n3; waiting up to")
	for _, s := range servers[1:] {
		wantAdmitted(t, s.URL(), ann, false)
		wantAdmitted(t, s.URL(), bob, true)
	}
	frozen.Thaw()
	if code := <-ended; code != 0 || !strings.Contains(said.String(), "applied on n1, n2, n3") {
		t.Fatalf("after the server has thawed: got exit %d\n%s", code, said.String())
	}
	wantAdmitted(t, frozen.URL(), ann, false)

	frozen.Freeze()
	defer frozen.Thaw()
	args[1] = bob
	if _, stderr := rig.Command(t, 3, append(args, "--timeout", "3s")...); !strings.Contains(stderr, "n1") {
		t.Errorf("got %q, want it to name n1", stderr)
	}
	wantAdmitted(t, servers[1].URL(), bob, false)
}

// A server that would not catch up is named until it is back, or until the hint's command says that it is gone.
func TestForgetAServer(t *testing.T) {
	t.Parallel()
	for _, shape := range writerShapes[2:] {
		t.Run(shape.name, func(t *testing.T) {
			t.Parallel()
			w := newWriterWorld(t, shape, rand.New(rand.NewPCG(1, 1)))
			w.stock()
			for _, i := range shape.away[0] {
				w.nodes[i].Stop()
			}
			w.awaitLinks()
			u := w.pick("web")
			args := w.on(w.nodes[0].ClientURL(), "revoke", u.file, "--servers", map[bool]string{true: "1", false: "2"}[shape.leaf])
			_, stderr := rig.Command(t, 3, args...)
			u.state = revoked
			w.judge("while servers are away", false)
			hint := regexp.MustCompile(`cotalctl (broker forget \S+)`).FindStringSubmatch(stderr)
			if hint == nil || !strings.Contains(stderr, w.nodes[shape.away[0][0]].name) {
				t.Fatalf("got %q, want the server's name and the command that forgets it", stderr)
			}
			rig.Command(t, 0, append(strings.Fields(hint[1]), "--dir", w.dir)...)
			rig.Command(t, 0, args...)
		})
	}
}

// A revocation that a move overtakes must not open the accounts. It fails, or holds when they open.
func TestRevokeDuringAShutdown(t *testing.T) {
	t.Parallel()
	dir, ann, bob := twoUsers(t)
	url := natstest.StartServers(t, spaceservers.Plan(t, must.Get(keydir.Open(dir)), 3)).Embedded[0].ClientURL()
	env := rig.TestApp(context.Background()).Env()
	req := space.Request{Dir: dir, Name: "shop", Server: url, Timeout: rig.Patience}
	revoking := must.Get(space.Open(env, req, space.ToRevoke))
	defer revoking.Close()
	change := must.Get(revoke.User(revoking, ann, ""))

	req.Away = true
	must.OK(transfer.Mark(env, req, "", "it is being moved"))
	moving := must.Get(space.Open(env, req, space.ToRotate))
	defer moving.Close()
	must.OK(transfer.Block(moving))
	rig.Command(t, 3, "revoke", bob, "--dir", dir, "--server", url)
	err := change.Apply()
	wantAdmitted(t, url, bob, false)

	must.OK(transfer.Unblock(moving))
	wantAdmitted(t, url, ann, err != nil)
	wantAdmitted(t, url, bob, true)
}

// Beside a command that has the lock, a broker that did not answer was taken for none.
func TestRevokeAwaitsTheDirectorysBroker(t *testing.T) {
	t.Parallel()
	dir, ann, bob := twoUsers(t)
	d := must.Get(keydir.Open(dir))
	defer must.Get(d.Lock(t.Context()))()
	rig.Command(t, 0, "revoke", bob, "--dir", dir)

	broker := must.Get(embedded.Start(t.Context(), embedded.Options{Dir: d, Config: keydir.ServerOptions{Port: -1}, Lasting: true}))
	defer func() { must.OK(broker.Shutdown()) }()
	wantAdmitted(t, broker.ClientURL(), bob, false)
	if _, said := rig.Command(t, 3, "revoke", ann, "--dir", dir, "--timeout", "200ms"); !strings.Contains(said, "does not answer") {
		t.Errorf("got %q, want it to name the broker", said)
	}
	wantAdmitted(t, broker.ClientURL(), ann, true)

	var said natstest.Log
	ended := make(chan int, 1)
	go func() { ended <- runs("", "revoke", ann, "--dir", dir, "--timeout", rig.Patience.String())(&said) }()
	said.Await(t, "waiting up to")
	must.OK(broker.Announce())
	if code := <-ended; code != 0 {
		t.Errorf("got exit %d\n%s", code, said.String())
	}
	wantAdmitted(t, broker.ClientURL(), ann, false)
}

// serveCallout runs an instance of the callout on the first server. Without one, the doctor fails.
func (w *writerWorld) serveCallout() {
	home := rig.PlaneShell{LoginSite: &rig.LoginSite{T: w.T, Work: w.home}}
	home.Service("cotalctl callout serve logins.yaml --dir main --server " + w.nodes[0].ClientURL())
}

// The doctor said FIT while a leaf node that had been away admitted a revoked user.
func TestDoctorSeesAnotherBroker(t *testing.T) {
	t.Parallel()
	w := newWriterWorld(t, writerShapes[len(writerShapes)-1], rand.New(rand.NewPCG(1, 1)))
	w.stock()
	url, u := w.nodes[0].ClientURL(), w.pick("web")
	w.serveCallout()
	w.nodes[1].Stop()
	rig.Command(t, 3, w.on(url, "revoke", u.file)...)
	rig.Command(t, 1, w.on(url, "doctor")...)
	w.nodes[1].start(w)
	if out, _ := rig.Command(t, 3, w.on(url, "doctor")...); !strings.Contains(out, "n2 does not have the directory's JWT of account shop") {
		t.Errorf("got %s, want it to name n2", out)
	}
	rig.Command(t, 0, w.on(url, "provision", "space", "shop")...)
	rig.Command(t, 0, w.on(url, "doctor")...)
	wantAdmitted(t, w.nodes[1].ClientURL(), u.file, false)
}

// An instance of an earlier release has the service's name, and no beacon.
func TestCalloutOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	w := newWriterWorld(t, writerShapes[len(writerShapes)-1], rand.New(rand.NewPCG(1, 1))) // the policy needs a listener for leaf nodes
	url := w.nodes[0].ClientURL()
	apply := w.on(url, "apply", w.policy, "--yes", "--out", w.out())
	old := rig.ConnectWith(t, url, w.service.file, nats.Name("cotalctl callout"))
	rig.Subscribe(t, old, calloutsetup.Requests)
	if out, _ := rig.Command(t, 0, apply...); !strings.Contains(out, "does not say which policy it serves") {
		t.Errorf("got %s, want a note on the instance", out)
	}
	rig.Command(t, 1, w.on(url, "doctor")...)
	w.writePolicy(false)
	rig.Command(t, 3, apply...)
	old.Close()
	w.serveCallout()
	natstest.Until(t, "the doctor to pass", func() bool { code, _ := w.run(w.on(url, "doctor")...); return code == 0 })
}
