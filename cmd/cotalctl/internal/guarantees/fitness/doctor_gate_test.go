//go:build integration

package fitness

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
	"github.com/cotalctl/cotalctl/spaces"
)

// listing returns the name, size and time of every file in a space directory, except locks and the server's ports file.
func listing(t *testing.T, dir string) string {
	t.Helper()
	var out strings.Builder
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasSuffix(path, "lock") || strings.HasSuffix(path, ".ports") {
			return err
		}
		info, err := e.Info()
		if err == nil {
			fmt.Fprintln(&out, path, info.Size(), info.ModTime())
		}
		return err
	})
	if err != nil || out.Len() == 0 {
		t.Fatalf("%s: %v, %d bytes listed", dir, err, out.Len())
	}
	return out.String()
}

// gateLog returns what the doctor's gate has logged.
func gateLog(t *testing.T, d *keydir.Dir, space string) []keydir.LogEntry {
	t.Helper()
	return slices.DeleteFunc(spaceLog(t, d, space), func(e keydir.LogEntry) bool {
		return e.Event != keydir.LogDoctorPassed && e.Event != keydir.LogSkipDoctor
	})
}

func spaceLog(t *testing.T, d *keydir.Dir, space string) (entries []keydir.LogEntry) {
	t.Helper()
	text, _ := os.ReadFile(filepath.Join(d.Path(), "spaces", space, "log.jsonl")) // no file: no entries
	for line := range strings.Lines(string(text)) {
		var e keydir.LogEntry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("log of %s: %v", space, err)
		}
		entries = append(entries, e)
	}
	return entries
}

// TestGateOfCluster checks that nothing is provisioned or minted if one of three servers is down or has too low a limit, and that the error
// names that server.
func TestGateOfCluster(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "first")
	servers, urls := rig.Cluster(t, d)
	creds := filepath.Join(t.TempDir(), "alice.creds")
	args := []string{"--dir", dir, "--server", urls, "--servers", "3"}
	mint := append([]string{"mint", "probe", "-o", creds}, args...)
	space := append([]string{"provision", "space", "main", "--replicas", "1"}, args...)
	refused := func(want string, add ...string) {
		t.Helper()
		before := listing(t, dir)
		for _, args := range [][]string{mint, space} {
			began := time.Now()
			_, stderr := rig.Command(t, 3, append(slices.Clone(args), add...)...)
			if !strings.Contains(stderr, want) || strings.Count(stderr, "FAIL") != 1 {
				t.Errorf("%v: got %s, want one failure with %q", args[:2], stderr, want)
			}
			t.Logf("%s %s refused after %v", args[0], args[1], time.Since(began))
		}
		if _, err := os.Stat(creds); err == nil {
			t.Fatal("a credential was written")
		}
		if after := listing(t, dir); after != before {
			t.Errorf("the directory was written to:\n%s\n%s", before, after)
		}
	}
	rig.Command(t, 0, mint...) // control: the healthy cluster passes
	if log := gateLog(t, d, "first"); len(log) != 1 || log[0].Servers != 3 || log[0].Event != keydir.LogDoctorPassed {
		t.Errorf("log, got %+v, want three servers that passed", log)
	}
	natstest.OK(t, os.Remove(creds))

	small := servers[1]
	reload := func(line int32) {
		t.Helper()
		opts := rig.NodeReload(t, small)
		natstest.LimitLines(opts, line)
		natstest.OK(t, small.ReloadOptions(opts))
	}
	reload(9000)
	refused("FAIL D004 max_control_line on n2: 9000 (expected: >= ")
	reload(keydir.DefaultMaxControlLine)
	servers[2].Shutdown()
	servers[2].WaitForShutdown()
	refused("missing: n3", "--timeout", "1s")
	rig.Command(t, 0, append(mint, "--skip-doctor", "n3 is being replaced, ticket 4711")...)
	log := gateLog(t, d, "first")
	if len(log) != 2 || log[1].Event != keydir.LogSkipDoctor || log[1].Reason != "n3 is being replaced, ticket 4711" || len(log[1].Skipped) == 0 {
		t.Errorf("log, got %+v, want the reason", log)
	}
}

