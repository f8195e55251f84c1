//go:build clients

package clientcalls

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func needNATS(t *testing.T) {
	must.Get(binaries.Nats()) // before any deadline runs
	t.Parallel()
}

func TestCommandCalls(t *testing.T) {
	needNATS(t)
	testClient(t, "nats cli", commandCalls)
}

var commandCalls = actions{
	"pub":                         cli("pub orders.new x", ""),
	"sub":                         cli("sub orders.new --count 1", "hello"),
	"sub --queue":                 cli("sub orders.new --queue workers --count 1", "hello"),
	"request":                     cli("request orders.new x", "answer"),
	"reply":                       func(e *env) { _ = e.nats("reply orders.new answer --count 1").Run() }, // exits 1 after its answer
	"rtt":                         cli("rtt 1", ""),
	"account info":                cli("account info", "Streams: 1"),
	"server check jetstream":      cli("server check jetstream", "OK"),
	"pub --jetstream":             cli("pub -J orders.new x", ""),
	"sub --stream --all":          cli("sub --stream ORDERS --all --count 3", "m3"),
	"sub --all, without --stream": cli("sub orders.new --all --count 3", "m3"),
	"sub --direct":                cli("sub orders.new --stream ORDERS --direct --all --count 3", "m3"),
	"service ls":                  cli("service ls", "1.0.0"),
	"service info":                cli("service info orders", "1.0.0"),
	"service stats":               cli("service stats orders", "default"),

	"stream add":            cli("stream add ORDERS --subjects orders.> --storage memory --defaults", ""),
	"stream edit":           cli("stream edit ORDERS --description new --force", ""),
	"stream ls":             cli("stream ls", stream),
	"stream ls --names":     cli("stream ls --names", stream),
	"stream report":         cli("stream report", stream),
	"stream info":           cli("stream info ORDERS", "orders.>"),
	"stream subjects":       cli("stream subjects ORDERS", subj),
	"stream state":          cli("stream state ORDERS", "Messages: 3"),
	"stream view":           func(e *env) { follow(e.onTerminal("stream view ORDERS 10"), "m3") },
	"stream get":            cli("stream get ORDERS 2", "m2"),
	"stream get, direct":    cli("stream get ORDERS 2", "m2"),
	"stream get --last-for": cli("stream get ORDERS --last-for orders.new", "m3"),
	"stream rmm":            cli("stream rmm ORDERS 2 --force", ""),
	"stream purge":          cli("stream purge ORDERS --force", ""),
	"stream rm":             cli("stream rm ORDERS --force", ""),

	"consumer add":           cli("consumer add ORDERS app --pull --defaults", ""),
	"consumer add --filter":  cli("consumer add ORDERS app --pull --filter orders.new --defaults", ""),
	"consumer ls":            cli("consumer ls ORDERS", durable),
	"consumer ls --names":    cli("consumer ls ORDERS --names", durable),
	"consumer info":          cli("consumer info ORDERS app", durable),
	"consumer report":        cli("consumer report ORDERS", durable),
	"consumer next":          cli("consumer next ORDERS app", "m1"),
	"consumer next --no-ack": cli("consumer next ORDERS app --no-ack", "m1"),
	"consumer sub, pull":     cli("consumer sub ORDERS app", "m1"),
	"consumer rm":            cli("consumer rm ORDERS app --force", ""),

	"kv add":                 cli("kv add settings --storage memory", ""),
	"kv get":                 cli("kv get settings alice.theme --raw", "old"),
	"kv get, direct get off": cli("kv get settings alice.theme --raw", "old"),
	"kv put":                 cli("kv put settings alice.theme new", ""),
	"kv create":              cli("kv create settings alice.theme new", ""),
	"kv update":              cli("kv update settings alice.theme new 2", ""),
	"kv del":                 cli("kv del settings alice.theme --force", ""),
	"kv purge":               cli("kv purge settings alice.theme --force", ""),
	"kv ls":                  cli("kv ls", bucket),
	"kv ls --names":          cli("kv ls --names", bucket),
	"kv ls BUCKET":           cli("kv ls settings", key),
	"kv history":             cli("kv history settings alice.theme", "old"),
	"kv info":                cli("kv info settings", bucket),
	"kv watch BUCKET KEY":    func(e *env) { follow(e.nats("kv watch settings alice.theme"), "alice.theme: old") },
	"kv watch BUCKET":        func(e *env) { follow(e.nats("kv watch settings"), "bob.theme: old") },
	"kv rm":                  cli("kv rm settings --force", ""),

	"object add":       cli("object add files --storage memory", ""),
	"object ls":        cli("object ls", store),
	"object ls BUCKET": cli("object ls files", object),
	"object info":      cli("object info files report", object),
	"object del":       cli("object del files report --force", ""),
	"object put": func(e *env) {
		must.OK(os.WriteFile(filepath.Join(e.dir, object), []byte("new"), 0o600))
		cli("object put files report --no-progress --force", "")(e)
	},
	"object get": func(e *env) {
		cli("object get files report --no-progress --force", "")(e)
		same(string(must.Get(os.ReadFile(filepath.Join(e.dir, object)))), "old")
	},
}

