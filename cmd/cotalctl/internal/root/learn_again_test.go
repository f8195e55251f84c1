//go:build integration

package root_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// learnedLines are the lines that each program must give.
var learnedLines = map[string][]string{
	"publisher": {"publish: billing.*.invoiced", "publish: metrics.billing"},
	"worker":    {"publish: orders.packed", "consume: {stream: ORDERS, consumer: packer, filter: orders.created}", "inbox: shared"},
	"kv":        {`kv: {bucket: sessions, keys: "{user}.>", do: [read, write]}`},
	"object":    {"object: {bucket: files, do: [read, write]}", "inbox: shared"},
	"micro":     {"serve: {subject: stock.count, queue: q, service: stock, askers: _INBOX}"},
	"ordered":   {"read: {stream: ORDERS, filter: orders.created}", "inbox: shared"},
	"request":   {"request: prices.get", "inbox: shared", "serve: {subject: stock.*, queue: counters, askers: _INBOX}"},
	"mix": {"subscribe: config.>", "consume: {stream: ORDERS, consumer: mixer, filter: orders.created}",
		"kv: {bucket: sessions, keys: job.*, do: write}", "manage: {stream: ORDERS, do: purge}", "inspect: names", "inbox: shared",
		"rows: {api: CONSUMER.DELETE.ORDERS.mixer}"},
	"javascript": {"publish: orders.*.paid", "request: prices.get", "kv: sessions", "kv: {bucket: sessions, keys: web.theme, do: write}",
		"inbox: shared", "consume: {stream: ORDERS, consumer: standing, create: false}"},
	"script": {"publish: deploy.*.done", "request: prices.get", "kv: {bucket: sessions, keys: release, do: [read, write]}",
		"inbox: shared", "inspect: ORDERS"},
}

func TestLearnedPolicy(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"publisher", "worker", "kv", "object", "micro", "ordered", "request", "mix"} {
		t.Run(name, func(t *testing.T) { learnAndRunAgain(t, name, "sample", name) })
	}
}

// learnAndRunAgain learns a program and runs it again with the compiled credential. Then it drops each line in turn: the server must
// refuse something, and --check must name that.
func learnAndRunAgain(t *testing.T, name string, command ...string) {
	t.Parallel()
	p := learnedProgram{command, filepath.Join(t.TempDir(), "policy.yaml")}
	code := 0
	if slices.ContainsFunc(learnedLines[name], func(line string) bool { return strings.Contains(line, "keys:") }) {
		code = 3 // the bucket exists and allows rollups, so the limit to some keys is an open question
	}
	out := p.learn(t, code, "--grant", "words") // a number such as a process id has one value in one run
	figures := regexp.MustCompile(`\d+ subjects granted, \d+ beyond those used`).FindString(out)
	head, lines := profileLines(string(rig.OrPanic(os.ReadFile(p.policy))))
	if diff := cmp.Diff(learnedLines[name], lines); diff != "" || figures == "" {
		t.Fatalf("lines (-want +got):\n%s\n%s", diff, out)
	}
	t.Logf("%d lines, %s", len(lines), figures)
	if refused := p.firstRefusal(t); refused != "" {
		t.Fatalf("the server refused %s", refused)
	}
	p.learn(t, 0, "--check")
	for i, line := range lines {
		rig.OrPanic(0, os.WriteFile(p.policy, withLines(head, slices.Delete(slices.Clone(lines), i, i+1)), 0o600))
		refused, named := p.firstRefusal(t), p.learn(t, 3, "--check")
		if refused == "" || !regexp.MustCompile("would be refused: "+anyIDs(refused)+`\s`).MatchString(named) {
			t.Errorf("without %s the server refused %q, and --check said:\n%s", line, refused, named)
		}
	}
}

// anyIDs returns an expression for an operation in which the tokens that change from run to run may differ.
func anyIDs(operation string) string {
	tokens := strings.Split(operation, ".")
	for i, token := range tokens {
		id, _, _ := strings.Cut(token, "_")
		tokens[i] = regexp.QuoteMeta(token)
		if i > 0 && (record.Classify(id) != "" || len(id) == 22 || strings.Contains(tokens[0], "_INBOX")) {
			tokens[i] = `[^.\s]+`
		}
	}
	return strings.Join(tokens, `\.`)
}

// profileLines splits a learned policy into the text before its profile, and one "key: value" per line of the profile.
func profileLines(text string) (head string, lines []string) {
	head, profile, _ := strings.Cut(text, "  app:\n")
	var key string
	for _, m := range regexp.MustCompile(`(?m)^ +(?:(\w+):|-) ?(.*?)(?:  #.*)?$`).FindAllStringSubmatch(profile, -1) {
		if m[1] != "" {
			key = m[1]
		}
		if m[2] != "" {
			lines = append(lines, key+": "+m[2])
		}
	}
	return head, lines
}

