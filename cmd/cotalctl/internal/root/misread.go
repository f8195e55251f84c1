package root

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// formats are what -o takes in other commands and tools.
var formats = []string{"json", "yaml", "yml", "text", "table", "wide", "csv", "html", "markdown", "sarif", "junit"}

// misread refuses a line that parses, but would make a file or a space of a word that was meant otherwise.
func (t *typed) misread() error {
	if t.has("out") && slices.Contains([]string{"-out", "-output"}, t.unknown) {
		return t.explain(nil)
	}
	return cmp.Or(t.formatAsFile(), t.wordAsName())
}

func (t *typed) formatAsFile() error {
	name, given := t.values["out"]
	word := strings.ToLower(strings.TrimPrefix(name, "="))
	switch {
	case !given:
	case t.has("output") && word == "json":
		return exit.Usage(fmt.Errorf("--out names a folder, not the format %s", word), "write -o json, or --out ./"+name+" for a folder of that name")
	case flagNamed(t.command, "--out").Short == 0:
	case slices.Contains(formats, word):
		return exit.Usage(fmt.Errorf("in this command -o names the file to write, not the format %s", word),
			fmt.Sprintf("name a file, as in %s; for a file of that name, write -o ./%s", cmp.Or(exampleOf(t.command), "-o FILE"), word))
	case strings.HasPrefix(name, "="):
		return exit.Usage(fmt.Errorf("the file would be named %q", name), "write -o FILE or --out=FILE")
	}
	return nil
}

// wordAsName is for the commands that make whatever their argument names.
func (t *typed) wordAsName() error {
	makes := []string{"init", "provision space", "matrix export", "fixtures update", "space key", "cbqs key new"}
	if len(t.arguments) == 0 || !slices.Contains(makes, t.command.Path()) {
		return nil
	}
	name := t.arguments[0]
	anyway := "to use that name, put it last, after --"
	otherFormat := slices.Contains([]string{".json", ".conf", ".toml", ".hcl", ".tf", ".txt"}, filepath.Ext(name))
	switch {
	case exists(name) || slices.Contains(t.spaces(), name):
	case name == "help":
		return exit.Usage(fmt.Errorf("this would make something named %q", name), t.forVerb()+"; "+anyway)
	case name == "list" || name == "ls":
		return exit.Usage(fmt.Errorf("this would make something named %q", name), forPhrase(t.words(), name, 1)+"; "+anyway)
	case t.command.Name == "init" && otherFormat && t.values["from"] == "":
		return exit.Usage(fmt.Errorf("this would make a contract directory named %q", name), "a policy is YAML: cotalctl init policy.yaml; "+anyway)
	}
	return nil
}
