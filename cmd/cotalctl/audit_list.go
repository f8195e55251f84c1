package main

import (
	"cmp"
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// rulesDocument is the JSON form of audit --list.
type rulesDocument struct {
	Schema string       `json:"schema"`
	Rules  []audit.Rule `json:"rules"`
}

// listedTitle is the longest title in a list, in characters.
const listedTitle = 60

// cut shortens text to at most the given number of characters.
func cut(text string, most int) string {
	if list := []rune(text); len(list) > most {
		return string(list[:most-1]) + "…"
	}
	return text
}

// list prints the checks without running them.
func (c *auditCmd) list(a *app, rules []audit.Rule) error {
	switch {
	case len(c.Paths) > 0:
		return exit.Usage(errors.New("--list takes no path"), "it only lists the checks")
	case c.Output == audit.FormatJSON:
		return writeJSON(a.stdout, rulesDocument{"cotalctl/rules/v1", rules})
	case c.Output != audit.FormatText:
		return exit.Usage(fmt.Errorf("--list goes with text and json, got -o %s", c.Output), "sarif and junit list every rule beside its findings")
	}
	w := tabwriter.NewWriter(a.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "CODE\tSEVERITY\tTITLE\tSEE")
	for i := range rules {
		r := &rules[i]
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", r.Code, r.Severity, cut(r.Title, listedTitle), cmp.Or(r.Explained(), r.Cite))
	}
	return w.Flush()
}
