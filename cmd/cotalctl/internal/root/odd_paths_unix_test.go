//go:build unix

package root_test

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// printedCommand matches a line that ends in a command, or in a flag, for the user to paste.
var printedCommand = regexp.MustCompile(`(?:\b(?:cotalctl|nats|chmod) |(?:hint|next): .*? --[a-z]).*`)

// oddPathFiles are the inputs of TestOddPaths.
var oddPathFiles = map[string]string{
	"@.conf":       "authorization {users = [{user: ann, password: secret}]}\n",
	"@.jsonl":      "{}\n",
	"@.never.yaml": "policy: old\nprofiles:\n  app: {publish: [a], expires: never}\n",
}

// TestOddPaths runs commands on files whose names a shell or a terminal would interpret. In each step, @ stands for such a name in a folder
// with such a name.
func TestOddPaths(t *testing.T) {
	steps := []struct {
		exit   int
		line   string
		pastes string // a path that a printed command must have
	}{
		{0, "init @.yaml", "@.yaml"},
		{1, "init @.yaml", ""},
		{0, "matrix check @.never.yaml", ""},
		{0, "apply @.yaml --dir @.space --yes", "@.space"},
		{0, "audit --dir @.space", ""},
		{0, "mint billing --dir @.space -o @.creds", "@.creds"},
		{0, "explain @.creds --dir @.space", ""},
		{2, "mint billing --dir @.none -o @.creds", "@.none"},
		{1, "doctor --dir @.space", ""},
		{0, "space key @.age", ""},
		{3, "audit @.conf", ""},
		{1, "audit @.conf --baseline @.baseline", "@.baseline"},
		{0, "audit @.conf --write-baseline @.baseline", ""},
		{1, "audit @.missing", ""},
		{0, "users @.conf", ""},
		{0, "report @.conf -o @.html", ""},
		{3, "cutover check @.conf --space main", ""},
		{0, "apply @.yaml --conf @.conf --offline --yes --out @.out", "@.conf"},
		{3, "aep check @.jsonl", ""},
		{0, "cbqs key new @.key", ""},
		{1, "callout check @.yaml", ""},
		{1, "handle check @.jsonl", ""},
		{0, "mv @.space @.moved", ""},
		{0, "provision space shop --dir @.moved --plan", "@.moved"},
		{0, "chmod 755 @.moved", ""},
		{1, "mint billing --dir @.moved -o @.creds", "@.moved"},
	}
	// Not every sh reads $'…', which is the only way to write a control character in printable text.
	for shell, name := range map[string]string{"sh": "odd it's $(x)", "bash": "odd it's $(x)\x1b[1m"} {
		t.Run(shell, func(t *testing.T) {
			if _, err := exec.LookPath(shell); err != nil {
				t.Skip(err)
			}
			t.Chdir(t.TempDir())
			t.Setenv("XDG_CONFIG_HOME", t.TempDir())
			t.Setenv("COLUMNS", "")
			natstest.OK(t, os.Mkdir(name, 0o700))
			odd := strings.NewReplacer("@", name+"/"+name).Replace
			for file, text := range oddPathFiles {
				natstest.OK(t, os.WriteFile(odd(file), []byte(text), 0o600))
			}
			for _, step := range steps {
				args := strings.Fields(step.line)
				for i := range args {
					args[i] = odd(args[i])
				}
				if args[0] == "mv" || args[0] == "chmod" {
					natstest.OK(t, exec.Command(args[0], args[1:]...).Run())
					continue
				}
				stdout, stderr := rig.Command(t, step.exit, args...)
				if strings.ContainsFunc(stdout+stderr, func(r rune) bool { return r != '\n' && unicode.IsControl(r) }) {
					t.Errorf("%s: printed a control character: %q", step.line, stdout+stderr)
				}
				paths := pastedPaths(t, shell, stdout+stderr)
				for _, path := range paths {
					if !strings.Contains(path, odd("@")) {
						t.Errorf("%s: %s reads a path as %q in %q", step.line, shell, path, stdout+stderr)
					}
				}
				wanted := func(path string) bool { return strings.HasSuffix(path, odd(step.pastes)) }
				if step.pastes != "" && !slices.ContainsFunc(paths, wanted) {
					t.Errorf("%s: no printed command has %s: %q", step.line, step.pastes, stdout+stderr)
				}
			}
		})
	}
}

// pastedPaths lets a shell split the commands in output, and returns the words with the beginning of an odd name.
func pastedPaths(t *testing.T, shell, output string) (paths []string) {
	t.Helper()
	for _, line := range printedCommand.FindAllString(output, -1) {
		for clause := range strings.SplitSeq(line, "; ") {
			if !strings.Contains(clause, "odd it") {
				continue
			}
			words, err := exec.Command(shell, "-c", `printf '%s\0' `+clause).Output()
			if err != nil {
				t.Errorf("%s cannot split %q: %v", shell, clause, err)
			}
			for word := range strings.SplitSeq(string(words), "\x00") {
				if strings.Contains(word, "odd") {
					paths = append(paths, word)
				}
			}
		}
	}
	return paths
}
