//go:build integration

package space

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestNoRoomNamesTheSizeAndTheFlag(t *testing.T) {
	t.Parallel()
	env := &Env{Context: t.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
	folder := t.TempDir()
	req := Request{Dir: filepath.Join(folder, ".cotal"), Name: "first", Timeout: natstest.Patience, Choice: record.Choice{Contract: "aep-0.1"},
		Limits: keydir.Limits{MaxBytes: 32 << 20}}
	provisionSpace(t, env, req)
	options := keydir.ServerOptions{Port: -1, Store: t.TempDir()}
	config := natstest.Must(natstest.Must(keydir.Open(req.Dir))(t).ServerConfig(options))(t)
	path := filepath.Join(folder, "small.conf")
	natstest.OK(t, os.WriteFile(path, []byte(strings.Replace(string(config), "jetstream: {", "jetstream: {\nmax_file_store: 256MB", 1)), 0o600))
	req.Server, req.Name = natstest.StartConfigured(t, path).ClientURL(), "main"

	for _, c := range []struct {
		maxBytes int64
		size     string
	}{{0, "8GiB"}, {500 << 20, "500MiB"}} {
		req.Limits.MaxBytes = c.maxBytes
		prepared := natstest.Must(Open(env, req, ToProvision))(t)
		err := natstest.Must(Provision(prepared))(t).Apply()
		prepared.Close()
		coded, _ := errors.AsType[*exit.Error](err)
		if codeOf(t, err) != exit.CodeFailed || !provision.NoRoom(err) || !strings.Contains(err.Error(), "space main reserves "+c.size) ||
			!strings.Contains(coded.Hint, "--max-bytes") {
			t.Errorf("%s: got %v, with the hint %q", c.size, err, coded.Hint)
		}
	}
	req.Limits.MaxBytes = 32 << 20
	provisionSpace(t, env, req)
}
