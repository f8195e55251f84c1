//go:build integration && unix

package changes

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// transferHarness returns the command that brings the space shop to another broker. It also takes --plan, --undo and --replicas.
type transferHarness func(t *testing.T, from, to *transferBroker) []string

var transferPaths = []guarantee.Path[transferHarness]{
	{Name: "restore", Open: func(*testing.T) transferHarness { return transferByRestore }},
	{Name: "move", Open: func(*testing.T) transferHarness { return transferByMove }},
}

// transferByRestore takes a new backup at each call.
func transferByRestore(t *testing.T, from, to *transferBroker) []string {
	backups := t.TempDir()
	key := filepath.Join(t.TempDir(), "backup.key")
	recipient := strings.TrimSpace(transferRun("space", "key", key).must(t).stdout)
	from.run("space", "backup", "shop", "--to", backups, "--recipient", recipient)
	return append([]string{"space", "restore", "shop", "--from", backups, "--identity", key, "--yes"}, to.flags()...)
}

func transferByMove(_ *testing.T, from, to *transferBroker) []string {
	line := []string{"space", "move", "shop", "--to", to.dir, "--url", to.servers.URL(), "--wait", natstest.Patience.String()}
	if to.url != "" {
		line = append(line, "--to-server", to.url)
	}
	return append(line, from.flags()...)
}

type transferResult struct {
	code           int
	stdout, stderr string
}

func transferRun(args ...string) transferResult {
	var stdout bytes.Buffer
	var stderr natstest.Log
	code := root.Run(args, strings.NewReader(""), &stdout, &stderr)
	return transferResult{code, stdout.String(), stderr.String()}
}

func (r transferResult) String() string { return fmt.Sprintf("exit %d: %s", r.code, r.stderr) }

func (r transferResult) must(t testing.TB) transferResult {
	t.Helper()
	return r.want(t, 0)
}

func (r transferResult) want(t testing.TB, code int) transferResult {
	t.Helper()
	if r.code != code {
		t.Fatalf("want exit %d, got %s%s", code, r, r.stdout)
	}
	return r
}

func transferFile(t testing.TB, name, text string) string {
	file := filepath.Join(t.TempDir(), name)
	natstest.OK(t, os.WriteFile(file, []byte(text), 0o600))
	long := time.Now().Add(-time.Minute)
	natstest.OK(t, os.Chtimes(file, long, long)) // cotalctl waits for a file that was just written
	return file
}

// transferScene has the space shop on one broker, and a target of another operator. The stream ORDERS has the messages 1 to 3, of which the
// durable billing has acknowledged the first. Its mirror COPY is the last stream to be copied.
type transferScene struct {
	*guarantee.T
	harness  transferHarness
	from, to *transferBroker
	user     natstest.Creds      // has all permissions in shop
	js       jetstream.JetStream // the user's connection to the source, which does not reconnect
	line     []string            // made by the first run
}

func transferOnto(t *guarantee.T, harness transferHarness, to transferSetup) *transferScene {
	s := &transferScene{T: t, harness: harness, from: transferStart(t.T, "shop", transferSetup{}), to: transferStart(t.T, "other", to)}
	s.user = s.from.user
	s.js = natstest.Must(s.from.connect(s.user))(t)
	s.addStream(jetstream.StreamConfig{Name: "ORDERS"})
	billing := natstest.Must(s.js.CreateConsumer(t.Context(), "ORDERS", jetstream.ConsumerConfig{Durable: "billing"}))(t)
	for _, text := range []string{"1", "2", "3"} {
		natstest.Must(s.js.Publish(t.Context(), "ORDERS", []byte(text)))(t)
	}
	natstest.OK(t, natstest.Must(billing.Next())(t).DoubleAck(t.Context()))
	mirror := s.addStream(jetstream.StreamConfig{Name: "COPY", Mirror: &jetstream.StreamSource{Name: "ORDERS"}})
	natstest.Until(t, "the mirror has the messages", func() bool { return natstest.Must(mirror.Info(t.Context()))(t).State.Msgs == 3 })
	return s
}

// transferPlain is a scene with two single servers.
func transferPlain(t *guarantee.T, harness transferHarness) *transferScene {
	return transferOnto(t, harness, transferSetup{})
}

func (s *transferScene) addStream(config jetstream.StreamConfig) jetstream.Stream {
	return natstest.Must(s.js.CreateStream(s.Context(), config))(s)
}

func (s *transferScene) command(flags ...string) []string {
	if s.line == nil {
		s.line = s.harness(s.T.T, s.from, s.to)
	}
	return slices.Concat(s.line, flags)
}

func (s *transferScene) run(flags ...string) transferResult {
	return transferRun(s.command(flags...)...)
}

// watch runs the command, and returns what it has changed in the directories and on the servers.
func (s *transferScene) watch(flags ...string) (r transferResult, changes string) {
	line := s.command(flags...)
	before := s.state()
	r = transferRun(line...)
	return r, cmp.Diff(before, s.state())
}

func (s *transferScene) state() map[string]string {
	state := map[string]string{"a client of the source is connected": fmt.Sprint(s.js.Conn().Flush() == nil)}
	s.from.describe("source", state)
	s.to.describe("target", state)
	return state
}

// wantWaiting takes the messages that wait for the durable billing.
func (s *transferScene) wantWaiting(when string, at *transferBroker, want string) {
	s.Helper()
	js, err := at.connect(s.user)
	if err != nil {
		s.Violated("%s: the client is refused: %v", when, err)
		return
	}
	billing, err := js.Consumer(s.Context(), "ORDERS", "billing")
	if err != nil {
		s.Violated("%s: the durable is gone: %v", when, err)
		return
	}
	got := ""
	for range billing.CachedInfo().NumPending {
		got += string(natstest.Must(billing.Next())(s).Data())
	}
	if got != want {
		s.Violated("%s: got the messages %q, want %q", when, got, want)
	}
}

// finish runs the command, which must bring the space to the target.
func (s *transferScene) finish(when string) {
	s.Helper()
	if r := s.run(); r.code != 0 {
		s.Violated("%s: the run fails: %s", when, r)
		return
	}
	s.wantWaiting(when, s.to, "23")
}

// restoreEarlier puts the space on the target before the run that is checked.
func (s *transferScene) restoreEarlier() {
	transferRun(transferByRestore(s.T.T, s.from, s.to)...).must(s)
}

// emptyTarget deletes the messages that the target has of the space.
func (s *transferScene) emptyTarget() {
	js := natstest.Must(s.to.connect(s.user))(s)
	natstest.OK(s, js.DeleteStream(s.Context(), "COPY"))
	natstest.OK(s, natstest.Must(js.Stream(s.Context(), "ORDERS"))(s).Purge(s.Context()))
}

// publishAtTarget stores the message 4, which the source does not have.
func (s *transferScene) publishAtTarget() {
	js := natstest.Must(s.to.connect(s.user))(s)
	natstest.Must(js.Publish(s.Context(), "ORDERS", []byte("4")))(s)
}
