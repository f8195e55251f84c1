package root_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
	"github.com/cotalctl/cotalctl/internal/tool/probe/live"
)

func probeReport(t *testing.T, code int, args ...string) (r probe.Report, stderr string) {
	t.Helper()
	out, stderr := rig.Command(t, code, append([]string{"probe", "-o", "json"}, args...)...)
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v in %s%s", err, out, stderr)
	}
	return r, stderr
}

func TestProbeExamplePolicies(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../../../../examples/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	for _, file := range files {
		r, _ := probeReport(t, 0, "--all", "--contract", file)
		unseen := slices.ContainsFunc(r.Residuals, func(r probe.Residual) bool { return !r.Possible })
		if !r.Complete || r.Allowed == 0 || r.Refused == 0 || r.Effects.Delivered != r.Allowed || unseen {
			t.Errorf("%s: got %+v", file, r)
		}
	}
}

// cutAfter forwards one connection to a server and ends it after n bytes from the server.
func cutAfter(t *testing.T, address string, n int64) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	natstest.OK(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		client, err := l.Accept()
		if err != nil {
			return
		}
		defer client.Close()
		if upstream, err := net.Dial("tcp", address); err == nil {
			defer upstream.Close()
			go func() { _, _ = io.Copy(upstream, client) }()
			_, _ = io.CopyN(client, upstream, n)
		}
	}()
	return l.Addr().String()
}

func TestProbeBrokerGoesAway(t *testing.T) {
	t.Parallel()
	s, file := natstest.Start(t), filepath.Join(t.TempDir(), "u.creds")
	user := s.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: []string{"a.*.c.d.e.f.g.h.i.j.k"}}})
	text, err := jwt.FormatUserConfig(user.JWT, []byte(user.Seed))
	natstest.OK(t, errors.Join(err, os.WriteFile(file, text, 0o600)))
	whole, _ := probeReport(t, 0, "--live", "--creds", file, "--server", s.URL())
	cut, stderr := probeReport(t, 1, "--live", "--creds", file, "--server", cutAfter(t, s.Addr().String(), 5000))
	if !whole.Complete || cut.Complete || cut.Operations >= whole.Operations || len(cut.Disagreements) > 0 ||
		!strings.Contains(stderr, "the server closed the connection") {
		t.Errorf("got %+v and %q, want a part of %d operations", cut, stderr, whole.Operations)
	}
}

func TestProbeNamesATimeout(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{context.DeadlineExceeded, os.ErrDeadlineExceeded} {
		if err := live.Explained(cause); !strings.Contains(err.Error(), "no answer in time") {
			t.Errorf("got %v", err)
		}
	}
}
