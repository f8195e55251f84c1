//go:build integration

package root

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"
	"golang.org/x/sys/unix"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

var (
	brokenRuns  = flag.Int("broken-runs", 0, "runs of TestBrokenSpace with drawn harms; 0 takes a few fixed ones")
	brokenFirst = flag.Uint64("broken-first", 1, "the seed of its first run")
)

// brokenSpace is a space on stock servers, with a client for each of its accounts.
type brokenSpace struct {
	t       *testing.T
	draw    *rand.Rand
	dir     string
	d       *keydir.Dir
	servers *natstest.Servers
	folders []string                   // the stores of the servers
	streams [][]jetstream.StreamConfig // by account
	users   []natstest.Creds
	sent    int

	systemKey nkeys.KeyPair // only with -compared
}

// harm is a way to break a space.
type harm struct {
	name    string
	cluster bool // it needs three servers
	quiet   bool // a server need not notice it before it writes
	do      func(s *brokenSpace)
}

var harms = []harm{
	{name: "disk refuses writes", quiet: true, do: func(s *brokenSpace) { s.limitFiles(s.some(), 0) }},
	{name: "disk refused one write", do: func(s *brokenSpace) {
		victims := s.some()
		s.limitFiles(victims, 0)
		_ = s.use() // the write that fails
		s.limitFiles(victims, unix.RLIM_INFINITY)
	}},
	{name: "store is read-only", quiet: true, do: func(s *brokenSpace) {
		for _, i := range s.some() {
			s.chmod(filepath.Join(s.folders[i], "jetstream"), 0o500)
		}
	}},
	{name: "stream is unreadable at a start", do: func(s *brokenSpace) {
		stream := s.stream().Name
		s.restart(s.some(), func(i int) { s.chmod(s.folderOf(i, stream), 0) })
	}},
	{name: "files of a stream are gone", quiet: true, do: func(s *brokenSpace) {
		stream := s.stream().Name
		for _, i := range s.some() {
			natstest.OK(s.t, os.RemoveAll(s.folderOf(i, stream)))
		}
	}},
	{name: "server is killed", do: func(s *brokenSpace) { s.any().Kill() }},
	{name: "server is frozen", do: func(s *brokenSpace) { s.any().Freeze() }},
	{name: "lame duck mode", do: func(s *brokenSpace) {
		p := s.any()
		natstest.OK(s.t, syscall.Kill(p.PID(), syscall.SIGUSR2))
		natstest.Until(s.t, "lame duck mode", func() bool { return strings.Contains(p.Log(), "lame duck mode") })
	}},
	{name: "quorum is lost", cluster: true, do: func(s *brokenSpace) {
		for _, i := range s.draw.Perm(3)[:2] {
			[]func(){s.servers.Processes[i].Kill, s.servers.Processes[i].Freeze}[s.draw.IntN(2)]()
		}
	}},
	{name: "JetStream is off", do: func(s *brokenSpace) {
		s.restart(s.some(), func(i int) { s.edit(i, `(?ms)^jetstream:? *\{.*?^\}`, "") })
	}},
	{name: "server's storage is full", do: func(s *brokenSpace) {
		s.restart(s.some(), func(i int) { s.edit(i, `max_file(_store)?: *\S+`, "max_file_store: 20000") })
	}},
	{name: "server's connections are used up", do: func(s *brokenSpace) {
		s.restart(s.all(), func(i int) { s.edit(i, `\z`, "\nmax_connections: 4\n") })
		for _, p := range s.servers.Processes {
			for range 3 + s.draw.IntN(2) {
				if nc, err := natstest.Dial(p.URL(), s.users[0].Option(), nats.NoReconnect(), nats.IgnoreDiscoveredServers()); err == nil {
					s.t.Cleanup(nc.Close)
				}
			}
		}
	}},
	{name: "stream is full", do: func(s *brokenSpace) {
		config := s.stream()
		for config.AllowMsgSchedules { // such a stream cannot refuse new messages
			config = s.stream()
		}
		config.MaxMsgs, config.Discard = 1, jetstream.DiscardNew
		natstest.Must(s.jetStream(0).UpdateStream(s.t.Context(), config))(s.t)
	}},
	{name: "stream is deleted", do: func(s *brokenSpace) { natstest.OK(s.t, s.jetStream(0).DeleteStream(s.t.Context(), s.stream().Name)) }},
	{name: "account is lost", do: func(s *brokenSpace) {
		account := natstest.Must(s.d.Account("main", ""))(s.t).Public
		s.restart(s.all(), func(i int) {
			s.edit(i, `(?m)^.*`+account+`.*$`, "")
			for _, file := range natstest.Must(filepath.Glob(filepath.Join(s.folders[i], "*", account+".jwt")))(s.t) {
				natstest.OK(s.t, os.Remove(file))
			}
		})
	}},
}

