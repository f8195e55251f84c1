//go:build integration && unix

package root_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestConnectionSources gives each source of a connection a server of its own, and sees where each command logs in first.
func TestConnectionSources(t *testing.T) {
	s := rig.NewPlaneShell(t)
	template := reachFiles(s)
	for name, row := range rig.Reaching {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from := func(least rig.Looks, source string) string { return map[bool]string{true: source}[row.Looks >= least] }
			cases := []struct{ sources, want string }{
				{"flag context broker remembered environment", "flag"},
				{"context broker remembered environment", "context"},
				{"broker remembered environment", from(rig.AtBroker, "broker")},
			}
			if row.Looks != rig.AtBroker { // they would start a broker or ask for one
				cases = append(cases, struct{ sources, want string }{"remembered environment", from(rig.AtDirectory, "remembered")})
			}
			if row.Looks == rig.AtAll {
				cases = append(cases, struct{ sources, want string }{"--remember environment", "environment"})
			}
			if name == "rotate operator" { // it refuses to run beside a broker
				cases = []struct{ sources, want string }{{"flag context remembered", "flag"}, {"context remembered", "context"}, cases[3], cases[4]}
			}
			for _, c := range cases {
				if c.want == "" && (name == "services serve" || name == "agent" || name == "mcp" || name == "serve") {
					continue // they would stay with the servers of the plane
				}
				line := name + " FLAGS " + strings.ReplaceAll(row.Args, "$PLANE", s.Exchange)
				if got, output := firstLogin(t, template, line, strings.Fields(c.sources)); got != c.want {
					t.Errorf("with %s: it logged in at %q, want %q:\n%s", c.sources, got, c.want, output)
				}
			}
		})
	}
}

// reachFiles makes the files that the rows of reaching name, and returns their folder. The plane keeps running, on another directory.
func reachFiles(s *rig.PlaneShell) string {
	s.Up()
	for _, line := range []string{
		"cotalctl endpoint add com.acme.dice roll -o t/dice.creds",
		"cotalctl principal activate alice --channel team --call com.acme.dice -o t/alice.creds",
		"cotalctl services secret -o t/services.secret",
	} {
		s.OK(os.MkdirAll(filepath.Join(s.Work, "t"), 0o700))
		s.Run(line)
	}
	for name, text := range map[string]string{
		"batch.jsonl":      `{"command": "provision space", "space": "main"}`,
		"agent.yaml":       "{owner: local, actor: alice, uid: aaaaaaaaaaaaaaaaaaaaaaaaaa}",
		"serve.yaml":       `{name: com.acme.deploy, instance: a1a1a1a1a1a1a1a1a1a1a1a1a1, epoch: "0", commands: [{name: status, class: journal, targets: [untargeted]}]}`,
		"shop/token":       reachToken,
		"shop/policy.yaml": reachPolicy,
		"shop/logins.yaml": fmt.Sprintf(reachLogins, sha256.Sum256([]byte(reachToken))),
	} {
		s.OK(os.MkdirAll(filepath.Dir(filepath.Join(s.Work, "t", name)), 0o700))
		s.OK(os.WriteFile(filepath.Join(s.Work, "t", name), []byte(text+"\n"), 0o600))
	}
	s.Run(`sh -exc 'cd t; mkdir old cbqs
		cotalctl provision space main
		cotalctl provision scoped agent >/dev/null
		cotalctl mint observer -o observer.creds
		cotalctl space key backup.key >backup.pub
		cotalctl space backup --to backups --recipient backup.pub
		cotalctl provision space main --contract cotal-v0.3 --dir old/.cotal --offline
		cotalctl mint observer --dir old/.cotal -o old/old.creds
		cotalctl provision space main --contract aep-0.1 --dir aep/.cotal --offline
		cotalctl provision space main --contract cbqs-v2 --dir cbqs/.cotal --offline
		cotalctl cbqs key new cbqs/key
		cd shop
		cotalctl apply policy.yaml --yes
		cotalctl callout provision logins.yaml --yes
		cd ..; rm -rf .cotal/jetstream shop/.cotal/jetstream'`)
	return filepath.Join(s.Work, "t")
}

const (
	reachToken  = "0123456789abcdef0123456789abcdef0123456789abcdef"
	reachPolicy = `policy: shop
buckets: {logins: {history: 1}}
profiles:
  web: {publish: "news.{user}"}
  reader: {kv: logins}`
	reachLogins = `logins: shop
reader: reader
issuers: {site: {bearers: [{name: alice, sha256: "%x"}]}}
rules:
- {id: WEB, issuer: site, profile: web, params: {user: "{sub}"}, must: [{resource: logins, key: "user.{sub}", where: {state: active}}]}`
)

// refuser is a server's check of logins. It reports each one under a name, and refuses it.
type refuser struct {
	name   string
	logins chan string
}

func (r refuser) Check(server.ClientAuthentication) bool {
	select {
	case r.logins <- r.name:
	default:
	}
	return false
}

// firstLogin runs a command line in a copy of a folder. It returns the source whose server saw the first login, or "" if the command
// ended without one.
func firstLogin(t *testing.T, template, line string, sources []string) (source, output string) {
	work, logins := t.TempDir(), make(chan string, 1)
	rig.CopyTree(t, template, work)
	words, dir := strings.Fields(line), ".cotal"
	if i := slices.Index(words, "--dir"); i >= 0 {
		dir = words[i+1]
	}
	flags, env := []string{}, []string{"HOME=" + work, "XDG_CONFIG_HOME=" + work}
	writeJSON := func(name string, value map[string]string) {
		natstest.OK(t, os.WriteFile(filepath.Join(work, name), natstest.Must(json.Marshal(value))(t), 0o600))
	}
	for _, name := range sources {
		if name == "--remember" {
			flags = append(flags, name)
			continue
		}
		at := natstest.Run(t, &server.Options{Host: "127.0.0.1", Port: -1, NoLog: true, NoSigs: true, AlwaysEnableNonce: true, MaxControlLine: 1 << 16,
			CustomClientAuthentication: refuser{name, logins}})
		defer at.Stop()
		switch name {
		case "flag":
			flags = append(flags, "--server", at.URL())
		case "context":
			writeJSON("context.json", map[string]string{"url": at.URL()})
			flags = append(flags, "--context", "./context.json")
		case "broker":
			lock, _, err := natstest.Must(keydir.Open(filepath.Join(work, dir)))(t).AcquireBroker(t.Context(), 0)
			natstest.OK(t, err)
			defer func() { natstest.OK(t, lock.Release()) }()
			natstest.OK(t, lock.Announce(keydir.Running{PID: os.Getpid(), URL: at.URL(), ServerID: at.ID()}))
		case "remembered":
			writeJSON(filepath.Join(dir, "connection.json"), map[string]string{"schema": "cotalctl/connection/v1", "url": at.URL()})
		case "environment":
			env = append(env, "NATS_URL="+at.URL())
		}
	}
	i := slices.Index(words, "FLAGS")
	cmd := exec.CommandContext(rig.Bounded(t), "cotalctl", slices.Concat(words[:i], flags, words[i+1:])...)
	var log natstest.Log
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = work, append(cmd.Environ(), env...), &log, &log
	natstest.Must(cmd.StdinPipe())(t) // a client ends with its input
	natstest.OK(t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case source = <-logins:
		_ = cmd.Process.Kill() // it may have ended
		<-ended
	case <-ended:
		if len(logins) > 0 {
			source = <-logins
		}
	}
	return source, log.String()
}
