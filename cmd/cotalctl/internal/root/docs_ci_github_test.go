package root_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

type workflowStep struct {
	ID, Name, If, Run, Shell, Uses string
	Env, With                      map[string]string
}

// TestCIWorkflow runs the shell steps of the GitHub workflow in docs/ci.md, and checks the job's verdict and what it would upload.
func TestCIWorkflow(t *testing.T) {
	steps := workflowSteps(t, "ci.md", "# .github/workflows/audit.yml\n", "audit")
	runner := newActionRunner(t)
	t.Chdir(t.TempDir())
	checkOutContract(t)
	for _, tt := range []struct {
		name, change string
		passes       bool
		alerts       map[string]bool
	}{
		{"known findings", `mkdir creds; echo 'authorization {users: [{user: a, password: secret}]}' > creds/old.conf
			cotalctl audit creds --contract contract --fail-on warning --write-baseline baseline.json`,
			true, map[string]bool{"contract.sarif": false, "creds.sarif": false}},
		{"weaker guard", "sed -i.old s/24h/48h/ contract/profiles/profiles.yaml",
			false, map[string]bool{"contract.sarif": true, "creds.sarif": false}},
		{"accepted change", "cotalctl audit --contract contract --base origin/main --accept 'for the weekend'",
			true, map[string]bool{"contract.sarif": false, "creds.sarif": false}},
		{"new findings", "cp creds/old.conf creds/new.conf", false, map[string]bool{"contract.sarif": false, "creds.sarif": true}},
		{"broken contract", "echo '[' > contract/rows.yaml", false, map[string]bool{}},
	} {
		if out, err := exec.Command("sh", "-ec", "rm -f ./*.sarif; "+tt.change).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", tt.name, err, out)
		}
		passes, alerts := runWorkflow(t, runner, steps)
		if diff := cmp.Diff([]any{tt.passes, tt.alerts}, []any{passes, alerts}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
	if runner.builds != 1 {
		t.Errorf("the jobs built cotalctl %d times, want once", runner.builds)
	}
}

// runWorkflow returns whether all steps pass and, for each SARIF file that would be uploaded, whether it has results.
func runWorkflow(t *testing.T, runner *actionRunner, steps []workflowStep) (passes bool, alerts map[string]bool) {
	passes, alerts = true, map[string]bool{}
	path := runner.path
	for _, step := range steps {
		switch file := step.With["sarif_file"]; {
		case !passes && !strings.HasPrefix(step.If, "always()"):
		case step.Uses == installAction:
			path = natstest.Must(runner.install(t, step.With))(t) + ":" + path
		case step.Run != "":
			shell := exec.Command("sh", "-ec", step.Run)
			shell.Env = append(os.Environ(), "PATH="+path)
			passes = shell.Run() == nil && passes
		case step.Uses == "github/codeql-action/upload-sarif@v4":
			data, err := os.ReadFile(file)
			if err != nil && strings.HasSuffix(step.If, "&& hashFiles('"+file+"') != ''") {
				continue
			}
			var log struct{ Runs [1]struct{ Results []any } }
			if err := json.Unmarshal(data, &log); err != nil {
				t.Errorf("%s would be uploaded and is not SARIF: %v", file, err)
			}
			alerts[file] = len(log.Runs[0].Results) > 0
		}
	}
	return passes, alerts
}

// workflowSteps returns the steps of a job in the workflow that follows the text start on a page.
func workflowSteps(t *testing.T, page, start, job string) []workflowStep {
	_, text, _ := strings.Cut(string(natstest.Must(os.ReadFile("../../../../docs/"+page))(t)), start)
	text, _, _ = strings.Cut(text, "```")
	var workflow struct {
		Jobs map[string]struct{ Steps []workflowStep }
	}
	natstest.OK(t, yaml.Unmarshal([]byte(text), &workflow))
	return workflow.Jobs[job].Steps
}
