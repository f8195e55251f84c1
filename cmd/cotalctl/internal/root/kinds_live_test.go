//go:build integration && unix

package root_test

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// waitingServices issue nothing while their space is away, and wait for it. They exit with 0 when they are stopped.
var waitingServices = []string{"plane evictor", "plane serve"}

// withoutService has the exit codes of the commands that warn, and then fail because no plane or callout runs.
var withoutService = map[string]int{"endpoint remove": 1, "endpoint takeover": 1, "login revoke": 3, "principal grant": 1, "principal retire": 1,
	"principal takeover": 1}

// TestCommandsWhileMigrating checks commandKinds in the one condition that concerns every kind.
func TestCommandsWhileMigrating(t *testing.T) {
	t.Parallel()
	work := migratingSpaces(t)
	chain := httptest.NewServer(http.NotFoundHandler())
	defer chain.Close()
	for name, uses := range commandKinds {
		for _, use := range uses {
			t.Run(name, func(t *testing.T) {
				line := name + " " + strings.ReplaceAll(use.args, "CHAIN", chain.URL)
				rule := condition.RuleOf(condition.Migrating, use.kind)
				code, said := runWhileMigrating(t, work, line)
				want := map[condition.Rule]int{condition.Refuse: 3, condition.Warn: 0}[rule]
				want = max(want, withoutService[name])
				if slices.Contains(waitingServices, name) {
					want = 0
				}
				if code != want || !strings.Contains(said, "it has moved") {
					t.Errorf("cotalctl %s: got exit %d, want %d and a message that the space has moved:\n%s", line, code, want, said)
				}
			})
		}
	}
}

// runWhileMigrating returns a command's exit code and output. It stops a command that has begun to serve or to wait.
func runWhileMigrating(t *testing.T, work, line string) (code int, said string) {
	var output strings.Builder
	cmd := exec.CommandContext(rig.Bounded(t), "cotalctl", strings.Fields(line)...)
	cmd.Dir = work
	stdout := natstest.Must(cmd.StdoutPipe())(t)
	cmd.Stderr = cmd.Stdout
	natstest.OK(t, cmd.Start())
	ready := regexp.MustCompile(`^(nats|http)://|\bready\b|the space is away`)
	lines := bufio.NewScanner(stdout)
	stopped := false
	for lines.Scan() {
		fmt.Fprintln(&output, lines.Text())
		if !stopped && ready.Match(lines.Bytes()) {
			stopped = true
			_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended
		}
	}
	_ = cmd.Wait() // the caller checks the exit code
	return cmd.ProcessState.ExitCode(), output.String()
}

// migratingSpaces returns a folder with the files that commandKinds names. Each space has the mark that a finished move leaves.
func migratingSpaces(t *testing.T) (work string) {
	work = t.TempDir()
	for name, text := range map[string]string{
		"provision.jsonl": `{"command": "provision space", "space": "main"}`,
		"revoke.jsonl":    `{"command": "revoke", "space": "main", "user": "observer.creds"}`,
		"agent.yaml":      "{owner: local, actor: alice, uid: aaaaaaaaaaaaaaaaaaaaaaaaaa}",
		"serve.yaml":      rig.ReadText(t, rig.ServeFile),
		"shop.yaml":       "policy: shop\nprofiles:\n  web: {publish: \"news.{user}\"}\nusers: {web: [ann]}",
		"site.yaml": fmt.Sprintf("logins: shop\nissuers: {site: {bearers: [{name: alice, sha256: \"%x\"}]}}\n", sha256.Sum256([]byte("a token"))) +
			`rules: [{id: WEB, issuer: site, profile: web, params: {user: "{sub}"}}]`,
	} {
		natstest.OK(t, os.WriteFile(filepath.Join(work, name), []byte(text+"\n"), 0o600))
	}
	rig.Paste(t, work, `cotalctl provision space main
		cotalctl provision scoped agent
		cotalctl mint observer -o observer.creds
		cotalctl provision space main --contract cotal-v0.3 --dir old --offline
		cotalctl provision space main --contract aep-0.1 --dir aep --offline
		cotalctl provision space main --contract cbqs-v2 --dir cbqs --offline
		cotalctl cbqs key new provider.key
		cotalctl apply shop.yaml --yes --dir site --out site-creds
		cotalctl apply shop.yaml --yes --dir shop
		cotalctl callout provision site.yaml --yes --dir site
		cotalctl space key backup.key >backup.pub
		cotalctl space backup --dir shop --to backups --recipient backup.pub
		for record in .cotal/spaces/*/space.yaml */spaces/*/space.yaml; do echo "away: it has moved" >>"$record"; done`)
	if t.Failed() {
		t.FailNow()
	}
	rig.RunBroker(t, work, "cotalctl broker run --dir site --listen 127.0.0.1:-1") // the commands of the callout need one
	return work
}
