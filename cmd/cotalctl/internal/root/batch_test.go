//go:build integration

package root_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/batch"
)

// fleet is a batch that creates spaces with agents in a folder.
type fleet struct {
	folder         string
	spaces, agents int
}

func (f fleet) dir() string { return filepath.Join(f.folder, ".cotal") }

func (f fleet) creds(space, agent int) string {
	return filepath.Join(f.folder, "creds", fmt.Sprintf("s%d/a%d.creds", space, agent))
}

func (f fleet) write(t *testing.T) string {
	var text strings.Builder
	for s := range f.spaces {
		fmt.Fprintf(&text, `{"command":"provision space","space":"s%d"}`+"\n", s)
		for a := range f.agents {
			set := fmt.Sprintf(`{"owner":"local","actor":"a%d","uid":"%026d","allowSubscribe":["team.>"],"allowPublish":["team.all"]}`, a, a)
			fmt.Fprintf(&text, `{"command":"provision principal","space":"s%d","set":%s}`+"\n", s, set)
			fmt.Fprintf(&text, `{"command":"mint","space":"s%d","profile":"agent","set":%s,"out":%q}`+"\n", s, set, f.creds(s, a))
		}
	}
	return writeLines(t, text.String())
}

func writeLines(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "batch.jsonl")
	natstest.OK(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// run runs the batch as a process and counts the results by status. If killAfter > 0, it kills the process after that many.
func (f fleet) run(t *testing.T, file string, killAfter int) (counts map[string]int) {
	cmd := exec.CommandContext(t.Context(), "cotalctl", "batch", file, "--dir", f.dir(), "--timeout", "1m")
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.StdoutPipe()
	began := time.Now()
	natstest.OK(t, errors.Join(err, cmd.Start()))
	counts = map[string]int{}
	for n, dec := 1, json.NewDecoder(out); ; n++ {
		var result batch.Result
		if dec.Decode(&result) != nil {
			break
		}
		if counts[result.Status]++; n == killAfter {
			_ = cmd.Process.Kill()
		}
	}
	if err := cmd.Wait(); err != nil && killAfter == 0 {
		t.Fatalf("got %v\n%s", err, errs.String())
	}
	t.Logf("%v in %.1fs, with %.1fs of CPU", counts, time.Since(began).Seconds(), cpuOf(cmd))
	return counts
}

func cpuOf(cmd *exec.Cmd) float64 {
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
}

// wantEachOnce checks that each agent exists exactly once on the server, in the records and as a file. It connects as one agent per space.
func (f fleet) wantEachOnce(t *testing.T, d *keydir.Dir, url string) {
	for s := range f.spaces {
		name := fmt.Sprint("s", s)
		js := rig.Admin(t, d, url, name, "")
		for _, stream := range []string{"DM_", "DLV_"} {
			if info, err := js.StreamInfo(stream + name); err != nil || info.State.Consumers != f.agents {
				t.Fatalf("%s%s: got %+v, %v, want %d durables", stream, name, info, err, f.agents)
			}
		}
		info, err := rig.Admin(t, d, url, name, "authority").StreamInfo("KV_cotal_acl_" + name)
		if err != nil || info.State.LastSeq != uint64(f.agents) {
			t.Fatalf("%s: got %+v, %v, want %d writes of a record", name, info, err, f.agents)
		}
		records, err := d.Issued(name, time.Now())
		files, _ := os.ReadDir(filepath.Dir(f.creds(s, 0)))
		if err != nil || len(records) != f.agents || len(files) != f.agents {
			t.Fatalf("%s: got %d on record, %d files, %v, want %d", name, len(records), len(files), err, f.agents)
		}
		recorded := map[string]bool{}
		for _, i := range records {
			recorded[i.User] = true
		}
		for a := range f.agents {
			if held := credential.ClaimsIn(f.creds(s, a)); held == nil || !recorded[held.Subject] {
				t.Fatalf("%s is not whole, or not on record", f.creds(s, a))
			}
		}
		nc, err := nats.Connect(url, nats.UserCredentials(f.creds(s, s%f.agents)), nats.Timeout(rig.Patience))
		natstest.OK(t, err)
		nc.Close()
	}
}

// fill runs the batch on a broker with one empty space. If killAfter > 0, a killed run comes first.
func (f fleet) fill(t *testing.T, killAfter int, then func(file string, d *keydir.Dir, url string)) {
	file := f.write(t)
	rig.Command(t, 0, "provision", "space", "s0", "--dir", f.dir())
	d, err := keydir.Open(f.dir())
	natstest.OK(t, err)
	broker := exec.CommandContext(t.Context(), "cotalctl", "broker", "run", "--dir", f.dir(), "--listen", "127.0.0.1:-1")
	out, err := broker.StdoutPipe()
	natstest.OK(t, errors.Join(err, broker.Start()))
	defer func() { // a clean stop takes 10 ms for each durable
		_, _ = broker.Process.Kill(), broker.Wait()
		t.Logf("the broker used %.1fs of CPU", cpuOf(broker))
	}()
	url, err := bufio.NewReader(out).ReadString('\n')
	if url = strings.TrimSpace(url); err != nil {
		t.Fatal(err)
	}
	if killAfter > 0 {
		f.run(t, file, killAfter)
	}
	f.run(t, file, 0)
	f.wantEachOnce(t, d, url)
	then(file, d, url)
}

func TestBatchKilled(t *testing.T) {
	t.Parallel()
	f := fleet{t.TempDir(), 2, 12}
	f.fill(t, 2, func(file string, d *keydir.Dir, url string) {
		// Simulate a kill after the credential was recorded: the temporary file has the key, with or without the JWT.
		for agent, keep := range []func(string) string{
			func(text string) string { return text },
			func(text string) string { return text[strings.Index(text, "*****"):] },
		} {
			path := f.creds(0, agent)
			left, _ := files.Leftover(path)
			text, err := os.ReadFile(path)
			natstest.OK(t, errors.Join(err, os.WriteFile(left, []byte(keep(string(text))), 0o600), os.Remove(path)))
		}
		if got := f.run(t, file, 0); got[batch.Done] != 2 {
			t.Errorf("got %v, want 2 done", got)
		}
		f.wantEachOnce(t, d, url)
	})
}

// A batch on standard input answers each line at once, and releases the directory and its stores while it waits.
func TestBatchStreamIdles(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), ".cotal")
	stdin, lines := io.Pipe()
	results, stdout := io.Pipe()
	code := make(chan int)
	go func() { code <- root.Run([]string{"batch", "-", "--dir", dir}, stdin, stdout, io.Discard) }()
	answers := bufio.NewReader(results)
	for _, want := range []string{batch.Done, batch.Unchanged} {
		fmt.Fprintln(lines, `{"command":"provision space","space":"main"}`)
		if got, err := answers.ReadString('\n'); !strings.Contains(got, `"status":"`+want) {
			t.Fatalf("got %s, %v, want %s", got, err, want)
		}
		rig.Command(t, 0, rig.PrincipalArgs("provision", dir, "--timeout", "1m")...)
	}
	lines.Close()
	if got := <-code; got != 0 {
		t.Errorf("got exit code %d, want 0", got)
	}
}

