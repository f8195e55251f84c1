//go:build integration && unix

package conditions

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const policy = `policy: shop
streams:
  NEWS: {subjects: [news.>], max_bytes: 1MiB}
profiles:
  web: {publish: "news.{user}"}
  job: {publish: "jobs.{user}"}
users: {web: [ann]}
`

// The credential files of a site.
const (
	listed    = "creds/web.ann.creds"
	bystander = "bea.creds" // nobody revokes it
	leaver    = "cy.creds"  // the commands of a cell revoke it
	earlier   = "eve.creds" // some set-ups revoke it
)

// site is a folder with the space shop, its credentials, and the stores of its servers.
type site struct {
	*testing.T
	root    string
	dir     string                    // the space directory, below root
	servers map[string]*server.Server // by the name of the configuration; main has the space
	cluster []*server.Server          // takes the place of main
	own     string                    // the URL of the broker on the directory
	stopOwn func()
	unnamed bool // commands get no --server
}

// result is what a command has done.
type result struct {
	line           string
	code           int
	stdout, stderr string
}

func (r result) String() string {
	return fmt.Sprintf("cotalctl %s: exit %d\n%s%s", r.line, r.code, r.stdout, r.stderr)
}

func newSite(t *testing.T) *site {
	s := &site{T: t, root: filepath.Join(t.TempDir(), "site"), dir: "D", servers: map[string]*server.Server{}}
	natstest.OK(t, os.Mkdir(s.root, 0o700))
	s.write("shop.yaml", policy)
	s.write("backup.pub", s.must("space key @backup.key").stdout)
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.root, name) }

func (s *site) write(name, text string) {
	natstest.OK(s, os.WriteFile(s.path(name), []byte(text), 0o600))
}

// url returns the URLs of the servers that have the space.
func (s *site) url() string {
	if main := s.servers["main"]; main != nil {
		return main.ClientURL()
	}
	var urls []string
	for _, member := range s.cluster {
		urls = append(urls, member.ClientURL())
	}
	return strings.Join(urls, ",")
}

// args splits a command line. @NAME is a file of the site, DIR the flag --dir, and SERVER the flag --server if the site names its servers.
func (s *site) args(line string) (args []string) {
	for word := range strings.FieldsSeq(line) {
		name, isFile := strings.CutPrefix(word, "@")
		switch {
		case isFile:
			args = append(args, s.path(name))
		case word == "DIR":
			args = append(args, "--dir", s.path(s.dir))
		case word == "SERVER" && s.unnamed && args[0] == "mint": // it takes no --timeout without --server
		case word == "SERVER" && s.unnamed:
			args = append(args, "--timeout", rig.Patience.String())
		case word == "SERVER":
			args = append(args, "--timeout", rig.Patience.String(), "--server", s.url())
		default:
			args = append(args, word)
		}
	}
	return args
}

func (s *site) run(line string) result {
	var stdout, stderr bytes.Buffer
	args := s.args(line)
	code := root.Run(args, strings.NewReader(""), &stdout, &stderr)
	return result{strings.Join(args, " "), code, stdout.String(), stderr.String()}
}

func (s *site) exits(want int, line string) result {
	s.Helper()
	r := s.run(line)
	if r.code != want {
		s.Fatalf("want exit %d of %s", want, r)
	}
	return r
}

func (s *site) must(line string) result {
	s.Helper()
	return s.exits(0, line)
}

// configure starts a server with a store of its own, on what broker config prints for a directory.
func (s *site) configure(name, dir string) {
	s.Helper()
	s.write(name+".conf", s.must(fmt.Sprintf("broker config --dir @%s --name %s --listen 127.0.0.1:-1 --store @%[2]s-store", dir, name)).stdout)
	s.start(name)
}

func (s *site) start(name string) {
	s.servers[name] = natstest.StartConfigured(s.T, s.path(name+".conf"))
}

func (s *site) stop(name string) {
	if running := s.servers[name]; running != nil {
		running.Shutdown()
		running.WaitForShutdown()
		delete(s.servers, name)
	}
}

// newTarget starts the server of a new directory with another operator, and returns the flags of a move to it.
func (s *site) newTarget(name string) string {
	s.write("other.yaml", "policy: other\nprofiles:\n  web: {publish: hello}\n")
	s.must("apply @other.yaml --yes --offline --out @other-creds --dir @" + name)
	s.configure(name, name)
	return s.target(name)
}

func (s *site) target(name string) string {
	return fmt.Sprintf("--to @%s --to-server %s", name, s.servers[name].ClientURL())
}

// runBroker runs broker run until stopOwn is called. The result has what it has printed until it was ready, or has ended.
func (s *site) runBroker() result {
	args := s.args("broker run DIR --listen 127.0.0.1:-1")
	log := natstest.Must(os.Create(filepath.Join(s.TempDir(), "log")))(s)
	defer log.Close()
	cmd := exec.Command("cotalctl", args...)
	cmd.Stderr = log
	stdout := natstest.Must(cmd.StdoutPipe())(s)
	natstest.OK(s, cmd.Start())
	s.stopOwn = func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended
		_ = cmd.Wait()
		s.own = ""
	}
	s.Cleanup(s.stopOwn)
	r := result{line: strings.Join(args, " ")}
	url, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		_ = cmd.Wait()
		r.code = cmd.ProcessState.ExitCode()
	}
	s.own = strings.TrimSpace(url)
	r.stderr = rig.ReadText(s.T, log.Name())
	return r
}

