//go:build integration && clients && linux

package signers_test

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

const (
	allKinds  = " --agent-for operator,accounts,signing"
	applyShop = "apply shop.yaml --yes --out creds"
	// mintAgent mints a user of Cotal, which may publish on agentSubject.
	mintAgent    = "mint agent --space main --set owner=local --set actor=alice --set uid=aaaaaaaaaaaaaaaaaaaaaaaaaa --set allowPublish=team -o "
	agentSubject = "cotal.main.chat.local.alice.team"
)

// The numbers of keys that docs/signers.md promises with all kinds in the agent.
const (
	operatorKeys = 1
	shopKeys     = 2 + 1 // one account, and the profile web
	cotalKeys    = 3 * 2 // three accounts
)

// shop returns a policy with these users of the profile web, and more profiles.
func shop(users string, profiles ...string) string {
	return "policy: shop\nusers: {web: [" + users + "]}\nprofiles:\n  web: {publish: \"chat.{user}\"}\n  " + strings.Join(profiles, "\n  ") + "\n"
}

// site is a working directory, with its own HOME and TMPDIR, and at most one server.
type site struct {
	t      *testing.T
	root   string // everything that the commands write is below it
	socket string // the commands' SSH_AUTH_SOCK
	env    []string
	shared bool // .cotal stands for a state in git
	server *natstest.Server
	log    []byte // the output of all commands
}

func newSite(t *testing.T, socket string) *site {
	s := &site{t: t, root: t.TempDir(), socket: socket}
	s.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.path("../home"), "TMPDIR=" + s.path("../tmp"), "GIT_CONFIG_NOSYSTEM=1",
		"GOGC=" + os.Getenv("GOGC"), "GOMAXPROCS=1"}
	s.write("../home/.gitconfig", "[user]\nname = test\nemail = test@example.com\n")
	must.OK(os.Mkdir(s.path("../tmp"), 0o700))
	s.write("shop.yaml", shop("alice, bob"))
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.root, "work", name) }

func (s *site) write(name, text string) {
	must.OK(os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	must.OK(os.WriteFile(s.path(name), []byte(text), 0o600))
}

func (s *site) read(name string) string {
	return string(natstest.Must(os.ReadFile(s.path(name)))(s.t))
}

// offer returns the flag that lists keys.
func (s *site) offer(keys sshagent.Keys) string {
	name := fmt.Sprintf("%.4x.pub", keys.Public()[0])
	s.write(name, keys.List())
	return " --agent-keys " + name
}

// exec runs a program, and returns its exit code and its two outputs.
func (s *site) exec(program string, args ...string) (code int, stdout, stderr string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*natstest.Patience)
	defer cancel()
	var out, errs strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = s.path(""), append(slices.Clone(s.env), "SSH_AUTH_SOCK="+s.socket), &out, &errs
	if err := cmd.Run(); cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	s.log = fmt.Append(s.log, &out, &errs)
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}

// tool runs another program than cotalctl, which must succeed.
func (s *site) tool(program string, args ...string) string {
	s.t.Helper()
	code, stdout, stderr := s.exec(program, args...)
	if code != 0 {
		s.t.Fatalf("%s %q: got exit code %d:\n%s%s", program, args, code, stdout, stderr)
	}
	return stdout
}

// try runs cotalctl. A command that changes servers gets the running one.
func (s *site) try(line string) (code int, stdout, stderr string) {
	s.t.Helper()
	if s.server != nil && reachesServers.MatchString(line) {
		line += " --server " + s.server.URL()
	}
	return s.exec(must.Get(binaries.Cotalctl()), strings.Fields(line)...)
}

var reachesServers = regexp.MustCompile(`^(apply|(de)?provision|revoke|rotate|doctor|space (backup|restore))\b`)

// run runs cotalctl, which must exit with a code and print something that matches each pattern. It returns the standard output.
func (s *site) run(want int, line string, patterns ...string) string {
	s.t.Helper()
	code, stdout, stderr := s.try(line)
	if code != want {
		s.t.Fatalf("%s: got exit code %d, want %d:\n%s%s", line, code, want, stdout, stderr)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(stdout + stderr) {
			s.t.Fatalf("%s: the output does not match %s:\n%s%s", line, pattern, stdout, stderr)
		}
	}
	return stdout
}

// begin makes the directory or the state with some flags, starts a server, and applies shop.yaml.
func (s *site) begin(flags string) {
	s.t.Helper()
	if !s.shared {
		s.run(0, applyShop+flags)
		s.start()
		return
	}
	s.initState(flags)
	s.start()
	s.commit()
	s.run(0, applyShop)
}

// commit commits shop.yaml where the state is shared, because apply demands that there.
func (s *site) commit() {
	s.t.Helper()
	if s.shared {
		s.tool("git", "add", "shop.yaml")
		s.tool("git", "commit", "-qm", "change")
	}
}

// initState makes a repository, and an empty state in it.
func (s *site) initState(flags string) {
	s.t.Helper()
	s.tool("git", "init", "-q", "--bare", "../origin.git")
	s.tool("git", "init", "-q")
	s.tool("git", "remote", "add", "origin", s.path("../origin.git"))
	s.write("state.pub", s.run(0, "space key state.key"))
	s.env = append(s.env, "COTALCTL_IDENTITY="+s.path("state.key"))
	s.run(0, "state init git:origin --recipient state.pub"+flags)
}

