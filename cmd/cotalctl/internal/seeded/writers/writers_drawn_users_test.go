//go:build integration

package writers

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// mostAtOnce is the largest number of parallel revocations.
const mostAtOnce = 16

// drawnUser keeps its login in memory, because apply deletes the file of a removed user.
type drawnUser struct {
	name  string
	login nats.Option
}

func (w *drawnWorld) user(name string) drawnUser {
	if w.target == "conf" {
		key := must.Get(nkeys.ParseDecoratedNKey([]byte(w.read("creds/" + name + ".nk"))))
		return drawnUser{name, nats.Nkey(must.Get(key.PublicKey()), key.Sign)}
	}
	text := []byte(w.read("creds/" + name + ".creds"))
	token := must.Get(nkeys.ParseDecoratedJWT(text))
	return drawnUser{name, nats.UserJWT(func() (string, error) { return token, nil }, must.Get(nkeys.ParseDecoratedNKey(text)).Sign)}
}

func (w *drawnWorld) credsFile(name string) string { return w.path("creds/" + name + ".creds") }

func (w *drawnWorld) mint(profile, name string) drawnUser {
	name = profile + "." + name
	must.OK(os.MkdirAll(w.path("creds"), 0o700))
	rig.Command(w, 0, "mint", profile, "--dir", w.path("dir"), "-o", w.credsFile(name), "--no-context")
	return w.user(name)
}

func (u drawnUser) logIn(n *drawnNode) error {
	nc, err := natstest.Dial(n.ClientURL(), u.login, nats.NoReconnect(), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err == nil {
		nc.Close()
	}
	return err
}

// rig.WantRefused may be called from any goroutine, as may wantAdmitted.
func (w *drawnWorld) wantRefused(when string, u drawnUser, nodes []*drawnNode) {
	for _, n := range nodes {
		if u.logIn(n) == nil {
			w.Errorf("1: %s, %s admits the removed user %s", when, n.name, u.name)
		}
	}
}

func (w *drawnWorld) wantAdmitted(when string, u drawnUser, nodes []*drawnNode) {
	for _, n := range nodes {
		if err := u.logIn(n); err != nil {
			w.Errorf("2: %s, %s refuses %s: %v", when, n.name, u.name, err)
		}
	}
}

// confirm records that a user's removal has exited with 0, and tries the user at once.
func (w *drawnWorld) confirm(when string, u drawnUser) {
	w.mu.Lock()
	w.removed = append(w.removed, u)
	w.mu.Unlock()
	w.wantRefused(when+" and after exit 0", u, w.sharing())
}

func (w *drawnWorld) lastRemoved(n int) []drawnUser {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.removed[max(0, len(w.removed)-n):])
}

// keepTrying logs in until stop is called: as the user who stays, and as those removed last, whom a late push would admit again.
func (w *drawnWorld) keepTrying(when string) (stop func()) {
	ctx, cancel := context.WithCancel(w.Context())
	var clients sync.WaitGroup
	nodes := w.sharing()
	clients.Go(func() {
		pace := time.NewTicker(25 * time.Millisecond) // leaves the processors to the commands
		defer pace.Stop()
		for turn := 0; !w.Failed(); turn++ {
			one := []*drawnNode{nodes[turn%len(nodes)]}
			for _, u := range w.lastRemoved(2) {
				w.wantRefused(when, u, one)
			}
			if turn%5 == 0 && w.target != "conf" { // a reload closes the connections that are just logging in
				w.wantAdmitted(when, w.stays, one)
			}
			select {
			case <-ctx.Done():
				return
			case <-pace.C:
			}
		}
	})
	return func() {
		cancel()
		clients.Wait()
	}
}

// judge tries users on every server, and ends the world if anything has failed so far.
func (w *drawnWorld) judge(when string) {
	w.endIfFailed()
	w.wantAdmitted(when, w.stays, w.sharing())
	if w.listed.login != nil {
		w.wantAdmitted(when, w.listed, w.sharing())
	}
	for _, u := range w.lastRemoved(mostAtOnce + 1) {
		w.wantRefused(when, u, w.sharing())
	}
	w.endIfFailed()
}

func (w *drawnWorld) endIfFailed() {
	if w.Failed() {
		w.FailNow()
	}
}

// judgeDoctor wants the verdict FIT, or any other verdict.
func (w *drawnWorld) judgeDoctor(when string, fit bool) {
	url := w.cluster[0].ClientURL()
	if w.target == "conf" {
		url = strings.Replace(url, "//", "//sys:pw@", 1)
	}
	args := append([]string{"doctor", "--server", url, "--timeout", rig.Patience.String()}, w.targetFlags()...)
	if !w.hasDirectory() {
		args = append(args, "--contract", w.path("shop.yaml"))
	}
	if w.target == "nsc" {
		args = append(args, "--creds", w.owner.systemUser().File(w))
	}
	switch code, _ := w.run(nil, args...); {
	case fit && code != 0:
		w.Fatalf("3: %s, doctor: got exit %d, want 0", when, code)
	case !fit && code != 1 && code != 3:
		w.Fatalf("4: %s, doctor: got exit %d, want 1 or 3", when, code)
	}
}