// TestBackupAndRestore covers the two kinds of manage that no measured call uses.
func TestBackupAndRestore(t *testing.T) {
	needNATS(t)
	c := &call{Name: "backup and restore", lines: []string{"manage: {stream: ORDERS, do: [backup, restore]}"}}
	c.Publish = []string{"$JS.API.STREAM.SNAPSHOT.{stream}", "$JS.API.STREAM.RESTORE.{stream}", "$JS.SNAPSHOT.RESTORE.{stream}.>"}
	c.Needed = c.Publish
	testCall(t, c, func(e *env) {
		must.OK(e.adminJS.DeleteStream(e.ctx, stream)) // a backup needs file storage
		must.Get(e.adminJS.CreateStream(e.ctx, jetstream.StreamConfig{Name: stream, Subjects: []string{subj}}))
		must.Get(e.adminJS.Publish(e.ctx, subj, nil))
		cli("stream backup ORDERS saved --no-progress", "")(e)
		must.OK(e.adminJS.DeleteStream(e.ctx, stream))
		cli("stream restore saved --no-progress", "")(e)
		same(e.info(stream).State.Msgs, 1)
	})
}

// cli returns an action that runs the nats command to its end and expects a text in its output.
func cli(args, want string) func(*env) {
	return func(e *env) {
		if out, err := e.nats(args).CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			panic(fmt.Errorf("nats %s: got %q (%v), want %q", args, out, err, want))
		}
	}
}

// follow runs a command that does not end by itself, until it prints a line that ends with a text.
func follow(cmd *exec.Cmd, want string) {
	lines := bufio.NewScanner(must.Get(cmd.StdoutPipe()))
	must.OK(cmd.Start())
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	for lines.Scan() {
		if strings.HasSuffix(lines.Text(), want) {
			return
		}
	}
	panic(fmt.Errorf("%v ended without printing %q", cmd.Args, want))
}

func (e *env) flags() string { return "--server " + e.url + " --inbox-prefix " + inbox + " " }

func (e *env) nats(args string) *exec.Cmd {
	return e.command(must.Get(binaries.Nats()), strings.Fields(e.flags()+args)...)
}

// onTerminal runs the nats command under script(1), which gives it a terminal.
func (e *env) onTerminal(args string) *exec.Cmd {
	line := `exec "$NATS" ` + e.flags() + args
	if runtime.GOOS == "linux" {
		return e.command("script", "-qec", line, os.DevNull)
	}
	return e.command("script", "-q", os.DevNull, "/bin/sh", "-c", line)
}

// command prepares a process that sees the test's server and none of the user's settings.
func (e *env) command(program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(e.ctx, program, args...)
	cmd.Dir = e.dir
	cmd.Env = []string{"HOME=" + e.dir, "XDG_CONFIG_HOME=" + e.dir, "TERM=dumb", "NATS=" + must.Get(binaries.Nats()),
		"NATS_CREDS=" + e.creds, "NATS_TIMEOUT=" + patience.String()}
	return cmd
}