// start runs a server on the output of broker config.
func (s *site) start() {
	s.t.Helper()
	s.write("nats.conf", s.run(0, "broker config --listen 127.0.0.1:-1 --store "+s.path("../store")))
	options := natstest.Must(server.ProcessConfigFile(s.path("nats.conf")))(s.t)
	options.PidFile, options.PortsFileDir = "", "" // they would name this process, which outlives the server
	s.server = natstest.Run(s.t, options)
}

// stop ends the server. The next one has another port, so the directory must forget this one.
func (s *site) stop() {
	s.t.Helper()
	address := s.server.Addr().String()
	s.server.Stop()
	s.server = nil
	s.try("broker forget " + address) // it fails if no command has used the server
}

// What a server does with a user who publishes.
const (
	allowed   = "allowed"
	forbidden = "forbidden"
	refused   = "refused at login"
)

// verdicts are keyed by a credential's file and a subject, with a space between them.
type verdicts map[string]string

// shopWorks holds after shop.yaml is applied.
func shopWorks() verdicts {
	return verdicts{"creds/web.alice.creds chat.alice": allowed, "creds/web.alice.creds chat.bob": forbidden}
}

// enforces checks what the server does.
func (s *site) enforces(all ...verdicts) {
	s.t.Helper()
	for _, want := range all {
		got := verdicts{}
		for attempt := range want {
			file, subject, _ := strings.Cut(attempt, " ")
			got[attempt] = s.publish(file, subject)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			s.t.Fatalf("the server's verdicts (-want +got):\n%s", diff)
		}
	}
}

func (s *site) publish(file, subject string) string {
	nc, err := natstest.Dial(s.server.URL(), nats.UserCredentialBytes([]byte(s.read(file))), nats.NoReconnect(),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err == nil {
		defer nc.Close()
		must.OK(nc.Publish(subject, nil))
		natstest.OK(s.t, nc.FlushTimeout(natstest.Patience))
		err = nc.LastError()
	}
	switch text := strings.ToLower(fmt.Sprint(err)); {
	case err == nil:
		return allowed
	case strings.Contains(text, "permissions violation"):
		return forbidden
	case strings.Contains(text, "authorization violation"):
		return refused
	default:
		return text
	}
}

// filesBelow returns the regular files below a folder, by their paths in it. It leaves out those that vanish meanwhile.
func filesBelow(folder string) map[string]string {
	all, tree := map[string]string{}, os.DirFS(folder)
	_ = fs.WalkDir(tree, ".", func(path string, d fs.DirEntry, err error) error { // the function returns no error
		if err == nil && d.Type().IsRegular() {
			if data, err := fs.ReadFile(tree, path); err == nil {
				all[path] = string(data)
			}
		}
		return nil
	})
	return all
}

// directory returns the files of the space directory, or of the decrypted state.
func (s *site) directory() map[string]string {
	s.t.Helper()
	if !s.shared {
		return filesBelow(s.path(".cotal"))
	}
	plain := s.t.TempDir()
	s.run(0, "state run -- cp -R . "+plain)
	return filesBelow(filepath.Join(plain, "dir"))
}

// signed returns the files of the directory that are keys, or that a key has signed. The servers' own copies are left out.
func (s *site) signed() map[string]string {
	kept := map[string]string{}
	for path, text := range s.directory() {
		if !strings.HasPrefix(path, "resolver/") && slices.Contains([]string{".jwt", ".nk", ".creds"}, filepath.Ext(path)) {
			kept[path] = text
		}
	}
	return kept
}

// trusts checks that the operator and the spaces' accounts name exactly these keys of an agent, and this many other keys.
func (s *site) trusts(keys sshagent.Keys, others int) {
	s.t.Helper()
	var named []string
	for path, text := range s.signed() {
		switch {
		case path == "operator.jwt":
			c := must.Get(jwt.DecodeOperatorClaims(text))
			named = append(append(named, c.Subject), c.SigningKeys...)
		case path == "system.jwt": // only the keys of a policy's profiles are kept
			for key, scope := range must.Get(jwt.DecodeAccountClaims(text)).SigningKeys {
				if scope != nil {
					named = append(named, key)
				}
			}
		case filepath.Ext(path) == ".jwt":
			c := must.Get(jwt.DecodeAccountClaims(text))
			named = append(append(named, c.Subject), c.SigningKeys.Keys()...)
		}
	}
	want, got := map[string]int{"others": others}, map[string]int{"others": 0}
	for i := range keys {
		want[fmt.Sprint("key ", i)] = 1
	}
	for _, key := range named {
		raw := ed25519.PublicKey(must.Get(nkeys.Decode(nkeys.Prefix(key), []byte(key))))
		if i := slices.IndexFunc(keys.Public(), func(k ed25519.PublicKey) bool { return k.Equal(raw) }); i >= 0 {
			got[fmt.Sprint("key ", i)]++
		} else {
			got["others"]++
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Fatalf("how often the JWTs name each key (-want +got):\n%s", diff)
	}
}

// onEachKind runs a test with a plain directory, and with a shared state in git.
func onEachKind(t *testing.T, test func(*testing.T, *site)) {
	t.Parallel()
	for name, shared := range map[string]bool{"directory": false, "git": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, "")
			s.shared = shared
			test(t, s)
		})
	}
}
