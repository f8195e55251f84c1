package root_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

// TestAgentScripts runs the scripts of testdata/script/agent. Each has an agent with eight keys, and N.pub lists the first N of them.
func TestAgentScripts(t *testing.T) {
	t.Parallel()
	params := rig.ScriptParams(t, filepath.Join(rig.ScriptsDir, "agent"))
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		keys := sshagent.NewKeys(8)
		env.Setenv("SSH_AUTH_SOCK", sshagent.Serve(t, keys.Keyring()))
		for i := range keys {
			if err := os.WriteFile(filepath.Join(env.WorkDir, fmt.Sprint(i+1, ".pub")), []byte(keys[:i+1].List()), 0o600); err != nil {
				return err
			}
		}
		return setup(env)
	}
	testscript.Run(t, params)
}
