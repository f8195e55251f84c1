//go:build integration && clients && unix

package root_test

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

// TestMCPWithTypeScript lets the official TypeScript SDK drive two servers.
func TestMCPWithTypeScript(t *testing.T) {
	t.Parallel()
	s, dir := newMCPSpace(t, cotaltest.Options{}), t.TempDir()
	for _, name := range []string{"alice", "bob"} {
		writeCreds(t, dir, name+".creds", s.Activate(name, map[string]any{"allowSubscribe": []any{"team"}, "allowPublish": []any{"team"},
			"role": name + "s", "capabilities": []any{cotaltest.Grant(echo, "say")}}))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*rig.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, *learnNode, "testdata/mcp/hosts.mjs", s.URL)
	cmd.Env, cmd.WaitDelay = append(os.Environ(), "HOME="+dir), time.Second
	out, err := cmd.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Fatal(err)
	}
}
