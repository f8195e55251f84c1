package root_test

import (
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/alecthomas/kong"
	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/manual"
)

// notCommands are the texts that only look like commands: a pattern for each, and what it is.
var notCommands = map[string]string{
	"cotalctl begin.*":          "the first line of a section in a server's configuration",
	"cotalctl end( .*)?":        "the last line of such a section",
	"cotalctl complete --.*":    "the hidden command that the completion scripts call",
	"cotalctl -f -a .*":         "arguments of complete in fish",
	"cotalctl found":            "local variables in zsh",
	"cotalctl fixture":          "the prefix of a seed",
	"cotalctl aep mark":         "the prefix of a hash",
	"cotalctl cbqs trial":       "the name of a certificate authority",
	"cotalctl callout serves":   "the name of a connection",
	"cotalctl evictor":          "the name of a connection",
	"cotalctl services session": "the name of a connection",
	"cotalctl logins file":      "the title of a schema",
	"cotalctl policy":           "the title of a schema",
	"cotalctl login refused":    "a symptom that explain prints",
}

// exception returns the key of notCommands that matches text, or "".
func exception(text string) string {
	for pattern := range notCommands {
		if regexp.MustCompile("^" + pattern + "$").MatchString(text) {
			return pattern
		}
	}
	return ""
}

func newCommandLine(t *testing.T) commandLine {
	return commandLine{commandTree(t), must.Get(manual.Read(docs.Files))}
}

func (c commandLine) names() []string {
	return slice.Map(c.root.Children, func(command *kong.Node) string { return command.Name })
}

// TestPrintedCommands checks that every command in a message, a help text, a data file or a page fits the command line as the help lists
// it. It leaves out the changelog, which describes the past.
func TestPrintedCommands(t *testing.T) {
	t.Parallel()
	line := newCommandLine(t)
	passages := productPassages(os.DirFS("../../../.."))
	for _, page := range append(manualPages(t), must.Get(readPage("CONTRIBUTING.md")), must.Get(readPage("SECURITY.md"))) {
		passages = append(passages, page.passages(line.names())...)
	}
	var wrong []string
	unused := maps.Clone(notCommands)
	checked := map[string]int{}
	for _, p := range passages {
		for _, command := range line.commands(p) {
			file, _, _ := strings.Cut(command.at, ":")
			checked[path.Ext(file)]++
			switch {
			case command.err == nil:
			case exception(command.text) != "":
				delete(unused, exception(command.text))
			default:
				wrong = append(wrong, fmt.Sprintf("%s: %s: %v", command.at, command.text, command.err))
			}
		}
	}
	slices.Sort(wrong)
	for _, text := range slices.Compact(wrong) {
		t.Error(text)
	}
	for key := range unused {
		t.Errorf("notCommands no longer needs %q", key)
	}
	t.Log("commands by type of file:", checked)
	for extension, floor := range map[string]int{".go": 900, ".md": 750, ".yaml": 30, ".tmpl": 5} {
		if checked[extension] < floor {
			t.Errorf("found %d commands in %s files, want at least %d", checked[extension], extension, floor)
		}
	}
}

// TestPrintedCommandsRefuses gives the check wrong commands in each kind of source, and right ones that resemble them.
func TestPrintedCommandsRefuses(t *testing.T) {
	t.Parallel()
	line := newCommandLine(t)
	tests := []struct{ file, text, want string }{
		{"a.txt", "run cotalctl apply FILE --yes, then use --other", ""},
		{"a.txt", "a newer cotalctl wrote it", ""},
		{"a.txt", "cotalctl audit finds what --other allows", ""},
		{"a.txt", "run cotalctl aply FILE", "no command aply"},
		{"a.txt", "run cotalctl space bakup.", "no command bakup"},
		{"a.txt", "see cotalctl help space bakup", "no command bakup"},
		{"a.txt", "run cotalctl apply shop.yaml --yes --other, then mint", "no flag --other"},
		{"a.txt", "run cotalctl apply again with --yes and --other", "no flag --other"},
		{"a.txt", "then run space backup NAME --other", "no flag --other"},
		{"a.txt", "then run git diff --other", ""},
		{"a.txt", "name the space with --other", ""},
		{"a.txt", "cotalctl space --recipient KEY", ""},
		{"a.txt", "cotalctl space --other", "no flag --other"},
		{"a.txt", "cotalctl doctor --snapshot FILE", "no flag --snapshot"},
		{"a.txt", "(cotalctl audit --output=xml)", "output cannot be xml"},
		{"a.txt", "cotalctl completion csh", "shell cannot be csh"},
		{"a.txt", "see cotalctl explain backup#clean-up-after-a-restore.", ""},
		{"a.txt", "cotalctl explain kv get sessions alice", ""},
		{"a.txt", "see cotalctl explain backup#other.", "no heading backup#other"},
		{"a.txt", "see cotalctl explain bakup", "no page bakup"},
		{"a.txt", "see cotalctl explain A999", "no page A999"},
		{"a.yaml", "mend: >\n  Run cotalctl doctor\n  --other.", "no flag --other"},
		{"a.yaml", "# cotalctl doctor --other\nkey: value", "no flag --other"},
		{"a.go", `var hint = "cotalctl apply " + file + " --other"`, "no flag --other"},
		{"a.go", `var hint = fmt.Sprintf("cotalctl apply%s", file) + " --other"`, "no flag --other"},
		{"a.go", `const command = "cotalctl apply"; var hint = command + " --other"`, "no flag --other"},
		{"a.go", `var hint = wrap("cotalctl aply") + "."`, "no command aply"},
		{"a.go", `var help = app.Examples("cotalctl version now")`, "one argument too many: now"},
		{"a.go", "type c struct{ F int `help:\"As cotalctl apply --other does.\"` }", "no flag --other"},
		{"a.go", "type c struct{ F int `next:\"mint,aply\"` }", "no command aply"},
		{"a.md", "```sh\ncotalctl version --output json | jq --other . > out\n```", ""},
		{"a.md", "```sh\ncotalctl apply a.yaml \\\n  --other\n```", "no flag --other"},
		{"a.md", "```sh\ncotalctl completion\n```", "no argument for shell"},
		{"a.md", "```sh\ncotalctl version --output\n```", "--output needs a value"},
		{"a.md", "```console\n$ cotalctl version\nnext: cotalctl aply\n```", "no command aply"},
		{"a.md", "```yaml\nrun: cotalctl apply --other\n```", "no flag --other"},
		{"a.md", "Use `cotalctl completion`.", ""},
		{"a.md", "Use `cotalctl version FILE`.", "one argument too many: FILE"},
		{"a.md", "Use `apply\n--other 3`.", "no flag --other"},
		{"a.md", "Use `cotalctl apply` with `--other`.", "no flag --other"},
	}
	for _, test := range tests {
		var passages []passage
		switch test.file {
		case "a.md":
			passages = splitPage(test.file, test.text).passages(line.names())
		case "a.go":
			passages = productPassages(fstest.MapFS{test.file: {Data: []byte("package a; " + test.text)}})
		default:
			passages = productPassages(fstest.MapFS{test.file: {Data: []byte(test.text)}})
		}
		var got []string
		for _, p := range passages {
			for _, command := range line.commands(p) {
				if command.err != nil {
					got = append(got, command.err.Error())
				}
			}
		}
		if diff := cmp.Diff(test.want, strings.Join(got, "; ")); diff != "" {
			t.Errorf("%s: %s (-want +got):\n%s", test.file, test.text, diff)
		}
	}
}