// startBroken provisions a space on n servers, and checks that its clients work.
func startBroken(t *testing.T, n int, draw *rand.Rand) *brokenSpace {
	// Programs that this thread starts must obey file permissions, even for root. The thread ends with the test.
	runtime.LockOSThread()
	if os.Geteuid() == 0 {
		natstest.OK(t, unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_DAC_OVERRIDE, 0, 0, 0))
		natstest.OK(t, unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_DAC_READ_SEARCH, 0, 0, 0))
	}
	s := &brokenSpace{t: t, draw: draw, dir: filepath.Join(t.TempDir(), "D")}
	replicas := fmt.Sprint(n)
	command(t, 0, "provision", "space", "main", "--dir", s.dir, "--offline")
	s.d = natstest.Must(keydir.Open(s.dir))(t)
	if *compared {
		s.addSystemKey()
	}
	plan := spaceservers.Plan(t, s.d, n)
	config := plan.Config
	plan.Processes, plan.Config = true, func(at natstest.Place, store string) string {
		s.folders = slice.AppendNew(s.folders, store)
		return config(at, store)
	}
	s.servers = natstest.StartServers(t, plan)
	command(t, 0, "provision", "space", "main", "--dir", s.dir, "--server", s.servers.URL(), "--replicas", replicas)
	s.users = spaceservers.Users(t, s.d)
	for i := range s.users {
		var configs []jetstream.StreamConfig
		js := s.jetStream(i)
		for info := range js.ListStreams(t.Context()).Info() {
			configs = append(configs, info.Config)
		}
		js.Conn().Close()
		s.streams = append(s.streams, configs)
	}
	natstest.Await(t, func() string { return strings.TrimPrefix(fmt.Sprint(s.use()), "<nil>") })
	return s
}

func (s *brokenSpace) jetStream(account int) jetstream.JetStream {
	nc := natstest.Must(natstest.Dial(s.servers.URL(), s.users[account].Option(), nats.NoReconnect()))(s.t)
	s.t.Cleanup(nc.Close)
	return natstest.Must(natstest.JetStream(nc))(s.t)
}

// stream draws a stream of the first account.
func (s *brokenSpace) stream() jetstream.StreamConfig {
	return s.streams[0][s.draw.IntN(len(s.streams[0]))]
}

func (s *brokenSpace) all() []int { return s.draw.Perm(len(s.folders)) }

// some draws one or more servers.
func (s *brokenSpace) some() []int { return s.all()[:1+s.draw.IntN(len(s.folders))] }

func (s *brokenSpace) any() *natstest.Process { return s.servers.Processes[s.all()[0]] }

func (s *brokenSpace) limitFiles(servers []int, bytes uint64) {
	for _, i := range servers {
		natstest.OK(s.t, unix.Prlimit(s.servers.Processes[i].PID(), unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: bytes, Max: unix.RLIM_INFINITY}, nil))
	}
}

func (s *brokenSpace) folderOf(server int, stream string) string {
	found := natstest.Must(filepath.Glob(filepath.Join(s.folders[server], "jetstream", "*", "streams", stream)))(s.t)
	if len(found) != 1 {
		s.t.Fatalf("the folder of %s, got %v", stream, found)
	}
	return found[0]
}

// chmod sets the mode of a folder and of everything in it, until the test ends.
func (s *brokenSpace) chmod(folder string, mode fs.FileMode) {
	var paths []string
	_ = filepath.WalkDir(folder, func(path string, _ fs.DirEntry, _ error) error { // the server may remove a file meanwhile
		paths = append(paths, path)
		return nil
	})
	for _, path := range slices.Backward(paths) {
		_ = os.Chmod(path, mode)
	}
	s.t.Cleanup(func() {
		for _, path := range paths {
			_ = os.Chmod(path, 0o700)
		}
	})
}