// TestGateExpired checks that an expired doctor credential that cannot be renewed is reported, before any server is contacted.
func TestGateExpired(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "D")
	past := time.Now().Add(-31 * 24 * time.Hour)
	ct, err := matrix.Embedded(spaces.DefaultContract)
	natstest.OK(t, err)
	topology, _ := ct.Topology("")
	a := &app.App{Ctx: rig.Bounded(t), Now: func() time.Time { return past }, Rand: rand.Reader}
	if _, _, err = keydir.Ensure(a.Ctx, dir, keydir.Options{Now: past, Rand: a.Rand, MintSystem: a.Env().MintSystem(ct, topology, "main")}); err != nil {
		t.Fatal(err)
	}
	expired := filepath.Join(t.TempDir(), "creds")
	natstest.OK(t, exec.Command("cp", "-a", filepath.Join(dir, "creds"), expired).Run())
	rig.Command(t, 0, "provision", "space", "main", "--dir", dir) // renews the credentials in its embedded broker
	for _, name := range []string{"creds", "rescue.creds", "rescue.former"} {
		natstest.OK(t, os.RemoveAll(filepath.Join(dir, name)))
	}
	natstest.OK(t, os.Rename(expired, filepath.Join(dir, "creds")))
	before := listing(t, dir)
	silent, err := net.Listen("tcp", "127.0.0.1:0") // never answers, so a command that connects fails
	natstest.OK(t, err)
	defer silent.Close()
	url := "nats://" + silent.Addr().String()
	mint := []string{"mint", "probe", "--dir", dir, "--server", url, "-o", filepath.Join(dir, "x.creds")}
	_, stderr := rig.Command(t, 1, mint...)
	want := "creds/doctor.creds: the credential expired at " + past.Add(30*24*time.Hour).UTC().Format(time.RFC3339)
	if !strings.Contains(stderr, want) || !strings.Contains(stderr, "cotalctl rotate system") {
		t.Errorf("got %s, want %q", stderr, want)
	}
	_, stderr = rig.Command(t, 1, "provision", "space", "main", "--dir", dir, "--server", url)
	if !strings.Contains(stderr, want) {
		t.Errorf("got %s, want %q", stderr, want)
	}
	if after := listing(t, dir); after != before {
		t.Errorf("the directory was written to:\n%s\n%s", before, after)
	}
	rig.Command(t, 0, append(mint, "--skip-doctor", "it is rotated tomorrow")...) // connects to no server
}

// TestGateTakes checks that mint compares an unusually large credential with the servers' max_control_line before writing it.
func TestGateTakes(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "main")
	opts := rig.NodeOptions(t, d, "n1")
	natstest.LimitLines(opts, 20_000)
	s := rig.StartNode(t, opts)
	var channels []string
	for i := range 120 {
		channels = append(channels, fmt.Sprintf("a-channel-with-a-long-name-%03d", i))
	}
	file := filepath.Join(t.TempDir(), "big.creds")
	mint := []string{"mint", "agent", "--dir", dir, "--set", "owner=local", "--set", "actor=alice", "--set", "uid=" + strings.Repeat("a", 26),
		"--set", "allowSubscribe=" + strings.Join(channels, ","), "--gate", "64000", "-o", file}
	_, stderr := rig.Command(t, 3, append(mint, "--server", s.ClientURL())...)
	if !strings.Contains(stderr, "FAIL D004 max_control_line on n1: 20000 (expected: >= ") {
		t.Errorf("got %s, want the server's bound", stderr)
	}
	if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the credential was written: %v", err)
	}
	if log := spaceLog(t, d, "main"); len(log) != 1 {
		t.Errorf("log, got %+v, want the provisioning, and nothing of what was refused", log)
	}
	if issued, err := d.Issued("main", time.Now()); err != nil || len(issued) != 0 {
		t.Errorf("issued, got %v, %v, want nothing", issued, err)
	}
	rig.Command(t, 0, mint...)
}

