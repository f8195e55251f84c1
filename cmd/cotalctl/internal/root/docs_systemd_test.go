//go:build integration && clients && linux

package root_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const installedProgram = "/usr/local/bin/cotalctl"

var execStart = regexp.MustCompile(`(?m)^ExecStart=` + installedProgram + ` (.*)`)

// TestSystemdUnits checks the units of docs/production.md. It starts none of them.
func TestSystemdUnits(t *testing.T) {
	t.Parallel()
	paths, _ := filepath.Glob("../../../../examples/systemd/*")
	page, units := rig.ReadText(t, "../../../../docs/production.md"), map[string]string{}
	for _, path := range paths {
		units[filepath.Base(path)] = rig.ReadText(t, path)
	}
	if len(units) == 0 {
		t.Fatal("found no unit")
	}
	for name, text := range units {
		if !strings.Contains(page, "(../examples/systemd/"+name+")") {
			t.Errorf("%s: docs/production.md has no link to it", name)
		}
		if filepath.Ext(name) != ".service" {
			continue
		}
		m := execStart.FindStringSubmatch(strings.ReplaceAll(text, "\\\n", " "))
		if m == nil {
			t.Errorf("%s does not start %s", name, installedProgram)
		} else if err := parseCommandLine(t, m[1]); err != nil {
			t.Errorf("%s: %v", name, err)
		} else if parseCommandLine(t, "--misspelt "+m[1]) == nil {
			t.Errorf("%s: its command line also parses with an unknown flag", name)
		}
	}
	if out, err := verifyUnits(t, units); err != nil || out != "" {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
	// An unknown key gives only a warning, so the output matters as much as the exit code.
	units["cotalctl-broker.service"] += "Misspelt=yes\n"
	if out, err := verifyUnits(t, units); !strings.Contains(out, "Misspelt") {
		t.Errorf("systemd-analyze verify missed an unknown key: %v\n%s", err, out)
	}
}

func parseCommandLine(t *testing.T, line string) error {
	parser, err := kong.New(&root.CLI{}, root.Grammar()...)
	natstest.OK(t, err)
	_, err = parser.Parse(strings.Fields(line))
	return err
}

// verifyUnits runs systemd-analyze on copies of the units. They start the test's own program, because the program must exist.
func verifyUnits(t *testing.T, units map[string]string) (string, error) {
	program, err := os.Executable()
	natstest.OK(t, err)
	dir, args := t.TempDir(), []string{"verify", "--man=no", "--recursive-errors=no"}
	for name, text := range units {
		path := filepath.Join(dir, name)
		natstest.OK(t, os.WriteFile(path, []byte(strings.ReplaceAll(text, installedProgram, program)), 0o644))
		args = append(args, path)
	}
	out, err := exec.CommandContext(t.Context(), "systemd-analyze", args...).CombinedOutput()
	return string(out), err
}
