// Package policycmd has the commands that read a policy or contract and touch no server: init, matrix, compile and fixtures.
package policycmd

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/describe"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/reference"
	"github.com/cotalctl/cotalctl/matrix"
)

type MatrixCmd struct {
	Check  matrixCheckCmd  `cmd:"" next:"apply,provision space,audit" help:"Report everything that is wrong with a policy or contract, and run a policy's tests."`
	Show   matrixShowCmd   `cmd:"" next:"compile,who-can" help:"List the rows of a policy or contract."`
	Export matrixExportCmd `cmd:"" next:"audit,provision space" help:"Write a copy of a built-in contract that you can edit."`
}

type matrixCheckCmd struct {
	Path string `arg:"" optional:"" help:"Contract: an embedded name, a policy file or a directory. Default: every embedded contract." placeholder:"NAME|FILE|DIR"`
	Env  string `help:"Check only this environment of the policy. Default: all." placeholder:"NAME"`
	flags.PolicyFlag
}

func (c *matrixCheckCmd) Run(a *app.App) error {
	if err := c.Fill(a, &c.Path); err != nil {
		return err
	}
	if files, err := policyfiles.Read(c.Path); err == nil && !slices.Contains(matrix.EmbeddedNames(), c.Path) {
		return checkEnvironments(a, files.In(c.Env).Each())
	}
	names := []string{c.Path}
	if c.Path == "" {
		names = matrix.EmbeddedNames()
	}
	if c.Path == "" && policyfiles.IsMain(flags.LocalPolicy) {
		defer fmt.Fprintf(a.Stderr, "cotalctl: warning: %[1]s was not checked; run cotalctl matrix check %[1]s\n", flags.LocalPolicy)
	}
	for _, name := range names {
		ct, err := record.LoadIn(name, c.Env)
		if err != nil {
			return err
		}
		if err := apply.Compiles(ct); err != nil {
			return err
		}
		fmt.Fprintf(a.Stdout, "%s: ok: %d rows, %d profiles, %d resources, %d consumers, %d residuals\n", ct.Name,
			len(ct.Rows), len(ct.Profiles), len(ct.Resources), len(ct.Consumers), len(ct.Residuals))
		if n := len(ct.Invariants); n > 0 {
			fmt.Fprintf(a.Stdout, "not run: %s; cotalctl audit --contract %s runs them\n", textfmt.Count(n, "invariant"), show.Arg(name))
		}
		a.Warn(ct.Warnings)
		for _, name := range withoutInbox(ct) {
			fmt.Fprintf(a.Stderr, "cotalctl: warning: %s: profile %s, which cotalctl uses, cannot receive replies; %s\n", ct.Name, name, connect.InboxHint)
		}
	}
	return nil
}

func (matrixCheckCmd) Help() string {
	return app.Examples("cotalctl init shop", "cotalctl matrix check shop")
}

func (matrixShowCmd) Help() string {
	return app.Examples("cotalctl matrix show --profile agent") + "\n\nA parameter that is a list of records goes into a file for -f, in the " +
		"form that is shown, such as capabilities: [{endpoint: com.acme.deploy, commands: [{name: start, class: ephemeral, rails: [one], " +
		"targets: [self]}]}]"
}

