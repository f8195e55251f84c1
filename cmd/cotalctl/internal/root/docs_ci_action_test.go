package root_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// installAction is how the workflows of the manual refer to action.yml.
const installAction = "YOUR-ORG/cotalctl@COMMIT"

// actionProgram replaces cotalctl's source, which takes minutes to compile. It prints its revision, or runs the cotalctl of TestMain.
const actionProgram = `package main

import (
	"os"
	"syscall"
)

func main() {
	if os.Args[1] == "revision" {
		println(%q)
		return
	}
	panic(syscall.Exec(%q, append([]string{"cotalctl"}, os.Args[1:]...), os.Environ()))
}
`

// actionRunner runs the shell steps of action.yml with the real bash and go, and imitates the actions that it uses.
type actionRunner struct {
	action struct {
		Inputs map[string]struct{ Default string }
		Runs   struct{ Steps []workflowStep }
	}
	source, cotalctl string
	path             string            // the PATH, without the cotalctl of TestMain
	env              []string          // the job's variables
	cache            map[string]string // the saved folder for each key
	builds           int
}

func newActionRunner(t *testing.T) *actionRunner {
	for _, program := range []string{"bash", "go"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	r := &actionRunner{source: filepath.Join(t.TempDir(), "the source"), cotalctl: natstest.Must(exec.LookPath("cotalctl"))(t),
		env: []string{"RUNNER_OS=Linux", "RUNNER_ARCH=X64"}, cache: map[string]string{}}
	r.path = strings.TrimPrefix(os.Getenv("PATH"), filepath.Dir(r.cotalctl)+":")
	natstest.OK(t, yaml.Unmarshal(natstest.Must(os.ReadFile("../../../../action.yml"))(t), &r.action))
	r.write(t, "go.mod", "module example.com/cotalctl\n\ngo 1.26.0\n")
	r.revise(t, "first")
	return r
}

func (r *actionRunner) write(t *testing.T, name, text string) {
	name = filepath.Join(r.source, name)
	natstest.OK(t, os.MkdirAll(filepath.Dir(name), 0o700))
	natstest.OK(t, os.WriteFile(name, []byte(text), 0o600))
}

func (r *actionRunner) revise(t *testing.T, revision string) {
	r.write(t, "cmd/cotalctl/main.go", fmt.Sprintf(actionProgram, revision, r.cotalctl))
}

// actionValues are the values that a step's expressions can read.
type actionValues map[string]string

var (
	actionExpression = regexp.MustCompile(`\$\{\{ (\S+) \}\}`)
	actionComparison = regexp.MustCompile(`^(\S+) ([=!])= '(\w*)'$`)
)

func (v actionValues) expand(text string) string {
	return actionExpression.ReplaceAllStringFunc(text, func(match string) string { return v[strings.Fields(match)[1]] })
}

func (v actionValues) holds(t *testing.T, condition string) bool {
	return condition == "" || !slices.ContainsFunc(strings.Split(condition, " && "), func(term string) bool {
		m := actionComparison.FindStringSubmatch(term)
		if m == nil {
			t.Fatalf("the test cannot evaluate %q", term)
		}
		return (v[m[1]] == m[3]) != (m[2] == "=")
	})
}

// install runs the action in a new job, and returns the folder that it adds to the PATH.
func (r *actionRunner) install(t *testing.T, with map[string]string) (string, error) {
	temp, values, hasGo := t.TempDir(), actionValues{"github.action_path": r.source}, false
	for name, input := range r.action.Inputs {
		values["inputs."+name] = cmp.Or(with[name], input.Default)
	}
	for _, step := range r.action.Runs.Steps {
		if !values.holds(t, step.If) {
			continue
		}
		key, folder := values.expand(step.With["key"]), values.expand(step.With["path"])
		switch name, _, _ := strings.Cut(step.Uses, "@"); name {
		case "actions/setup-go":
			hasGo = true
		case "actions/cache/restore":
			for _, saved := range slices.Sorted(maps.Keys(r.cache)) {
				if strings.HasPrefix(saved, key) { // as on GitHub, a longer key is restored too
					natstest.OK(t, os.CopyFS(folder, os.DirFS(r.cache[saved])))
					values["steps."+step.ID+".outputs.cache-hit"] = fmt.Sprint(saved == key)
					break
				}
			}
		case "actions/cache/save":
			r.cache[key] = t.TempDir()
			natstest.OK(t, os.CopyFS(r.cache[key], os.DirFS(folder)))
		case "":
			builds := strings.Contains(step.Run, "go build")
			if builds != hasGo {
				t.Errorf("step %q: builds %t, but Go was installed for it: %t", step.Name, builds, hasGo)
			}
			if hasGo = false; builds {
				r.builds++
			}
			if err := r.shell(t, step, temp, values); err != nil {
				return "", err
			}
		default:
			t.Fatalf("the test does not know the action %s", step.Uses)
		}
	}
	path, err := os.ReadFile(filepath.Join(temp, "path"))
	return strings.TrimSpace(string(path)), err
}

// shell runs a step as GitHub does for "shell: bash", and adds its outputs to values.
func (r *actionRunner) shell(t *testing.T, step workflowStep, temp string, values actionValues) error {
	if step.Shell != "bash" || strings.Contains(step.Run, "${{") {
		t.Fatalf("step %q must use bash, and get its inputs through env", step.Name)
	}
	outputs := filepath.Join(temp, "outputs")
	natstest.OK(t, os.WriteFile(outputs, nil, 0o600))
	cmd := exec.Command("bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", step.Run)
	cmd.Dir = temp
	cmd.Env = slices.Concat(os.Environ(), r.env,
		[]string{"PATH=" + r.path, "RUNNER_TEMP=" + temp, "GITHUB_OUTPUT=" + outputs, "GITHUB_PATH=" + filepath.Join(temp, "path")})
	for name, value := range step.Env {
		cmd.Env = append(cmd.Env, name+"="+values.expand(value))
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("step %q: %w\n%s", step.Name, err, out)
	}
	for line := range strings.Lines(string(natstest.Must(os.ReadFile(outputs))(t))) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values["steps."+step.ID+".outputs."+name] = value
	}
	return nil
}

