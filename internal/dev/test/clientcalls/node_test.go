//go:build clients

package clientcalls

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

var nodeProgram = flag.String("node", "", "the Node.js `program`; testdata/js must have its packages installed")

// TestJavaScriptCalls sends all calls to one Node.js process, because starting it takes longer than a call.
func TestJavaScriptCalls(t *testing.T) {
	if *nodeProgram == "" {
		t.Skip("needs -node: run make clients")
	}
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), *nodeProgram, "testdata/js/calls.mjs")
	cmd.Stderr = os.Stderr
	in, out := must.Get(cmd.StdinPipe()), bufio.NewScanner(must.Get(cmd.StdoutPipe()))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	do := actions{}
	for _, c := range loadCalls(t) {
		do[c.Name] = func(e *env) {
			must.OK(json.NewEncoder(in).Encode(map[string]string{"url": e.url, "creds": e.creds, "call": c.Name}))
			result := make(chan string, 1)
			go func() { out.Scan(); result <- out.Text() }()
			select {
			case text := <-result:
				same(text, "ok")
			case <-e.ctx.Done():
				must.Get(fmt.Fprintln(in))
				defer time.AfterFunc(patience, func() { _ = cmd.Process.Kill() }).Stop()
				same(<-result, "ok")
			}
		}
	}
	testClient(t, "nats.js", do)
}
