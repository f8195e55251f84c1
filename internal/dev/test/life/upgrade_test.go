//go:build integration && long && linux

package life_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A space of release 1dee6012 keeps its waiting messages in the upgrade, and that release's clients go on with their credentials.
func TestUpgrade(t *testing.T) {
	old := newMachine(t, released(t, "1dee6012"))
	today := machine{t, old.dir, []string{natstest.Must(binaries.Cotalctl())(t)}}
	flags := loopbackFlags(t)

	// 1. The release runs the space. Alice reads everything, Bob is away, and so is the worker that holds a role.
	space := old.up(flags...)
	old.run("endpoint", "add", "com.acme.ship", "ping", "--action", "deploy", "-o", "ship.creds")
	old.run("principal", "activate", "alice", "--channel", "team", "--call", "com.acme.ship", "-o", "alice.creds")
	old.run("principal", "activate", "bob", "--channel", "team", "-o", "bob.creds")
	old.run("principal", "activate", "worker", "--role", "builder", "-o", "worker.creds")
	old.run("principal", "activate", "writer", "--read", "news", "--set", "allowPublish=team", "-o", "writer.creds")
	old.run("agent", "--creds", "bob.creds", "--lines", "--no-replay") // in that release, a member must have joined once
	alice := old.start("agent", "--creds", "alice.creds", "--no-replay").await("hears")
	const count, size = 10, 50_000
	text := func(kind string, i int) string { return fmt.Sprintf("%s-%d.", kind, i) }
	for i := range count {
		old.run("say", "--creds", "writer.creds", "team", text("post", i)+strings.Repeat("x", size))
		old.run("say", "--creds", "writer.creds", "@bob", text("direct", i))
		old.run("say", "--creds", "writer.creds", "%builder", text("task", i))
		alice.await(text("post", i))
	}
	awaitCopies := func(least, most int64) {
		t.Helper()
		natstest.Await(t, func() string {
			if got := old.streamBytes()["DLV_main"] / size; got < least || got > most {
				return fmt.Sprintf("the space stores %d copies, want %d to %d", got, least, most)
			}
			return ""
		})
	}
	awaitCopies(2*count, 2*count)
	alice.stop(syscall.SIGINT)
	space.stop(syscall.SIGTERM)

	// 2. Today's up takes over, and takes a post even before the streams are migrated.
	today.up(flags...)
	old.run("say", "--creds", "writer.creds", "team", "before the migration")
	today.run("provision", "space", "main")

	// 3. Every waiting message arrives, and no read copy stays.
	bob := old.start("agent", "--creds", "bob.creds", "--no-replay")
	worker := old.start("agent", "--creds", "worker.creds")
	for i := range count {
		bob.await(text("post", i)).await(text("direct", i))
		worker.await(text("task", i))
	}
	bob.await("before the migration")
	alice = old.start("agent", "--creds", "alice.creds", "--no-replay").await("before the migration") // one unread copy would keep its whole file
	awaitCopies(0, 0)
	alice.stop(syscall.SIGINT)

	// 4. The clients of the release work.
	old.start("serve", "--creds", "ship.creds", "--", "sh", "-c", `echo "\"done $0\""`).await("serves")
	for _, command := range []string{"ping", "deploy"} {
		if got := old.run("call", "--creds", "alice.creds", "com.acme.ship", command); !strings.Contains(got, "done "+command) {
			t.Errorf("call %s: got %q", command, got)
		}
	}
	model := old.mcp("alice.creds")
	model.use("send", `{"to":"@bob","text":"from the model"}`)
	bob.await("from the model")
	old.run("say", "--creds", "bob.creds", "team", "after the upgrade")
	model.receive("after the upgrade")
	if got := model.use("call", `{"endpoint":"com.acme.ship","command":"ping"}`); !strings.Contains(got, "done ping") {
		t.Errorf("the tool call: got %q", got)
	}
}

// released builds the cotalctl of a commit from the repository's history, unless the folder in RELEASE_BIN has it.
func released(t *testing.T, commit string) string {
	if dir := os.Getenv("RELEASE_BIN"); dir != "" {
		return filepath.Join(dir, "cotalctl")
	}
	dir := t.TempDir()
	if out, err := exec.Command("sh", "-c", `git -C ../../../.. archive "$0" | tar -x -C "$1"`, commit, dir).CombinedOutput(); err != nil {
		t.Fatalf("cannot get the source of %s: %v\n%s", commit, err, out)
	}
	goCommand(t, dir, "build", "-o", "program", "./cmd/cotalctl")
	return filepath.Join(dir, "program")
}