// TestActionCache runs one job after another on the same cache, and checks which of them compile and which binary they get.
func TestActionCache(t *testing.T) {
	t.Parallel()
	r := newActionRunner(t)
	for _, tt := range []struct {
		name            string
		change          func()
		cache, revision string
		builds, entries int
	}{
		{"empty cache, cross-compiling job", func() { r.env = append(r.env, "GOOS=plan9", "GOWORK=/missing/go.work") }, "", "first", 1, 1},
		{"same commit", func() {}, "", "first", 0, 1},
		{"same commit, cloned to another folder", func() {
			natstest.OK(t, os.Rename(r.source, r.source+"2"))
			r.source += "2"
			r.write(t, ".git/HEAD", "ref: refs/heads/main\n")
		}, "", "first", 0, 1},
		{"cache turned off", func() {}, "false", "first", 1, 1},
		{"an entry with a longer key", func() {
			for key, folder := range maps.Clone(r.cache) {
				natstest.OK(t, os.WriteFile(filepath.Join(folder, "git"), nil, 0o700))
				r.cache = map[string]string{key + "-other": folder}
			}
		}, "", "first", 1, 2},
		{"new commit", func() { r.revise(t, "second") }, "", "second", 1, 3},
		{"new embedded file", func() { r.write(t, "docs/new.md", "") }, "", "second", 1, 4},
		{"other architecture", func() { r.env = append(r.env, "RUNNER_ARCH=ARM64") }, "", "second", 1, 5},
		{"other system", func() { r.env = append(r.env, "RUNNER_OS=macOS") }, "", "second", 1, 6},
	} {
		r.builds = 0
		tt.change()
		bin := natstest.Must(r.install(t, map[string]string{"cache": tt.cache}))(t)
		out, err := exec.Command(filepath.Join(bin, "cotalctl"), "revision").CombinedOutput()
		if err != nil || string(out) != tt.revision+"\n" || r.builds != tt.builds || len(r.cache) != tt.entries {
			t.Errorf("%s: got %q, %v, %d builds and %d entries; want %q, %d and %d", tt.name, out, err, r.builds, len(r.cache),
				tt.revision, tt.builds, tt.entries)
		}
		if files := natstest.Must(os.ReadDir(bin))(t); len(files) != 1 {
			t.Errorf("%s: the PATH gets %v, want only cotalctl", tt.name, files)
		}
	}
}

func TestActionErrors(t *testing.T) {
	t.Parallel()
	r := newActionRunner(t)
	r.write(t, "cmd/cotalctl/broken.go", "not Go")
	for cache, want := range map[string]string{"no": "must be true or false", "true": "broken.go"} {
		if _, err := r.install(t, map[string]string{"cache": cache}); err == nil || !strings.Contains(err.Error(), want) || len(r.cache) != 0 {
			t.Errorf("cache: %s: got %v and %d entries, want %q and none", cache, err, len(r.cache), want)
		}
	}
}

// TestActionInTeamWorkflow checks that both jobs in docs/team.md install cotalctl before they use it. TestTeamPage runs their other steps.
func TestActionInTeamWorkflow(t *testing.T) {
	t.Parallel()
	r := newActionRunner(t)
	for _, job := range []string{"apply", "check"} {
		steps := workflowSteps(t, "team.md", "# .github/workflows/nats.yml\n", job)
		if job == "apply" && !strings.Contains(steps[len(steps)-1].Run, "\nexec cotalctl apply ") {
			t.Error("without exec, apply does not get the signal of a cancelled job")
		}
		steps = steps[:slices.IndexFunc(steps, func(step workflowStep) bool { return step.Run != "" })]
		if passes, _ := runWorkflow(t, r, append(steps, workflowStep{Run: "cotalctl revision"})); !passes || r.builds != 1 {
			t.Errorf("job %s: finds cotalctl: %t, after %d builds, want 1", job, passes, r.builds)
		}
	}
}
