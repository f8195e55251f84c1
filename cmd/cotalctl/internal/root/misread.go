package root

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/matrix"
)

// formats are what -o takes in other commands and tools.
var formats = []string{"json", "yaml", "yml", "text", "table", "wide", "csv", "html", "markdown", "md", "pdf", "xml", "sarif", "junit"}

// misread refuses a line that parses, but would put a part of a flag into the name of a file.
func (t *typed) misread() error {
	if t.has("out") && slices.Contains([]string{"-out", "-output"}, t.unknown) {
		return t.explain(nil)
	}
	if name := t.values["out"]; strings.HasPrefix(name, "=") && !exists(name) {
		return exit.Usage(fmt.Errorf("the file would be named %q", name), "write -o FILE or --out=FILE")
	}
	return nil
}

// oddName describes a word that becomes a file or a space, but was probably meant otherwise. It is only for a warning.
func (t *typed) oddName() error {
	return cmp.Or(t.formatAsFile(), t.fileAsFolder(), t.wordAsName())
}

func (t *typed) formatAsFile() error {
	name, given := t.values["out"]
	word := strings.ToLower(name)
	switch {
	case !given:
	case exists(name) && (t.has("output") || word != "json"): // a script has chosen that name
	case t.has("output") && word == "json":
		return exit.Usage(fmt.Errorf("--out names a folder, not the format %s", word), "write -o json, or --out ./"+name+" for a folder of that name")
	case flagNamed(t.command, "--out").Short == 0:
	case slices.Contains(formats, word):
		example := firstThat(examplesOf(t.command), func(call string) bool { return strings.Contains(call, " -o ") })
		return exit.Usage(fmt.Errorf("in this command -o names the file to write, not the format %s", word),
			fmt.Sprintf("its result has one format; name a file, as in %s; for a file of that name, write -o ./%s", cmp.Or(example, "-o FILE"), word))
	case word == "stdout":
		return exit.Usage(fmt.Errorf("the file will be named %q", name), "write -o FILE or --out=FILE")
	}
	return nil
}

// fileAsFolder notices a new folder whose name is that of a file.
func (t *typed) fileAsFolder() error {
	var name, instead string
	switch out := flagNamed(t.command, "--out"); {
	case t.command.Name == "init" && !t.given("from") && !matrix.IsPolicyName(cmp.Or(t.arguments...)):
		name = cmp.Or(t.arguments...)
		instead = "a policy is YAML: cotalctl init policy.yaml; "
	case t.command.Path() == "matrix export", t.command.Path() == "fixtures update":
		name = cmp.Or(t.arguments...)
	case t.command.Path() == "space backup":
		name = t.values["to"]
	case out != nil && out.PlaceHolder == "DIR":
		name = t.values["out"]
	}
	if name == "" { // most commands, which then need not compile the expression
		return nil
	}
	if t.given("plan") {
		instead = noSavedPlan + "; "
	}
	if !fileName().MatchString(name) || exists(name) || strings.Contains(name, "://") {
		return nil
	}
	return exit.Usage(fmt.Errorf("%s will be a folder, not a file", name), instead+"for a folder of that name, write "+show.Word(name+"/"))
}

var fileName = lazy.Regexp(`[^/\\]\.(ya?ml|json|conf|toml|txt|tar|tgz|gz|zip)$|tfplan$`)

// makers are the commands that make whatever their argument names.
var makers = []string{"init", "provision space", "matrix export", "fixtures update", "space key", "cbqs key new"}

func (t *typed) wordAsName() error {
	if len(t.arguments) == 0 || !slices.Contains(makers, t.command.Path()) {
		return nil
	}
	name := t.arguments[0]
	isVerb := slices.Contains([]string{"help", "list", "ls"}, name)
	if !isVerb || exists(name) || slices.Contains(t.spaces(), name) {
		return nil
	}
	hint := cmp.Or(forPhrase(t.words(), 2), forPhrase([]string{name}, 1))
	if name == "help" {
		hint = t.forVerb()
	}
	return exit.Usage(fmt.Errorf("this makes something named %q", name), hint+"; if you mean that name, put it last, after --")
}

// doubt returns a warning for a line that may be meant otherwise, but that scripts may rely on, or "".
func (t *typed) doubt() string {
	if odd := t.oddName(); odd != nil {
		return problem.Redact(odd.Error() + "; " + exit.Advice(odd))
	}
	if t.command.Path() != "provision space" || t.policy() != "" || !exists(flags.LocalPolicy) {
		return ""
	}
	name := cmp.Or(t.arguments...)
	local, err := record.LoadIn(flags.LocalPolicy, "")
	if err != nil || local.Name != name || slices.Contains(t.spaces(), name) {
		return ""
	}
	return fmt.Sprintf("this makes a Cotal space, and does not read %[1]s; for the policy %[2]s, run cotalctl apply %[1]s with another --dir",
		flags.LocalPolicy, name)
}
