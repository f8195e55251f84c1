package interop

import (
	"bufio"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// checkAEP serves an AEP space on a running server. It tests conditional appends by hooks, reading a batch back, and a replay of both.
func checkAEP(t *testing.T, p *product, server string) {
	p.must(t, "provision", "space", "agents", "--contract", "aep-0.1", "--max-bytes", "32MiB", "--server", server, "--servers", "1")
	serve := p.command(t.Context(), "aep", "serve", "--dir", p.dir, "--space", "agents", "--server", server, "--listen", "127.0.0.1:-1")
	var log strings.Builder
	serve.Stderr = &log
	stdout, err := serve.StdoutPipe()
	if err != nil || serve.Start() != nil {
		t.Fatal("cannot start cotalctl aep serve: ", err)
	}
	stop := func() { _, _ = serve.Process.Kill(), serve.Wait() }
	defer stop()
	ready, _ := bufio.NewReader(stdout).ReadString('\n')
	_, url, ok := strings.Cut(strings.TrimSpace(ready), "ready on ")
	if !ok {
		stop()
		t.Fatalf("cotalctl aep serve: %s", &log)
	}
	call := func(stdin string, args ...string) string {
		cmd := p.command(t.Context(), append(args, "--url", url, "--token-file", "admin.token")...)
		cmd.Stdin = strings.NewReader(stdin)
		r := finish(t, cmd)
		if r.code != 0 {
			t.Fatalf("cotalctl %s, got exit %d and %q, want 0", args, r.code, r.stderr)
		}
		return r.stdout
	}
	for _, event := range []string{"UserPromptSubmit", "Stop"} {
		call(`{"session_id": "s1", "hook_event_name": "`+event+`"}`, "aep", "hook", "claude-code")
	}
	call(call("", "aep", "replay", "s1"), "aep", "emit")
	got := regexp.MustCompile(`(session|run)\.\w+`).FindAllString(call("", "aep", "replay"), -1)
	if diff := cmp.Diff([]string{"session.started", "run.started", "run.finished"}, got); diff != "" {
		t.Errorf("the replay (-want +got):\n%s", diff)
	}
}
