//go:build integration

package servicehandle

import (
	"crypto/rand"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// syncingSpace provisions a space whose contract asks for sync and a large payload.
func syncingSpace(t *testing.T) (*space.Env, space.Request, *keydir.Dir) {
	t.Helper()
	env := &space.Env{Context: t.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
	req := space.Request{Dir: filepath.Join(t.TempDir(), "dir"), Name: "main", Timeout: natstest.Patience, Choice: record.Choice{Contract: "cbqs-v2"}}
	provisionSpace(t, env, req)
	dir, err := keydir.Open(req.Dir)
	natstest.OK(t, err)
	return env, req, dir
}

func checkStorageOf(t *testing.T, env *space.Env, req space.Request) error {
	t.Helper()
	r, err := Open(env, req)
	natstest.OK(t, err)
	return r.CheckStorage(t.Context())
}

func TestCheckStorage(t *testing.T) {
	t.Parallel()
	env, req, dir := syncingSpace(t)
	for _, c := range []struct {
		name       string
		config     keydir.ServerOptions
		want, hint string
	}{
		{"as provisioning configured it", keydir.ServerOptions{}, "", ""},
		{"without sync", keydir.ServerOptions{MaxPayload: 2 << 20}, "every 2m0s (expected: always)", "set sync_interval: always"},
		{"a small payload", keydir.ServerOptions{MaxPayload: 1 << 20, SyncAlways: true}, "1048576 (expected: >= 2097152)", "set max_payload: 2097152"},
	} {
		c.config.Port = -1
		server, err := embedded.Start(t.Context(), embedded.Options{Dir: dir, Config: c.config})
		natstest.OK(t, err)
		req.Server = server.ClientURL()
		err = checkStorageOf(t, env, req)
		natstest.OK(t, server.Shutdown())
		var refusal *exit.Error
		switch {
		case c.want == "":
			natstest.OK(t, err)
		case !errors.As(err, &refusal) || refusal.Code != exit.CodeFindings || !strings.Contains(err.Error(), c.want) ||
			!strings.Contains(refusal.Hint, c.hint):
			t.Errorf("%s: got %v, want a refusal with %q and the hint %q", c.name, err, c.want, c.hint)
		}
	}
}

func TestCheckStorageOnThreeReplicas(t *testing.T) {
	t.Parallel()
	env, req, dir := syncingSpace(t)
	cluster := natstest.StartServers(t, spaceservers.Plan(t, dir, 3))
	req.Server, req.Replicas, req.Fit = cluster.URL(), 3, &space.FitRequest{Servers: 3, Wait: req.Timeout}
	provisionSpace(t, env, req)
	natstest.OK(t, checkStorageOf(t, env, req))

	cluster.Stop(2)
	req.Timeout = 2 * time.Second // the check may wait this long for the stopped server
	natstest.OK(t, checkStorageOf(t, env, req))
}

func provisionSpace(t *testing.T, env *space.Env, req space.Request) {
	t.Helper()
	prepared, err := space.Open(env, req, space.ToProvision)
	natstest.OK(t, err)
	defer prepared.Close()
	change, err := space.Provision(prepared)
	natstest.OK(t, err)
	natstest.OK(t, change.Apply())
}
