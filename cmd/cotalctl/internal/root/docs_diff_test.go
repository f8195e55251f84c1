package root_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

// TestDiffWorkflow runs the shell steps of examples/github/access.yml, with a gh that keeps the comment in a file.
func TestDiffWorkflow(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	steps, dir := workflowSteps(t, "../examples/github/access.yml", "# .github/workflows/access.yml\n", "access"), t.TempDir()
	runner := newActionRunner(t)
	runner.path = dir + ":" + runner.path
	t.Chdir(dir)
	for name, value := range map[string]string{"RUNNER_TEMP": dir, "GITHUB_STEP_SUMMARY": "summary", "PR": "7",
		"GIT_CONFIG_GLOBAL": os.DevNull} {
		t.Setenv(name, value)
	}
	const commit = "\ngit add nats; git -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m change"
	rig.Paste(t, dir, `git init -q; mkdir nats; printf '#!/bin/sh\ncp "$5" comment\n' > gh; chmod +x gh`+commit)
	for _, tt := range []struct {
		change, want string
		passes       bool
	}{
		{"printf %s 'authorization {users: [{user: \"```\\n@all $(id)\", password: b}]}' > nats/a.conf", "```\\n@all $(id)", false},
		{"true", "No change in access.", true},
		{"echo 'accounts {' >> nats/a.conf", "Partial", false},
	} {
		rig.Paste(t, dir, tt.change+commit)
		passes, _ := runWorkflow(t, runner, steps)
		comment, err := os.ReadFile("comment")
		if err != nil || passes != tt.passes || !strings.Contains(string(comment), tt.want) {
			t.Errorf("%s: passes %v, %v:\n%s", tt.change, passes, err, comment)
		}
		for line := range strings.Lines(strings.TrimPrefix(string(comment), "### NATS access\n\n")) {
			if !strings.HasPrefix(line, "    ") {
				t.Errorf("%q is outside the code block", line)
			}
		}
	}
}
