//go:build integration && unix

package programs

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/manager"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// expiringHost tells the manager that the first file of each agent expires at once. It sends that file to first.
type expiringHost struct {
	host
	first chan []byte
}

func (h expiringHost) SpawnChild(ctx context.Context, parent ep.Caller, principal, program string) (duty.Issued, error) {
	issued, err := h.host.SpawnChild(ctx, parent, principal, program)
	issued.Expires = time.Now()
	h.first <- issued.Creds
	return issued, err
}

// expiringManager is [Manager] with an [expiringHost].
func expiringManager(list []Program, first chan []byte) services.Service {
	return func(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
		h := expiringHost{host{list, g.Plane.(api.Manager), g.Redeemed}, first}
		c := manager.Config{Own: h, Launch: func(name string, file []byte, output io.Writer) (manager.Process, error) {
			return h.program(name).launch(file, output)
		}}
		for _, p := range list {
			c.Programs = append(c.Programs, p.Program)
		}
		return c.Start(ctx, g, d)
	}
}

// TestRenewsKey checks that a program with "renews: true" gets a new file and keeps running, and that one without the key is restarted.
func TestRenewsKey(t *testing.T) {
	t.Parallel()
	r, ctx, first := newRig(t, 1), t.Context(), make(chan []byte, 2)
	entry := fmt.Sprintf("command: [%q], env: {%s: agent}, agent: {}", check(os.Executable()), roleVariable)
	path := filepath.Join(r.dir, "programs.yaml")
	cotaltest.OK(t, os.WriteFile(path, fmt.Appendf(nil, "programs:\n  renewing: {%s, renews: true}\n  plain: {%[1]s}\n", entry), 0o600))
	r.ServicesIn(r.env(), append(services.All(), expiringManager(cotaltest.Must(Load(ctx, path))(t), first))...)
	ann := r.boss("ann")

	renewing := cotaltest.Must(ann.spawn(ctx, "renewing", ""))(t)
	equal(t, "the epoch with the key", renewing.Epoch, 1)
	term := ann.attach(t, renewing)
	term.line()
	term.enter("file")
	old := cotaltest.Must(creds.Parse(<-first))(t)
	renewed := cotaltest.Must(creds.Parse(cotaltest.Must(os.ReadFile(strings.TrimSpace(term.line())))(t)))(t)
	equal(t, "the file is replaced", renewed.Users[0].JWT != old.Users[0].JWT, true)
	equal(t, "the epoch of the new file", renewed.Epoch, "1")
	cotaltest.OK(t, r.Connect(renewed.Text()).Err())

	plain := cotaltest.Must(ann.spawn(ctx, "plain", ""))(t)
	equal(t, "crashes without the key", ann.await(t, plain, ep.Ready, 2).Restarts, 0)
	term.enter("on")
	equal(t, "the first process with the key", term.line(), "echo on\n")
}
