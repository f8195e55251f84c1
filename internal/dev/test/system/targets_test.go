//go:build system

package system_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/seaweed"
)

// chatPolicy returns a policy with these users, and the line ends of Windows.
func chatPolicy(users string) string {
	return "policy: shop\r\nprofiles:\r\n  web: {publish: \"chat.{user}\"}\r\nusers:\r\n  web: [" + users + "]\r\n"
}

func TestApplyToAConfiguration(t *testing.T) {
	l := newLaptop(t)
	natstest.OK(t, os.Mkdir(l.path("auth"), 0o700))
	l.write("nats.conf", "listen: 127.0.0.1:-1\r\ninclude auth/users.conf\r\n")
	l.write("auth/users.conf", "authorization {\r\n  users: [\r\n    {user: admin, password: secret}\r\n  ]\r\n}\r\n")
	server := natstest.StartConfigured(t, l.path("nats.conf"))
	url := server.ClientURL()
	l.watcher = natstest.Reloader(t, server)

	l.write("policy.yaml", chatPolicy("alice, bob"))
	l.run(0, "apply policy.yaml --conf nats.conf --yes --server", url)
	l.write("alice.nk", l.read("creds/web.alice.nk"))
	login := natstest.Must(nats.NkeyOptionFromSeed(l.path("alice.nk")))(t)
	alice := connect(t, url, login)
	wantPublish(t, alice, "chat.alice", true)
	wantPublish(t, alice, "chat.bob", false)

	l.write("policy.yaml", chatPolicy("bob"))
	l.run(0, "apply policy.yaml --conf nats.conf --yes --server", url)
	wantRevoked(t, alice, url, login)
	connect(t, url, nats.UserInfo("admin", "secret"))
}

// newStore gives laptops a place for a state. That is git, except under Wine, which has none.
func newStore(t *testing.T, laptops ...*laptop) (location string) {
	if *wine != "" {
		env, _ := seaweed.Start(t, "states")
		for _, l := range laptops {
			l.env = append(l.env, env...)
		}
		return "s3://states/shop"
	}
	origin := filepath.Join(t.TempDir(), "our origin.git")
	laptops[0].exec(0, "git", "init", "--quiet", "--bare", origin)
	for _, l := range laptops {
		l.exec(0, "git", "clone", "--quiet", "--config", "core.autocrlf=true", origin, ".")
	}
	return "git:origin"
}

// send gives another laptop a file, through git if there is one.
func (l *laptop) send(name string, to *laptop) {
	if *wine != "" {
		to.write(name, l.read(name))
		return
	}
	l.exec(0, "git", "add", name)
	l.exec(0, "git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--quiet", "--message", name)
	l.exec(0, "git", "push", "--quiet", "origin", "HEAD")
	to.exec(0, "git", "pull", "--quiet")
}

// Under Wine, the colleague has Linux.
func TestSharedState(t *testing.T) {
	l := newLaptop(t)
	colleague := nativeLaptop(t)
	location := newStore(t, l, colleague)
	l.env = append(l.env, "COTALCTL_IDENTITY=../team.key")
	colleague.env = append(colleague.env, "COTALCTL_IDENTITY="+l.path("../team.key"))
	l.write("team.pub", l.run(0, "space key ../team.key"))
	l.run(0, "state init --recipient team.pub", location)
	l.send(".cotal", colleague)
	colleague.write("nats.conf", colleague.run(0, "broker config --listen 127.0.0.1:-1 --store", colleague.path("../server")))
	url := natstest.StartConfigured(t, colleague.path("nats.conf")).ClientURL()

	for _, turn := range []struct {
		writer, reader *laptop
		listed, minted string
	}{{l, colleague, "alice", "carol"}, {colleague, l, "alice, bob", "dave"}} {
		turn.writer.write("policy.yaml", chatPolicy(turn.listed))
		turn.writer.send("policy.yaml", turn.reader)
		turn.writer.run(0, "apply policy.yaml --yes --server", url)
		turn.writer.run(0, "mint web -o web.creds --set user="+turn.minted)
		nc := connect(t, url, turn.writer.creds("web.creds"))
		wantPublish(t, nc, "chat."+turn.minted, true)
		wantPublish(t, nc, "chat.alice", false)

		turn.reader.wantOwnPaths()
		turn.reader.run(0, "revoke web."+turn.minted)
		wantRevoked(t, nc, url, turn.writer.creds("web.creds"))
		turn.reader.run(0, "doctor")
	}
}

var pathSetting = regexp.MustCompile(`(?m)^\s*(operator|dir|store_dir|pid_file|ports_file_dir): .*`)

// wantOwnPaths checks that the unpacked server.conf names files in this laptop's temporary folder, as its system writes them.
func (l *laptop) wantOwnPaths() {
	show, separator, foreign := "cat dir/server.conf", "/", `\`
	if strings.HasSuffix(l.program[len(l.program)-1], ".exe") {
		show, separator, foreign = `cmd /c type dir\server.conf`, `\\`, "/"
	}
	inside := filepath.Base(l.tmp) + separator + "cotalctl-state-"
	lines := pathSetting.FindAllString(l.run(0, "state run -- "+show), -1)
	if len(lines) < 3 {
		l.t.Errorf("got the paths %q, want those of the operator, the resolver and the store", lines)
	}
	for _, line := range lines {
		if !strings.Contains(line, inside) || strings.Contains(line, foreign) {
			l.t.Errorf("got %s, want a path with %s and without %s", line, inside, foreign)
		}
	}
}
