//go:build integration

package cotalcmd

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// TestRenewalWaitsForAMissingFile removes the file until the broker has refused the expired credential, and the client has looked for it.
func TestRenewalWaitsForAMissingFile(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	f := clientFlags{Creds: filepath.Join(t.TempDir(), "ann.creds")}
	var said natstest.Log
	renewal := f.renewal(&app.App{Ctx: t.Context(), Stderr: &said})
	var refusals atomic.Int64
	counting := cotal.NATS(nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) { refusals.Add(1) }))
	conn := s.Connect(s.ActivateFor("ann", 4*time.Second), renewal, counting)
	first := conn.Expires()
	natstest.Until(t, "the refusals", func() bool { return refusals.Load() >= 5 || conn.Err() != nil })
	natstest.OK(t, conn.Err())
	warnings := strings.Count(said.String(), "the credential is not renewed yet")
	if warnings != 1 {
		t.Errorf("got %q, want one warning", said.String())
	}

	again := api.Activation{Operation: api.Operation{Who: api.Who{Name: conn.Self().ID}, Creds: true}}
	renewed := natstest.Must(api.Activate.Call(t.Context(), s.Operator(), again))(t)
	natstest.OK(t, files.Replace(f.Creds, []byte(renewed.Creds)))
	natstest.Until(t, "the renewal", func() bool { return conn.Expires().After(first) || conn.Err() != nil })
	natstest.OK(t, conn.Err())
}
