//go:build integration

package root_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var (
	// shownPorts are the ports that pages use.
	shownPorts = []string{"4222", "4280", "4301", "4302", "4303", "4304", "4305", "4306", "4333", "4401", "4402", "4403", "4404", "4405", "4406",
		"4501", "4502", "4503", "4504", "4505", "4506", "8739", "8787", "9464", "9465"}
	// defaultListeners are the flags, with their ports, by which a command listens unless it is told otherwise.
	defaultListeners = map[string][]string{
		"broker run": {"--listen 4222"}, "broker config": {"--listen 4222"}, "up": {"--listen 4222", "--exchange 4280"},
		"plane serve": {"--exchange 4280"}, "aep serve": {"--listen 8787", "--broker 4222"}, "cbqs serve": {"--listen 8739", "--broker 4222"},
	}
	shownURL     = regexp.MustCompile(`\b(?:nats|tls|wss?|https?|s3)://(?:[^/@\n]*@)?([\w.-]+)(:[\d$])?`)
	shownAddress = regexp.MustCompile(`0\.0\.0\.0|(?:127\.0\.0\.1|localhost):\d{2,4}\b|--server[ =][a-z][\w.-]*(?::\d|\s|$)`)
	clientCreds  = regexp.MustCompile(`cotalctl (?:agent|call|history|say|serve) .*?--creds[ =](\S+)`)
	otherProgram = regexp.MustCompile(`(?m)(?:^|[|;&(]|\bdo |^\w+=.* )\s*(?:nats|nsc|nats-server|kubectl|helm|docker|go|make|npm) `)
)

func TestManual(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	root, params := commandTree(t), stageParams(t, manualScripts)
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		r := &pageRun{root: root, ports: map[string]string{}}
		for i, port := range natstest.FreePorts(env.T().(testing.TB), len(shownPorts)) {
			r.ports[shownPorts[i]] = strconv.Itoa(port)
			env.Setenv("PORT_"+shownPorts[i], strconv.Itoa(port))
		}
		env.Values["page"] = r
		env.Setenv("HOME", env.WorkDir)
		env.Setenv("AEP_URL", "http://127.0.0.1:"+r.ports["8787"])
		return setup(env)
	}
	for _, name := range []string{"page", "shown", "omit", "testedby", "file", "replace", "localize", "ready"} {
		params.Cmds[name] = func(ts *testscript.TestScript, neg bool, args []string) {
			if neg || len(args) == 0 {
				ts.Fatalf("%s: see the top of manual_test.go for its use", name)
			}
			ts.Value("page").(*pageRun).do(ts, name, args)
		}
	}
	testscript.Run(t, params)
}

// pageRun is the state of one script.
type pageRun struct {
	root         *kong.Node
	page         *manualPage
	ports        map[string]string
	replacements [][2]string
	ready        string // the text that the next job prints when it is ready
}

func (r *pageRun) do(ts *testscript.TestScript, name string, args []string) {
	write := func(text string) {
		ts.Check(os.MkdirAll(filepath.Dir(ts.MkAbs(args[0])), 0o700))
		ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(r.localize(ts, text)), 0o600))
	}
	switch name {
	case "replace":
		r.replacements = append(r.replacements, [2]string{args[0], args[1]})
	case "ready":
		r.ready = args[0]
	case "localize":
		write(ts.ReadFile(args[0]))
	case "file":
		i := slices.IndexFunc(r.page.blocks, func(b fencedBlock) bool {
			return !b.hasCommands() && strings.Contains(b.caption+"\n"+b.text, args[1])
		})
		if i < 0 {
			ts.Fatalf("%s has no block with %q", r.page.name, args[1])
		}
		write(r.page.blocks[i].text)
	default:
		page, lines, err := selectLines(r.page, name, args)
		ts.Check(err)
		r.page = page
		for _, line := range lines {
			if name != "omit" && name != "testedby" && (line.isCotalctl() || !otherProgram.MatchString(line.text)) {
				r.run(ts, line)
			}
		}
	}
}