func (s *brokenSpace) edit(server int, pattern, with string) {
	s.servers.Processes[server].Edit(func(config string) string { return regexp.MustCompile(pattern).ReplaceAllString(config, with) })
}

// restart kills servers, changes each, and starts them again. One that does not start stays down.
func (s *brokenSpace) restart(servers []int, change func(i int)) {
	for _, i := range servers {
		s.servers.Processes[i].Kill()
		change(i)
	}
	for _, i := range servers {
		_ = s.servers.Processes[i].TryRestart()
	}
}

// grow writes enough to a stream that it needs a new file. Open files do not mind their permissions.
func (s *brokenSpace) grow() {
	config, js := s.stream(), s.jetStream(0)
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Second)
	defer cancel()
	for i := range 160 {
		if _, err := js.Publish(ctx, subjectIn(config, fmt.Sprint("g", i)), make([]byte, 60_000)); err != nil {
			return
		}
	}
}

func subjectIn(config jetstream.StreamConfig, token string) string {
	return strings.NewReplacer("*", token, ">", token).Replace(config.Subjects[0])
}

// use connects to each account, writes to each of its streams and buckets, and reads the message back.
func (s *brokenSpace) use() error {
	s.sent++
	var mu sync.Mutex
	var failures []error
	var clients sync.WaitGroup
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Second)
	defer cancel()
	for i, user := range s.users {
		nc, err := connect.To(ctx, s.servers.URL(), user.Option(), nats.NoReconnect(), nats.Timeout(time.Second), connect.Quiet())
		if err != nil {
			clients.Wait()
			return err
		}
		defer nc.Close()
		js := natstest.Must(natstest.JetStream(nc))(s.t)
		for _, config := range s.streams[i] {
			clients.Go(func() {
				err := writeAndRead(ctx, js, config, fmt.Sprint("n", s.sent))
				mu.Lock()
				defer mu.Unlock()
				failures = append(failures, err)
			})
		}
	}
	clients.Wait()
	return cmp.Or(failures...)
}

func writeAndRead(ctx context.Context, js jetstream.JetStream, config jetstream.StreamConfig, token string) error {
	data := bytes.Repeat([]byte(token), 500)
	ack, err := js.Publish(ctx, subjectIn(config, token), data)
	if err != nil {
		return fmt.Errorf("write to %s: %w", config.Name, err)
	}
	if config.Retention == jetstream.InterestPolicy { // no consumer waits for the message, so it is not kept
		return nil
	}
	answer, err := js.Conn().RequestWithContext(ctx, "$JS.API.STREAM.MSG.GET."+config.Name, fmt.Appendf(nil, `{"seq":%d}`, ack.Sequence))
	var read struct{ Message struct{ Data []byte } }
	if err == nil && (json.Unmarshal(answer.Data, &read) != nil || !bytes.Equal(read.Message.Data, data)) {
		err = errors.New(string(answer.Data))
	}
	if err != nil {
		return fmt.Errorf("read from %s: %w", config.Name, err)
	}
	return nil
}

// doctor returns the exit code, and the ids of the checks that fail.
func (s *brokenSpace) doctor(more ...string) (code int, failed []string, text string) {
	var out, errs bytes.Buffer
	code = Run(append([]string{"doctor", "--dir", s.dir, "--server", s.servers.URL(), "--timeout", "3s", "-o", "json"}, more...), nil, &out, &errs)
	var report doctor.Report
	_ = json.Unmarshal(out.Bytes(), &report) // there is none if no server answers
	for _, c := range report.Checks {
		if c.Status == doctor.Fail {
			failed = slice.AppendNew(failed, c.ID)
		}
		if c.Status != doctor.Pass {
			text += fmt.Sprintln(c.Status, c.ID, c.Object, c.Got)
		}
	}
	return code, failed, text + errs.String()
}