func withLines(head string, lines []string) []byte {
	text, last := head+"  app:\n    expires: 1h\n", ""
	for _, line := range lines {
		key, value, _ := strings.Cut(line, ": ")
		switch key {
		case "inbox":
			text += "    " + line + "\n"
		case last:
			text += "      - " + value + "\n"
		default:
			text += "    " + key + ":\n      - " + value + "\n"
		}
		last = key
	}
	return []byte(text)
}

type learnedProgram struct {
	command []string // lacks the last argument, which is the credential
	policy  string
}

// learn runs the command with a credential that may do everything.
func (p learnedProgram) learn(t *testing.T, want int, flags ...string) string {
	t.Helper()
	s := newSampleSite(t)
	defer s.Shutdown()
	cmd := exec.Command("cotalctl", slices.Concat([]string{"learn", "--server", s.URL(), "--policy", p.policy, "--profile", "app",
		"--set", "user=alice"}, flags, []string{"--"}, p.command, []string{s.User(t, jwt.Permissions{}).File(t)})...)
	cmd.Stdout, cmd.Stderr = s, s
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != want {
		t.Fatalf("learn %v: %v, want exit %d\n%s", flags, err, want, &s.output)
	}
	return s.output.String()
}

func (p learnedProgram) compiled(t *testing.T) jwt.Permissions {
	args := []string{"compile", "app", "--contract", p.policy, "-o", "json"}
	if bytes.Contains(rig.OrPanic(os.ReadFile(p.policy)), []byte(`"{user}`)) {
		args = append(args, "--set", "user=alice")
	}
	var d compile.Document
	if out, err := exec.Command("cotalctl", args...).CombinedOutput(); err != nil || json.Unmarshal(out, &d) != nil {
		t.Fatalf("compile: %v\n%s", err, out)
	}
	return (&compile.PermissionSet{Pub: d.Pub, Sub: d.Sub}).JWT()
}

// firstRefusal runs the program with the compiled credential, and ends it at the first violation in the server's log.
func (p learnedProgram) firstRefusal(t *testing.T) string {
	s := newSampleSite(t)
	defer s.Shutdown()
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	s.SetLogger(violations(cancel), false, false)
	cmd := exec.CommandContext(ctx, p.command[0], append(slices.Clone(p.command[1:]), s.User(t, p.compiled(t)).File(t))...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "NATS_URL="+s.URL()), s, s
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	err := cmd.Run()
	s.Shutdown() // wait for the log: the server tells the client first
	if ctx.Err() != nil {
		return context.Cause(ctx).Error()
	}
	if err != nil {
		t.Fatalf("the program failed without a refusal: %v\n%s", err, &s.output)
	}
	return ""
}

// violations is a server's logger that reports refused operations.
type violations func(error)

func (report violations) Errorf(format string, v ...any) {
	if m := regexp.MustCompile(`(\w+) Violation.* Subject "([^"]+)"`).FindStringSubmatch(fmt.Sprintf(format, v...)); m != nil {
		report(fmt.Errorf("%s %s", map[string]string{"Publish": "publish", "Subscription": "subscribe"}[m[1]], m[2]))
	}
}
func (violations) Warnf(string, ...any)   {}
func (violations) Fatalf(string, ...any)  {}
func (violations) Noticef(string, ...any) {}
func (violations) Debugf(string, ...any)  {}
func (violations) Tracef(string, ...any)  {}

// sampleSite is a server with the streams and buckets that the programs use. It collects a program's output, and sends a request when that
// prints "ready".
type sampleSite struct {
	*natstest.Server
	nc     *nats.Conn
	output bytes.Buffer
}

func newSampleSite(t *testing.T) *sampleSite {
	s := &sampleSite{Server: natstest.Start(t)}
	s.nc = s.Connect(t, s.User(t, jwt.Permissions{}), nats.NoReconnect())
	rig.OrPanic(s.nc.Subscribe("prices.get", func(m *nats.Msg) { _ = m.Respond([]byte("12")) }))
	js := rig.OrPanic(natstest.LegacyJetStream(s.nc))
	rig.OrPanic(js.AddStream(&nats.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.>"}, Storage: nats.MemoryStorage}))
	rig.OrPanic(js.AddConsumer("ORDERS", &nats.ConsumerConfig{Durable: "standing", AckPolicy: nats.AckExplicitPolicy}))
	rig.OrPanic(js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "sessions", Storage: nats.MemoryStorage}))
	rig.OrPanic(js.CreateObjectStore(&nats.ObjectStoreConfig{Bucket: "files", Storage: nats.MemoryStorage}))
	for range 2 {
		rig.OrPanic(js.Publish("orders.created", nil))
	}
	return s
}

func (s *sampleSite) Write(text []byte) (int, error) {
	if bytes.Contains(text, []byte("ready\n")) {
		_ = s.nc.PublishRequest("stock.count", nats.NewInbox(), nil) // if this fails, so does the program
	}
	return s.output.Write(text)
}