// withoutInbox returns those of cotalctl's own profiles (the contract's roles) that cannot receive replies.
func withoutInbox(c *contract.Contract) []string {
	found := map[string]bool{}
	for role, name := range c.Roles {
		if role == contract.RoleConnect { // this role sends no request
			continue
		}
		p := c.Profiles[name]
		for _, sample := range compile.Samples(c, p, compile.SampleText(c.Grammars[compile.SpaceParam], 0), 0) {
			for _, param := range p.Params {
				if param.Default == contract.DefaultUserKey { // cotalctl leaves it at its default, the user key
					delete(sample.Input.Values, param.Name)
				}
			}
			for _, t := range c.Topologies {
				if lacksInbox(c, t, p, sample.Input) {
					found[name] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// lacksInbox reports whether a profile cannot receive replies in one of its accounts. It ignores compile errors, which [compiles] reports.
func lacksInbox(c *contract.Contract, t *contract.Topology, p *contract.Profile, in compile.Input) bool {
	scope, err := compile.NewScope(c, t, p, in)
	return err == nil && slices.ContainsFunc(compile.Accounts(c, t, p), func(account string) bool {
		set, err := compile.Compile(scope, account)
		if err != nil {
			return false
		}
		requests, single := connect.Hears(set.JWT().Sub, compile.PlaceholderKey)
		return !requests || !single
	})
}

type matrixShowCmd struct {
	Profile  string `help:"Only the rows of this profile, and its parameters." placeholder:"NAME"`
	Deputies bool   `help:"With -o markdown: the page of what each profile can make the server publish."`
	Space    string `help:"Space whose contract to use. Default: the directory's only one." placeholder:"NAME"`
	flags.DirFlag
	flags.ContractFlags
	Invariants bool   `help:"With -o markdown: the page of the contract's invariants."`
	Scoped     bool   `help:"With -o markdown: which profiles can be the scope of a signing key."`
	Order      string `enum:"files,document" default:"files" help:"Order of the rows: files, or document for the lines of the specification's own table."`
	Output     string `short:"o" enum:"text,json,markdown" default:"text" help:"Output format: text, json, or markdown for a page of the whole contract."`
}

// matrixDocument is the JSON form of a contract's rows.
type matrixDocument struct {
	Schema   string          `json:"schema"`
	Contract string          `json:"contract"`
	Rows     []matrixRow     `json:"rows"`
	Profiles []matrixProfile `json:"profiles"`
}

type matrixRow struct {
	ID        string   `json:"id"`
	Profile   string   `json:"profile"`
	Operation string   `json:"operation"`
	Effect    string   `json:"effect"`
	Target    string   `json:"target"`
	Class     string   `json:"class"`
	Cite      string   `json:"cite"`
	Residuals []string `json:"residuals"`
	Line      string   `json:"line,omitempty"` // of the document's table, with --order document
}

type matrixProfile struct {
	Name     string           `json:"name"`
	Trust    string           `json:"trust"`
	Lifetime string           `json:"lifetime"`
	Account  string           `json:"account"`
	Params   []describe.Param `json:"params"`
}

func (c *matrixShowCmd) Run(a *app.App) error {
	return c.Use(a, flags.Reading(&c.Contract), c.run)
}

func (c *matrixShowCmd) run(a *app.App) error {
	ct, topology, _, err := c.LoadFor(a, c.Dir, c.Space, record.MustExist)
	if err != nil {
		return err
	}
	if file := c.Unapplied(ct); file != "" && !ct.Policy {
		defer fmt.Fprintf(a.Stderr, "cotalctl: note: this is %s; for your policy, add --policy %s\n", ct.Name, show.Arg(file))
	}
	if c.Profile != "" {
		if _, err := record.FindProfile(ct, c.Profile); err != nil {
			return err
		}
	}
	if c.Deputies && (c.Output != "markdown" || c.Profile != "") {
		return exit.Usage(errors.New("--deputies needs -o markdown and cannot be used with --profile"), "cotalctl audit --deputies prints the table as text")
	}
	if c.Invariants && (c.Output != "markdown" || c.Profile != "") {
		return exit.Usage(errors.New("--invariants needs -o markdown and the whole contract"), "for text or JSON, use cotalctl audit --list")
	}
	if c.Scoped && (c.Output != "markdown" || c.Profile != "") {
		return exit.Usage(errors.New("--scoped needs -o markdown and the whole contract"), "cotalctl compile PROFILE --scoped prints one template")
	}
	if c.Order == "document" && (c.Output == "markdown" || len(ct.Table) == 0) {
		return exit.Usage(errors.New("--order document needs text or JSON, and a contract that lists the lines of its document's table"),
			"the key is document.table in contract.yaml")
	}
	if c.Output == "markdown" {
		return c.markdown(a, ct)
	}
	doc := matrixDocument{Schema: "cotalctl/matrix/v1", Contract: ct.Name, Rows: []matrixRow{}, Profiles: []matrixProfile{}}
	for _, row := range ct.Rows {
		for _, p := range row.Profiles {
			if c.Profile == "" || p == c.Profile || p == "*" && row.Holds(c.Profile) {
				doc.Rows = append(doc.Rows, showRow(row, p))
			}
		}
	}
	for _, p := range sorted.Values(ct.Profiles) {
		if c.Profile == "" || p.Name == c.Profile {
			doc.Profiles = append(doc.Profiles, matrixProfile{p.Name, p.Trust, lifetime(p), topology.Account(p.Name, p.Home), describe.Params(ct, p)})
		}
	}
	if c.Order == "document" {
		doc.Rows = inTableOrder(doc.Rows, ct.Table)
	}
	if c.Output == "json" {
		return app.WriteJSON(a.Stdout, doc)
	}
	if ct.Policy {
		return printPolicyRows(a.Stdout, ct, c.Profile)
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	if c.Order != "document" {
		fmt.Fprintln(w, "ROW\tPROFILE\tOPERATION\tTARGET\tCLASS\tCITATION\tRESIDUALS")
	}
	for i, r := range doc.Rows {
		op := r.Operation
		if r.Effect == "deny" {
			op = "deny " + op
		}
		if r.Line == "" {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.ID, r.Profile, op, r.Target, r.Class, r.Cite, strings.Join(r.Residuals, " "))
			continue
		}
		if i == 0 || doc.Rows[i-1].Line != r.Line {
			fmt.Fprintln(w, textfmt.Clean(r.Line))
		}
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\n", r.Profile, r.Target, op, r.Class, r.ID)
	}
	if err := w.Flush(); err != nil || c.Profile == "" {
		return err
	}
	return printParams(a.Stdout, ct, ct.Profiles[c.Profile])
}

// markdown prints the reference page, which covers all topologies.
func (c *matrixShowCmd) markdown(a *app.App, ct *contract.Contract) error {
	if c.Topology != "" {
		return exit.Usage(errors.New("--topology cannot be used with -o markdown"), "the page shows every topology")
	}
	var text string
	var err error
	switch {
	case c.Deputies:
		text, err = reference.Deputies(ct)
	case c.Scoped:
		text, err = reference.Scoped(ct)
	case c.Invariants:
		text, err = reference.Invariants(ct)
	case c.Profile != "":
		text, err = reference.Profile(ct, ct.Profiles[c.Profile])
	default:
		text, err = reference.Matrix(ct)
	}
	if err != nil {
		return err
	}
	_, err = io.WriteString(a.Stdout, text)
	return err
}

func showRow(row *contract.Row, profile string) matrixRow {
	r := matrixRow{ID: row.ID, Profile: profile, Operation: string(row.Op.Kind), Effect: "allow", Target: describe.Target(&row.Op),
		Class: row.Class, Cite: row.Cite, Residuals: append([]string{}, row.Residuals...)}
	if row.Deny {
		r.Effect = "deny"
	}
	return r
}

func lifetime(p *contract.Profile) string {
	if p.Lifetime.Class == contract.LifetimeNone {
		return contract.LifetimeNone
	} else if p.Lifetime.Default == contract.Forever {
		return contract.Never
	}
	return fmt.Sprintf("%s %s", p.Lifetime.Class, p.Lifetime.Default)
}

// printParams lists the parameters of a profile and the records that they are made of.
func printParams(w io.Writer, c *contract.Contract, p *contract.Profile) error {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(tw, "\nPARAMETER\tSHAPE\tDEFAULT\tHINT\n")
	for _, s := range describe.Params(c, p) {
		def := s.Default
		if s.Required {
			def = "(required)"
		}
		name := s.Name
		if s.Also != "" {
			name += ", in a file also " + s.Also
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\n", name, s.Shape, def, s.Hint)
	}
	tw.Flush()
	for _, r := range describe.Records(c, p) {
		fmt.Fprintf(w, "\nrecord %s\n", r.Name)
		for _, line := range r.Lines {
			fmt.Fprintf(w, "  %s\n", line)
		}
	}
	return nil
}
