//go:build bench && unix

package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

// BenchmarkAgent applies a policy with listed users to a new directory: with files, and with keys in OpenSSH's agent.
func BenchmarkAgent(b *testing.B) {
	users, keys := timing.Size(200, 2), sshagent.NewKeys(4)
	socket, policy := sshagent.Start(b, keys).Socket, "policy: shop\nprofiles: {web: {subscribe: \"in.{user}.>\"}}\nusers:\n  web:\n"
	for i := range users {
		policy += fmt.Sprintf("    - u%d\n", i)
	}
	applying := func(flags string, inAgent int) func(*testing.B) {
		return func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				cmd := exec.Command(program(), strings.Fields("apply shop.yaml --yes "+flags)...)
				cmd.Dir, cmd.Env = b.TempDir(), append(os.Environ(), "SSH_AUTH_SOCK="+socket)
				write(filepath.Join(cmd.Dir, "shop.yaml"), policy)
				write(filepath.Join(cmd.Dir, "agent.pub"), keys.List())
				b.StartTimer()
				output(b, cmd)
				b.StopTimer()
				if creds, held := holding(cmd.Dir+"/creds/*.creds", ""), holding(cmd.Dir+"/.cotal/keys/keys/*/*/*", "ssh-agent:"); creds != users || held != inAgent {
					b.Fatalf("got %d credentials and %d keys in the agent, want %d and %d", creds, held, users, inAgent)
				}
				b.StartTimer()
			}
		}
	}
	timing.Turns(b, 20, timing.Ways{
		"files":    applying("", 0),
		"operator": applying("--agent-keys agent.pub --agent-for operator", 1),
		"all":      applying("--agent-keys agent.pub --agent-for operator,accounts,signing", len(keys)),
	})
}

// holding counts the files of a pattern that have a text.
func holding(pattern, text string) (n int) {
	for _, path := range must.Get(filepath.Glob(pattern)) {
		if strings.Contains(string(must.Get(os.ReadFile(path))), text) {
			n++
		}
	}
	return n
}
