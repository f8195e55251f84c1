//go:build clients

package interop

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestScriptClients runs the JavaScript and Python programs in examples/callout.
func TestScriptClients(t *testing.T) {
	t.Parallel()
	built := build(t)
	t.Run("JavaScript", func(t *testing.T) {
		dir := copyClient(t, "client.mjs")
		check(t, os.Symlink(must(filepath.Abs("../internal/dev/test/clientcalls/testdata/js/node_modules"))(t), filepath.Join(dir, "node_modules")))
		testRenewingClient(t, built, "node '"+filepath.Join(dir, "client.mjs")+"'")
	})
	t.Run("Python", func(t *testing.T) {
		file := filepath.Join(copyClient(t, "client.py"), "client.py")
		if r := finish(t, exec.Command("python3", "-m", "py_compile", file)); r.code != 0 {
			t.Fatal(r.stderr)
		}
		// The program runs with another home, so it is told where the interpreter and its packages are.
		r := finish(t, exec.Command("python3", "-c",
			`import nats, nkeys, shlex, sys; print(shlex.join(["env", "PYTHONPATH=" + ":".join(sys.path), sys.executable]))`))
		if r.code != 0 {
			t.Skip("only the syntax was checked: nats-py[nkeys] is not installed")
		}
		testRenewingClient(t, built, strings.TrimSpace(r.stdout)+" '"+file+"'")
	})
}
