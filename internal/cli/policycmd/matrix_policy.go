package policycmd

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/describe"
)

// printPolicyCheck reports a policy that loads and compiles.
func printPolicyCheck(a *app.App, c *contract.Contract) {
	var has []string
	if profiles := contract.DeclaredProfiles(c); len(profiles) > 0 {
		has = append(has, "profiles "+strings.Join(profiles, ", "))
	}
	if len(contract.AsFound(c)) > 0 {
		has = append(has, textfmt.Count(len(contract.AsFound(c)), "user")+" as found")
	}
	fmt.Fprintf(a.Stdout, "%s: ok: %s\n", c.Name, strings.Join(has, "; "))
	if len(c.Tests) > 0 {
		fmt.Fprintf(a.Stdout, "%s: %s passed\n", c.Name, textfmt.Count(len(c.Tests), "test"))
	}
	a.Warn(c.Warnings)
}

// printPolicyRows lists the rows that the lines of a policy expand to. For one profile it adds the built-in rows and the parameters.
func printPolicyRows(out io.Writer, c *contract.Contract, profile string) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "LINE\tROW\tPROFILE\tLONG FORM")
	for _, row := range c.Rows {
		if profile == "" && row.Builtin || profile != "" && !row.Holds(profile) {
			continue
		}
		line := strconv.Itoa(row.Pos.Line)
		if row.Builtin {
			line = "-"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", line, row.ID, cmp.Or(profile, strings.Join(row.Profiles, ","), "-"), describe.LongForm(c, row))
	}
	if err := w.Flush(); err != nil || profile == "" {
		return err
	}
	return printParams(out, c, c.Profiles[profile])
}
