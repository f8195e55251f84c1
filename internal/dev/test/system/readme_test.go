//go:build system

package system_test

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// shownCommand captures the arguments of a command, the exit code in its comment, and its output.
var shownCommand = regexp.MustCompile(`(?m)^\$ cotalctl ([^#\n]+)(?:# exit (\d))?.*\n((?:[^$\x60].*\n)*)`)

// readme returns the README's policy, which is its first YAML block, and the text above and below.
func readme(t *testing.T) (above, policy, below string) {
	above, rest, _ := strings.Cut(string(natstest.Must(os.ReadFile("../../../../README.md"))(t)), "```yaml\n")
	policy, below, _ = strings.Cut(rest, "```\n")
	return above, policy, below
}

// follow runs the commands of a text, looks for the output that it shows, and returns the URL of the broker that they start.
func (l *laptop) follow(text string) (url string) {
	for _, shown := range shownCommand.FindAllStringSubmatch(text, -1) {
		args, background := strings.CutSuffix(strings.TrimSpace(shown[1]), "&")
		if background {
			url, _ = l.serve(args)
			continue
		}
		code, _ := strconv.Atoi(shown[2]) // 0 without a comment
		got := l.run(code, strings.ReplaceAll(args, nats.DefaultURL, url))
		for part := range strings.SplitSeq(shown[3], "…") {
			if !strings.Contains(got, strings.TrimSpace(part)) {
				l.t.Errorf("%s: the output lacks %q", args, part)
			}
		}
	}
	if url == "" {
		l.t.Fatal("the README starts no broker")
	}
	return url
}

func TestReadmeMainJob(t *testing.T) {
	l := newLaptop(t)
	text, _, _ := readme(t)
	text, _, _ = strings.Cut(text, "```diff\n") // the edit and its audit do not depend on the system
	url := l.follow(text)
	wantPublish(t, connect(t, url, l.creds("observer.creds")), "anything", false)
}

func TestReadmePolicy(t *testing.T) {
	l := newLaptop(t)
	_, policy, text := readme(t)
	l.write("policy.yaml", policy)
	url := l.follow(text)
	orders := connect(t, url, l.creds("orders.creds"))
	web := connect(t, url, l.creds("web.creds"))
	wantPublish(t, orders, "orders.events.created", true)
	wantPublish(t, web, "orders.events.created", false)
	wantPublish(t, web, "clicks", false)

	l.write("policy.yaml", strings.Replace(policy, "  web:\n", "  web:\n    publish: clicks\n", 1))
	l.run(0, "apply policy.yaml --yes")
	wantPublish(t, web, "clicks", true)

	l.run(0, "audit policy.yaml")
	l.run(0, "revoke web.alice")
	wantRevoked(t, web, url, l.creds("web.creds"))
	wantPublish(t, orders, "orders.events.created", true)
}

func TestBackupAndRestore(t *testing.T) {
	l := newLaptop(t)
	_, policy, _ := readme(t)
	l.write("policy.yaml", policy)
	l.run(0, "apply policy.yaml --yes")
	url, kill := l.serve("broker run")
	l.run(0, "mint web --set user=alice -o web.creds")
	sessions := func(url string) nats.KeyValue {
		nc := connect(t, url, l.creds("web.creds"), nats.CustomInboxPrefix("_INBOX_web.alice"), nats.NoReconnect())
		js := natstest.Must(natstest.LegacyJetStream(nc))(t)
		return natstest.Must(js.KeyValue("sessions"))(t)
	}
	natstest.Must(sessions(url).PutString("alice.cart", "3"))(t)

	l.write("backup.pub", l.run(0, "space key backup.key"))
	const backup = "space backup --keep 1 --recipient backup.pub --to"
	l.run(0, backup, "my backups")
	kill()
	l.run(0, backup, "my backups") // it finds the files of the killed broker, and removes the first backup

	l.restore("new")

	l.write("other.yaml", "policy: other\nprofiles:\n  web: {publish: clicks}\n")
	l.run(0, "apply other.yaml --yes --dir running")
	url, _ = l.serve("broker run --dir running")
	l.restore("running")
	if got := natstest.Must(sessions(url).Get("alice.cart"))(t).Value(); string(got) != "3" {
		t.Errorf("got %q, want 3", got)
	}
}

// restore runs the command again after one known failure, as its hint says: on Windows, nats-server 2.15.3 at times cannot rename the
// folder of a stream that it restores.
func (l *laptop) restore(dir string) {
	args := []string{"space", "restore", "shop", "--identity", "backup.key", "--yes", "--from", "my backups", "--dir", dir}
	for left := 8; ; left-- {
		out, err := l.command(slices.Concat(l.program, args)).CombinedOutput()
		l.t.Logf("%s", out)
		if left == 0 || !strings.Contains(string(out), `\__msgs__: `) {
			natstest.OK(l.t, err)
			return
		}
	}
}