// rewrite applies the script's replacements, and puts free ports in place of those shown.
func (r *pageRun) rewrite(text string) string {
	for _, pair := range r.replacements {
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return regexp.MustCompile(`\b(`+strings.Join(shownPorts, "|")+`)\b`).ReplaceAllStringFunc(text, func(p string) string { return r.ports[p] })
}

// localize rewrites text, and fails if it still names an address that is not the script's own.
func (r *pageRun) localize(ts *testscript.TestScript, text string) string {
	text = r.rewrite(text)
	for _, m := range shownURL.FindAllStringSubmatch(text, -1) {
		if m[1] != "127.0.0.1" && m[1] != "localhost" || m[2] == "" {
			ts.Fatalf("replace %s by a loopback address with a port, in: %s", m[0], text)
		}
	}
	if address := shownAddress.FindString(text); address != "" {
		ts.Fatalf("replace %s by a loopback address with a free port, in: %s", address, text)
	}
	return text
}

func (r *pageRun) run(ts *testscript.TestScript, line shownLine) {
	text := r.localize(ts, line.text)
	for command, flags := range defaultListeners {
		for _, flag := range flags {
			flag, port, _ := strings.Cut(flag, " ")
			if !strings.Contains(text, flag) && (flag != "--broker" || !strings.Contains(text, "--server")) {
				text = regexp.MustCompile(`\bcotalctl `+command+`\b`).ReplaceAllString(text, "$0 "+flag+" 127.0.0.1:"+r.ports[port])
			}
		}
	}
	if m := clientCreds.FindStringSubmatch(text); m != nil && !strings.Contains(text, "--server") && !strings.Contains(ts.ReadFile(m[1]), "# server:") {
		ts.Fatalf("%s names no server, so this would dial the default port: %s", m[1], text)
	}
	ts.Logf("%s:%d: %s", r.page.name, line.number, text)
	shown := outputPattern(r.rewrite(line.output))
	if text, ok := strings.CutSuffix(text, "&"); ok {
		r.start(ts, text, shown.String(), line.output != "")
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*rig.Patience)
	defer cancel()
	// Variables that the line sets are kept for the next one.
	saved := filepath.Join(ts.Getenv("TMPDIR"), "environment")
	cmd := exec.CommandContext(ctx, "bash", "-c", "set -ao pipefail; trap 'env -0 > \"$0\"' EXIT\n"+text, saved)
	var stdout, stderr bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = ts.MkAbs("."), scriptEnv(ts), &stdout, &stderr, time.Second
	_ = cmd.Run() // the exit code is compared below
	fmt.Fprint(ts.Stdout(), &stdout)
	fmt.Fprint(ts.Stderr(), &stderr)
	if got := cmd.ProcessState.ExitCode(); got != line.exit {
		ts.Fatalf("%s:%d: got exit code %d, want %d", r.page.name, line.number, got, line.exit)
	}
	out, errs := stdout.String(), stderr.String()
	if !slices.ContainsFunc([]string{out, out + errs, errs + out}, shown.MatchString) {
		ts.Fatalf("%s:%d: the page shows other output:\n%s", r.page.name, line.number, line.output)
	}
	for pair := range strings.SplitSeq(ts.ReadFile(saved), "\x00") {
		if name, value, ok := strings.Cut(pair, "="); ok && ts.Getenv(name) != value && !slices.Contains([]string{"_", "SHLVL", "PWD"}, name) {
			ts.Setenv(name, value)
		}
	}
}

// start runs a line as a job, in place of an earlier job of the same name. It returns when the job prints what "ready" asked for,
// else what the page shows, else a line on standard output or a log line with "ready".
func (r *pageRun) start(ts *testscript.TestScript, text, shown string, hasOutput bool) {
	name := strings.Fields(text)[0]
	if _, args, ok := strings.Cut(text, "cotalctl "); ok {
		node, _ := descend(r.root, strings.Fields(args))
		name = strings.ReplaceAll(commandName(node), " ", "-")
	}
	path := ts.MkAbs(name)
	if end, ok := rig.RunningJobs.Load(path); ok {
		end.(func(bool) string)(true)
	}
	cmd := exec.Command("bash", "-c", "exec env "+text)
	cmd.Env = scriptEnv(ts)
	rig.StartJob(ts, path, cmd)
	onStdout, onStderr := `\n`, `\bready\b`
	if r.ready != "" {
		onStdout, onStderr, r.ready = r.ready, r.ready, ""
	} else if hasOutput {
		onStdout, onStderr = shown, shown
	}
	for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		out, errs := ts.ReadFile(path+".out"), ts.ReadFile(path+".err")
		if regexp.MustCompile(onStdout).MatchString(out) || regexp.MustCompile(onStderr).MatchString(errs) {
			return
		}
		if time.Since(began) > rig.Patience || strings.Contains(errs, "cotalctl: error:") {
			ts.Fatalf("%s did not print %s:\n%s%s", name, onStdout, out, errs)
		}
	}
}

// scriptEnv returns the environment of a script, which testscript gives only to the programs that it starts itself.
func scriptEnv(ts *testscript.TestScript) []string {
	saved := filepath.Join(ts.Getenv("TMPDIR"), "environment")
	ts.Check(ts.Exec("bash", "-c", `env -0 > "$0"`, saved))
	return strings.Split(strings.TrimSuffix(ts.ReadFile(saved), "\x00"), "\x00")
}

func commandName(node *kong.Node) string {
	if node.Parent == nil {
		return ""
	}
	return strings.TrimSpace(commandName(node.Parent) + " " + node.Name)
}
