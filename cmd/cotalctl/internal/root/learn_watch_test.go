package root_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/cli/learncmd"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestLearnDoc runs the commands above the first heading of docs/learn.md, and compares their output. TestManual runs the rest.
func TestLearnDoc(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	page, err := os.ReadFile("../../../../docs/learn.md")
	natstest.OK(t, err)
	dir := t.TempDir()
	const billing = "#!/bin/sh\nexec watched pub=billing.17.invoiced pub=billing.18.invoiced ${1:+pub=billing.17.refunded}\n"
	natstest.OK(t, os.WriteFile(filepath.Join(dir, "text"), []byte(billing), 0o600))
	rig.Paste(t, dir, "install text billing") // a file that this process wrote may be held open by a parallel fork (ETXTBSY)
	introduction, _, _ := strings.Cut(string(page), "\n## ")
	steps := regexp.MustCompile("(?m)^\\$ (.*)\n((?:[^$`].*\n)*)").FindAllStringSubmatch(introduction, -1)
	if len(steps) < 2 {
		t.Fatalf("found %d commands", len(steps))
	}
	took := regexp.MustCompile(` for [0-9.ms]+:`)
	for _, step := range steps {
		cmd := exec.CommandContext(t.Context(), "bash", "-c", "unset NATS_URL CREDS; "+step[1])
		cmd.Dir = dir
		out, _ := cmd.CombinedOutput()
		got := took.ReplaceAllString(string(out), "")
		if shown := outputPattern(took.ReplaceAllString(step[2], "")).FindString(got); shown == "" || shown != got {
			t.Errorf("%s: got\n%swant\n%s", step[1], out, step[2])
		}
	}
	rig.Paste(t, dir, exampleCommands(learncmd.LearnCmd{}.Help())[0])
}