// TestDoctorPageShowsALog checks that the log lines in docs/reference/doctor.md parse.
func TestDoctorPageShowsALog(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "main")
	_, shown, _ := strings.Cut(rig.ReadText(t, rig.Repo("docs/reference/doctor.md")), "```json\n")
	shown, _, _ = strings.Cut(shown, "```")
	natstest.OK(t, os.WriteFile(filepath.Join(dir, "spaces", "main", "log.jsonl"), []byte(shown), 0o600))
	if log := spaceLog(t, d, "main"); len(log) != 2 {
		t.Errorf("got %d log lines, want 2", len(log))
	}
}

// TestGateOfSeveralURLs gives two URLs of unrelated servers. The doctor reaches only one, so the command must refuse and write nothing.
func TestGateOfSeveralURLs(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "main")
	start := func(name string, line int32) *server.Server {
		opts := rig.NodeOptions(t, d, name)
		natstest.LimitLines(opts, line)
		return rig.StartNode(t, opts)
	}
	fit, unfit := start("fit", keydir.DefaultMaxControlLine), start("unfit", 9000)
	creds := filepath.Join(t.TempDir(), "probe.creds")
	mint := []string{"mint", "probe", "--dir", dir, "-o", creds, "--server"}
	before := listing(t, dir)
	for range 3 { // the client library takes the URLs in any order
		_, stderr := rig.Command(t, 3, append(mint, fit.ClientURL()+","+unfit.ClientURL(), "--timeout", "3s")...)
		if !strings.Contains(stderr, "FAIL D001") {
			t.Errorf("got %s, want a server that is missing", stderr)
		}
	}
	if after := listing(t, dir); after != before {
		t.Errorf("the directory was written to: %s", cmp.Diff(before, after))
	}
	rig.Command(t, 0, append(mint, fit.ClientURL())...) // control: the fit server alone passes
}

// TestDoctorFlagsThatStateNothing checks that empty or zero counts and addresses, as from an unset shell variable, are usage errors.
func TestDoctorFlagsThatStateNothing(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--servers=0", "--servers=-5", "--cluster=west=0", "--cluster=west=-1", "--cluster==1", "--address==", "--address=n1=",
		"--address=n1=host", "--address=n1=:4222", "--address=n1=host:0", "--address=n1=host:x", "--address==host:1"} {
		for _, args := range [][]string{{"doctor", flag}, {"doctor", flag, "--from", "none.json"}} {
			if _, stderr := rig.Command(t, 2, args...); !strings.Contains(stderr, strings.SplitN(flag, "=", 2)[0]) {
				t.Errorf("%v: got %s, want the flag named", args, stderr)
			}
		}
	}
	for _, address := range []string{"host:1", "[::1]:4222", "nats://host:4222", "tls://host:4222/"} {
		if err := flags.CheckAddress("n1", address); err != nil {
			t.Errorf("%s: %v", address, err)
		}
	}
}

// TestFirstLineThatNeverEnds checks that the doctor stops reading from a peer whose INFO line is endless.
func TestFirstLineThatNeverEnds(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	natstest.OK(t, err)
	defer listener.Close()
	sent := make(chan int, 1)
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		n, part := 0, bytes.Repeat([]byte("a"), 1<<16)
		for err == nil {
			var wrote int
			wrote, err = conn.Write(part)
			n += wrote
		}
		sent <- n
	}()
	dir, _ := rig.Provisioned(t, "main")
	_, stderr := rig.Command(t, 1, "doctor", "--dir", dir, "--server", "nats://"+listener.Addr().String(), "--timeout", "20s")
	if !strings.Contains(stderr, "first line has more than") {
		t.Errorf("got %s, want the line named", stderr)
	}
	if n := <-sent; n > 64<<20 {
		t.Errorf("%d bytes were read", n)
	}
}
