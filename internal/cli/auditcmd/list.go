package auditcmd

import (
	"cmp"
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
)

// rulesDocument is the JSON form of audit --list.
type rulesDocument struct {
	Schema string       `json:"schema"`
	Rules  []audit.Rule `json:"rules"`
}

// list prints the checks without running them.
func (c *AuditCmd) list(a *app.App, rules []audit.Rule) error {
	switch {
	case len(c.Paths) > 0:
		return exit.Usage(errors.New("--list takes no path"), "it only lists the checks")
	case c.Output == audit.FormatJSON:
		return app.WriteJSON(a.Stdout, rulesDocument{"cotalctl/rules/v1", rules})
	case c.Output != audit.FormatText:
		return exit.Usage(fmt.Errorf("--list can print text or json, not %s", c.Output), "sarif and junit list every rule beside its findings")
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "CODE\tSEVERITY\tTITLE\tSEE")
	for i := range rules {
		r := &rules[i]
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", r.Code, r.Severity, textfmt.Shorten(r.Title, app.ListedTitle), cmp.Or(r.Explained(), r.Cite))
	}
	return w.Flush()
}
