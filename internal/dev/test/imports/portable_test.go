//go:build integration

package imports_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// gnuForms are what the tools of macOS and the BSDs, or bash 3.2, refuse or read differently.
var gnuForms = []struct {
	name    string
	pattern *regexp.Regexp
}{
	{"stat", shellCall(`stat`, `-`)},
	{"sed -i, -r, -s or -z", shellCall(`sed`, shellWords+`-[nE]*[irsz] `)},
	{"an escape of GNU sed", shellCall(`sed`, `(-\S+ )*("[^"]*|'+[^']*|\S*)\\[nt+?|swSWbUL<>]`)},
	{"date -d or %N", shellCall(`date`, shellWords+`(-u?d|\S*%\d?N)`)},
	{"grep -P", shellCall(`grep`, shellWords+`-[a-zA-Z]*P`)},
	{"an escape of GNU grep", shellCall(`grep`, `(-[a-z]+ )*("[^"]*|'[^']*)\\[+?|]`)},
	{"head with a negative count", shellCall(`head`, `-[cn] ?-\d`)},
	{"readlink -f", shellCall(`readlink`, `-[fem]`)},
	{"base64 -w", shellCall(`base64`, `-w`)},
	{"touch -d or xargs -d", shellCall(`touch|xargs`, `-d`)},
	{"find -printf or -regextype", shellCall(`find`, shellWords+`-(printf|regextype)`)},
	{"an option of GNU cp, mv, ln or install", shellCall(`cp|mv|ln|install`, `(-\w+ )*-\w*[DTtu]`)},
	{"echo -e", shellCall(`echo`, `-n?e `)},
	{"a long option", shellCall(`base64|cat|chmod|cp|cut|date|head|ln|ls|mkdir|mktemp|mv|rm|sed|tail|touch|tr|wc`, `([^ ;|&)]+ )*--\w`)},
	{"a GNU or Linux program", shellCall(`timeout|sha\d+sum|md5sum|tac|shuf|nproc|realpath|flock|setsid|stdbuf|numfmt`, ``)},
	{"a builtin of bash 4", shellCall(`mapfile|readarray|coproc|(declare|local) -[Agln]|wait -n|shopt -s (globstar|lastpipe)`, ``)},
	{"syntax of bash 4", regexp.MustCompile(`\$\{\w+(\^|,|@[QEUL]|\[-\d)| \|& | &>>|;;&|\[\[ -v |\$\{?(BASHPID|EPOCH)`)},
}

// shellWords matches some arguments of one command.
const shellWords = `([^ ;|&]+ )*`

// shellCall matches one of the programs at the start of a command, followed by the arguments.
func shellCall(programs, arguments string) *regexp.Regexp {
	const start = `(^|[;|&({!]|\b(exec|exits \d+|if|then|else|while|until|do|xargs|run:) |-e?c ['"])\s*`
	return regexp.MustCompile(start + `(` + programs + `)([ )'"]|$)` + arguments)
}

func gnuFormsIn(line string) (names []string) {
	for _, form := range gnuForms {
		if form.pattern.MatchString(strings.TrimSpace(line)) {
			names = append(names, form.name)
		}
	}
	return names
}

var (
	// scriptExec matches a line of a test script that starts a program, and captures its name.
	scriptExec = regexp.MustCompile(`^(?:\[\S+\] )*(?:! )?(?:exec|exits \d+) (\S+)`)
	// startsShell matches the source of a Go test that runs shell text.
	startsShell = regexp.MustCompile(`"(ba)?sh", "-|\bPaste\(`)
)

// shellLines returns the lines of a file that the quick tier or the tour may pass to other programs.
func shellLines(t *testing.T, path string) (lines []string) {
	text := string(must.Get(os.ReadFile(path)))
	if filepath.Ext(path) == ".go" {
		if needsTierTag(text) || !startsShell.MatchString(text) {
			return nil
		}
		for _, literal := range literals(t, path) {
			lines = slices.AppendSeq(lines, strings.Lines(must.Get(strconv.Unquote(literal))))
		}
		return lines
	}
	shell := filepath.Ext(path) != ".txtar"
	for line := range strings.Lines(text) {
		switch program := scriptExec.FindStringSubmatch(line); {
		case strings.HasPrefix(line, "-- "): // a file in a test script
			shell = strings.HasSuffix(line, "sh --\n")
		case strings.HasPrefix(line, "#!"):
			shell = true
		case strings.HasPrefix(strings.TrimSpace(line), "#"):
		case shell || program != nil && program[1] != "cotalctl":
			lines = append(lines, line)
		}
	}
	return lines
}

// TestQuickScriptsArePortable keeps "make test", "make tour" and the live scripts working on a machine without GNU tools.
func TestQuickScriptsArePortable(t *testing.T) {
	dir := root(t)
	for _, pattern := range []string{"testdata/script/*.txtar", "testdata/script/live/*.txtar", "cmd/cotalctl/internal/root/*_test.go",
		commandRig + "/*.go", "examples/tour.sh", "examples/github/access.yml", ".pre-commit-hooks.yaml"} {
		read := 0
		for _, path := range must.Get(fs.Glob(os.DirFS(dir), pattern)) {
			for _, line := range shellLines(t, filepath.Join(dir, path)) {
				read++
				for _, name := range gnuFormsIn(line) {
					t.Errorf("%s uses %s; use a POSIX form or a command of rig/script_cmds.go:\n%s", path, name, line)
				}
			}
		}
		if read == 0 {
			t.Errorf("found no commands in %s", pattern)
		}
	}
}

func TestGNUForms(t *testing.T) {
	var got, want []string
	for _, tt := range []struct{ gnu, portable string }{ // in the order of gnuForms
		{`exec sh -c 'test "$(stat -c %a f)" = 600'`, `exec git diff --stat -p`},
		{`exec sed -i -f x.sed f`, `exec sed -i.bak s/a/b/ f`},
		{`exits 0 sh -c 'sed "s/ p$/\\nq/" f'`, `sed 's/\(a\)/\1/' f | tr '\n' ' '`},
		{`day=$(date -u -d +30days +%F)`, `date -u +%F | tr -d -`},
		{`if grep -qP a f; then`, `grep -q P f`},
		{`grep -c "\(a\|b\)" f`, `grep -Ec "a\|b" f`},
		{`cat f | head -c -1`, `head -c 1 f`},
		{`readlink -f f`, `readlink f`},
		{`base64 -w0 f`, `base64 <f`},
		{`touch -d yesterday f`, `touch f`},
		{`find . -type f -printf %s`, `find . -print`},
		{`exec cp -rT a b`, `exec cp -Rp a b`},
		{`echo -e a`, `echo a -e b`},
		{`exec cp -R --parents a b`, `cp -- a b; cotalctl apply $(cat f) --yes`},
		{`true && timeout 5 cotalctl doctor`, `cotalctl doctor --timeout 5s`},
		{`  declare -A seen`, `declare -a seen`},
		{`echo "${name,,}"`, `echo "${name:-a,b}"`},
	} {
		got = append(got, strings.Join(gnuFormsIn(tt.gnu), "; "))
		if names := gnuFormsIn(tt.portable); names != nil {
			t.Errorf("%s: got %q, want nothing", tt.portable, names)
		}
	}
	for _, form := range gnuForms {
		want = append(want, form.name)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
