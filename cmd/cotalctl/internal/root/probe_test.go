package root

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/cli/probecmd"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

func probeReport(t *testing.T, code int, args ...string) (r probe.Report, stderr string) {
	t.Helper()
	out, stderr := command(t, code, append([]string{"probe", "-o", "json"}, args...)...)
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

// TestProbeLiveCluster probes every profile on three servers with a message in each stream.
func TestProbeLiveCluster(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("needs a cluster")
	}
	dir := filepath.Join(t.TempDir(), "space")
	command(t, 0, "provision", "space", "main", "--dir", dir)
	d, err := keydir.Open(dir)
	natstest.OK(t, err)
	_, urls := cluster(t, d)
	on := []string{"--dir", dir, "--server", urls}
	command(t, 0, append([]string{"provision", "space", "main", "--servers", "3", "--replicas", "3"}, on...)...)
	accounts := []nats.JetStreamContext{admin(t, d, urls, "main", ""), admin(t, d, urls, "main", "authority")}
	for _, js := range accounts {
		for s := range js.StreamsInfo() {
			if s.Config.MaxAge > 0 && s.Config.MaxAge < time.Hour {
				continue // the message would expire during the test
			}
			if _, err := js.Publish(probe.Fill(s.Config.Subjects[0], "kept"), []byte("kept")); err != nil {
				t.Fatal(err)
			}
		}
	}
	before := streamStates(accounts)
	r, _ := probeReport(t, 0, append([]string{"--all", "--live"}, on...)...)
	if d := cmp.Diff(before, streamStates(accounts)); d != "" || len(before) < 23 || r.Operations < 150_000 {
		t.Errorf("%d operations on %d streams and consumers (-before +after):\n%s", r.Operations, len(before), d)
	}
	t.Logf("%d operations, %d streams and consumers, not tried: %v", r.Operations, len(before), r.NotTried)
}

func streamStates(accounts []nats.JetStreamContext) map[string][]any {
	states := map[string][]any{}
	for _, js := range accounts {
		for s := range js.StreamsInfo() {
			name := s.Config.Name
			states[name] = []any{s.Created, s.Config, s.State}
			for seq := range s.State.LastSeq {
				msg, err := js.GetMsg(name, seq+1)
				states[name] = append(states[name], msg, fmt.Sprint(err))
			}
			for c := range js.ConsumersInfo(name) {
				states[name+"/"+c.Name] = []any{c.Created, c.Config, c.Delivered, c.AckFloor}
			}
		}
	}
	return states
}

func TestProbeNamesATimeout(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{context.DeadlineExceeded, os.ErrDeadlineExceeded} {
		if err := probecmd.LiveError(cause); !strings.Contains(err.Error(), "no answer in time") {
			t.Errorf("got %v", err)
		}
	}
}