func TestBatchRevokesWithOnePush(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "main")
	s, err := embedded.Start(rig.Bounded(t), embedded.Options{Dir: d, Config: keydir.ServerOptions{Port: -1, MaxPayload: 32 << 10}, Announce: true})
	natstest.OK(t, err)
	defer s.Shutdown()
	revocations := func(n int) string {
		var text strings.Builder
		for range n {
			user, _ := nkeys.CreateUser()
			key, _ := user.PublicKey()
			fmt.Fprintf(&text, `{"command":"revoke","space":"main","user":%q}`+"\n", key)
		}
		return writeLines(t, text.String())
	}
	held := func() *keydir.Account {
		account, err := d.Account("main", "")
		natstest.OK(t, err)
		if token, err := s.LookupAccount(rig.Bounded(t), account.Public); err != nil || token != account.JWT {
			t.Fatalf("the server holds another JWT than the directory: %v", err)
		}
		return account
	}
	file := revocations(200)
	rig.Command(t, 0, "batch", file, "--dir", dir)
	first := held()
	if late := first.Claims.IssuedAt - time.Now().Unix(); len(first.Claims.Revocations) != 200 || late > 5 { // each push advances iat by a second
		t.Errorf("got %d revocations in a JWT %ds ahead, want 200 in one push", len(first.Claims.Revocations), late)
	}
	rig.Command(t, 0, "batch", file, "--dir", dir)
	if out, _ := rig.Command(t, 3, "batch", revocations(200), "--dir", dir); strings.Count(out, "the limit is 32768") != 200 {
		t.Errorf("got %.400s, want each line refused for the size of the JWT", out)
	}
	if held().JWT != first.JWT {
		t.Error("a second run or a refused one has changed the account")
	}
}