// TestBrokenSpace harms a running space, lets real clients write and read, and asks the doctor. It must not say FIT while they fail.
func TestBrokenSpace(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	counts := map[string]int{}
	count := func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		counts[fmt.Sprintf(format, args...)]++
	}
	t.Cleanup(func() {
		for _, line := range sorted.Keys(counts) {
			t.Logf("%4d  %s", counts[line], line)
		}
	})
	for i := range cmp.Or(*brokenRuns, len(fixedHarms)) {
		seed := *brokenFirst + uint64(i)
		draw := rand.New(rand.NewPCG(seed, seed))
		h, servers := harm{name: "unharmed"}, 1+2*draw.IntN(2)
		if *brokenRuns == 0 {
			h, servers = harmNamed(fixedHarms[i]), 1
		} else if draw.IntN(5) > 0 {
			h = harms[draw.IntN(len(harms))]
		}
		if h.cluster {
			servers = 3
		}
		t.Run(fmt.Sprintf("%d %s on %d", seed, h.name, servers), func(t *testing.T) {
			t.Parallel()
			s := startBroken(t, servers, draw)
			if h.do == nil {
				code, _, text := s.doctor()
				count("unharmed: exit %d", code)
				if code != 0 {
					t.Errorf("got exit %d on an unharmed space:\n%s", code, text)
				}
				return
			}
			h.do(s)
			early := ""
			if h.quiet && draw.IntN(2) == 0 {
				passive, _, _ := s.doctor()
				active, _, _ := s.doctor("--active")
				early = fmt.Sprintf("; before any write exit %d, with --active %d", passive, active)
			}
			if h.quiet {
				s.grow()
			}
			before := s.use()
			code, _, text := s.doctor()
			after := s.use()
			count("%s: clients fail %t, exit %d%s", h.name, before != nil && after != nil, code, early)
			if code == 0 && before != nil && after != nil {
				t.Errorf("FIT between two failures of the clients: %v; %v\n%s", before, after, text)
			}
			if strings.HasSuffix(h.name, "are gone") && servers == 1 && !strings.Contains(text, "no longer in the store") {
				t.Errorf("the doctor does not miss the folder:\n%s", text)
			}
			if *brokenRuns == 0 && before == nil && !h.quiet {
				t.Error("control: the harm stopped no client")
			}
		})
	}
}

// TestMintOnBrokenStores checks that a fault of a space's stores stops only its new users.
func TestMintOnBrokenStores(t *testing.T) {
	t.Parallel()
	s := startBroken(t, 1, rand.New(rand.NewPCG(1, 1)))
	out := t.TempDir()
	in := func(space string, args ...string) []string {
		return append(args, "--dir", s.dir, "--space", space, "--server", s.servers.URL())
	}
	mint := func(space, file string, more ...string) []string {
		return in(space, append([]string{"mint", "observer", "-o", filepath.Join(out, file)}, more...)...)
	}
	command(t, 0, "provision", "space", "other", "--dir", s.dir, "--server", s.servers.URL())
	wantText(t, 0, mint("main", "first.creds"), "!were not checked")
	wantText(t, 0, []string{"mint", "observer", "--dir", s.dir, "--space", "main", "-o", filepath.Join(out, "blind.creds")}, "the servers were not checked")
	wantText(t, 0, in("main", "doctor"), "^FIT")
	if log := s.servers.Processes[0].Log(); strings.Contains(log, "[ERR]") {
		t.Errorf("a healthy space has left errors in the log:\n%s", log)
	}

	harmNamed("stream is unreadable at a start").do(s)
	wantText(t, 3, mint("main", "new.creds"), "FAIL D060")
	seed := filepath.Join(out, "own.nk")
	natstest.OK(t, os.WriteFile(seed, natstest.Must(natstest.Must(nkeys.CreateUser())(t).Seed())(t), 0o600))
	wantText(t, 3, mint("main", "own.creds", "--key", seed), "FAIL D060")
	wantText(t, 0, mint("other", "other.creds"))
	wantText(t, 0, mint("main", "renewed.creds", "--key", filepath.Join(out, "first.creds")))
	wantText(t, 0, in("main", "revoke", filepath.Join(out, "first.creds")))
}

var fixedHarms = []string{"unharmed", "disk refused one write", "stream is unreadable at a start", "server's storage is full", "account is lost",
	"files of a stream are gone"}

func harmNamed(name string) harm {
	if i := slices.IndexFunc(harms, func(h harm) bool { return h.name == name }); i >= 0 {
		return harms[i]
	}
	return harm{name: name}
}
