package space

import (
	"crypto/rand"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/embedded"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/trust"
)

func TestCheckStorage(t *testing.T) {
	if testing.Short() {
		t.Skip("starts servers")
	}
	t.Parallel()
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	env := &Env{Context: t.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
	req := Request{Dir: filepath.Join(t.TempDir(), "dir"), Name: "main", Timeout: 30 * time.Second, Choice: Choice{Contract: "cbqs-v2"}}
	prepared, err := Prepare(env, req)
	ok(err)
	change, err := prepared.Provision()
	ok(err)
	ok(change.Apply())
	prepared.Close()
	dir, err := trust.Open(req.Dir)
	ok(err)

	for _, c := range []struct {
		name       string
		config     trust.ServerOptions
		want, hint string
	}{
		{"as provisioning configured it", trust.ServerOptions{}, "", ""},
		{"without sync", trust.ServerOptions{MaxPayload: 2 << 20}, "got every 2m0s, want always", "set sync_interval: always"},
		{"a small payload", trust.ServerOptions{MaxPayload: 1 << 20, SyncAlways: true}, "got 1048576, want >= 2097152", "set max_payload: 2097152"},
	} {
		c.config.Port = -1
		server, err := embedded.Start(t.Context(), embedded.Options{Dir: dir, Config: c.config})
		ok(err)
		req.Server = server.ClientURL()
		r, err := Reside(env, req)
		ok(err)
		err = r.CheckStorage(t.Context())
		ok(server.Shutdown())
		var refusal *exit.Error
		switch {
		case c.want == "":
			ok(err)
		case !errors.As(err, &refusal) || refusal.Code != exit.CodeFindings || !strings.Contains(err.Error(), c.want) ||
			!strings.Contains(refusal.Hint, c.hint):
			t.Errorf("%s: got %v, want a refusal with %q and the hint %q", c.name, err, c.want, c.hint)
		}
	}
}

func TestJudgeStorageNeedsAnAnswer(t *testing.T) {
	t.Parallel()
	one, two := "n1", "n2"
	floors := doctor.Floors{Sync: true}
	silent := doctor.Result{ID: syncCheck, Status: doctor.Skip, Server: &one}
	if code := codeOf(t, judgeStorage([]doctor.Result{silent}, floors, "c")); code != exit.CodeFailed {
		t.Errorf("no server answers: got exit code %d, want %d", code, exit.CodeFailed)
	}
	if err := judgeStorage([]doctor.Result{silent, {ID: syncCheck, Status: doctor.Pass, Server: &two}}, floors, "c"); err != nil {
		t.Errorf("one of two servers answers: %v", err)
	}
}