func (s *site) startOwn() {
	s.Helper()
	if r := s.runBroker(); r.code != 0 {
		s.Fatal(r)
	}
}

// freeze stops the site's servers and keeps its files. The function that it returns gives a test the site as it is now, at the same path,
// so only one test at a time may have it.
func (s *site) freeze() func(*testing.T) *site {
	addresses := map[string]string{}
	for name, running := range maps.Clone(s.servers) {
		addresses[name] = running.Addr().String()
		s.stop(name)
	}
	kept := filepath.Join(s.TempDir(), "kept")
	s.copyFolder(s.root, kept)
	return func(t *testing.T) *site {
		fresh := &site{T: t, root: s.root, dir: s.dir, servers: map[string]*server.Server{}, unnamed: s.unnamed}
		natstest.OK(t, os.RemoveAll(s.root))
		fresh.copyFolder(kept, s.root)
		var moved []string
		for name, address := range addresses {
			fresh.start(name)
			moved = append(moved, address, fresh.servers[name].Addr().String())
		}
		fresh.readdress(moved...)
		return fresh
	}
}

// readdress takes pairs of an old and a new address. A server gets a new port at each start, and another test may get the old one.
func (s *site) readdress(pairs ...string) {
	replacer := strings.NewReplacer(pairs...)
	s.eachFile(func(name string, text []byte) {
		now := replacer.Replace(string(text))
		if now != string(text) {
			s.write(name, now)
		}
	})
}

// restart starts the server main again, on another configuration.
func (s *site) restart(config string) {
	address := s.servers["main"].Addr().String()
	s.stop("main")
	s.write("main.conf", config)
	s.start("main")
	s.readdress(address, s.servers["main"].Addr().String())
}

// forgetMain stops the server main, and makes the directory forget it.
func (s *site) forgetMain() {
	s.must("broker forget DIR " + s.servers["main"].Addr().String())
	s.stop("main")
	s.unnamed = true
}

// copyFolder changes no file, unlike rig.CopyTree.
func (s *site) copyFolder(from, to string) {
	if out, err := exec.Command("cp", "-pR", from, to).CombinedOutput(); err != nil {
		s.Fatalf("cp: %v: %s", err, out)
	}
}

// eachFile visits the files of the site, except those of streams.
func (s *site) eachFile(visit func(name string, text []byte)) {
	natstest.OK(s, fs.WalkDir(os.DirFS(s.root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "jetstream":
			return fs.SkipDir
		case entry.Type().IsRegular():
			visit(name, natstest.Must(os.ReadFile(s.path(name)))(s))
		}
		return nil
	}))
}

// trust returns a digest of each account JWT, key and credential: in the directories, and in the resolvers of the servers.
func (s *site) trust() map[string]string {
	digests := map[string]string{}
	s.eachFile(func(name string, text []byte) {
		if slices.Contains([]string{".jwt", ".nk", ".creds"}, filepath.Ext(name)) {
			digests[name] = fmt.Sprintf("%.6x", sha256.Sum256(text))
		}
	})
	for _, member := range s.cluster {
		accounts := natstest.Must(member.AccountResolver().(*server.DirAccResolver).Pack(-1))(s)
		digests[member.Name()] = fmt.Sprintf("%.6x", sha256.Sum256([]byte(accounts)))
	}
	return digests
}

// admits reports whether a stock client can log in with a credential file.
func (s *site) admits(url, file string) bool {
	s.Helper()
	nc, err := nats.Connect(url, nats.UserCredentials(s.path(file)), nats.NoReconnect(), nats.Timeout(rig.Patience))
	if err == nil {
		nc.Close()
		return true
	}
	shut := strings.Contains(err.Error(), "maximum account active connections exceeded")
	if !shut && !errors.Is(err, nats.ErrAuthorization) {
		s.Fatalf("%s at %s was neither admitted nor refused: %v", file, url, err)
	}
	return false
}

// judges returns the URL of each server that has the space. If there is none, it starts the broker on the directory.
func (s *site) judges() []string {
	if s.url() == "" && s.own == "" {
		s.startOwn()
	}
	return strings.Fields(strings.ReplaceAll(s.url(), ",", " ") + " " + s.own)
}

// wantLogin checks that every server admits a credential, or that every server refuses it.
func (s *site) wantLogin(file string, want bool) {
	s.Helper()
	for _, url := range s.judges() {
		if got := s.admits(url, file); got != want {
			s.Errorf("%s is admitted at %s: got %t, want %t (the broker on the directory is %q)", file, url, got, want, s.own)
		}
	}
}

// doctor returns the conditions in the doctor's report, which is empty if it reaches no server.
func (s *site) doctor() (names []string, r result) {
	s.Helper()
	r = s.run("doctor --space shop -o json DIR SERVER")
	if r.stdout == "" {
		return nil, r
	}
	var report struct {
		Conditions []struct{ Name, Text, Remedy string }
	}
	natstest.OK(s, json.Unmarshal([]byte(r.stdout), &report))
	for _, c := range report.Conditions {
		if c.Text == "" || c.Remedy == "" {
			s.Errorf("the doctor gives no text or no remedy: %+v", c)
		}
		names = append(names, c.Name)
	}
	r.stdout = fmt.Sprintf("conditions: %+v\n", report.Conditions)
	return names, r
}

// follow makes the target of a finished move the site's directory and server.
func (s *site) follow(target string) {
	s.stop("main")
	if s.own != "" {
		s.stopOwn()
	}
	s.servers["main"] = s.servers[target]
	s.dir = target
	s.unnamed = false
}
