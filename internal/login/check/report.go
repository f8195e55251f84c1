package check

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/login"
)

// Schema names the JSON form of a report.
const Schema = "cotalctl/callout-check/v1"

// Report is the result of [Run].
type Report struct {
	Schema   string    `json:"schema"`
	Rules    []Result  `json:"rules"`
	Findings []Finding `json:"findings"`
	Errors   int       `json:"errors"`
}

// Result summarizes the test logins of one rule.
type Result struct {
	Rule     string `json:"rule"`
	Issuer   string `json:"issuer"`
	Profile  string `json:"profile"`
	Account  string `json:"account"`
	Tokens   int    `json:"tokens"`
	Admitted int    `json:"admitted"`
	JWTBytes int    `json:"jwt_bytes"` // size of the largest admitted JWT
	Gate     int    `json:"gate"`
}

// Finding is an error or a warning about a rule.
type Finding struct {
	Rule     string `json:"rule"`
	At       string `json:"at"`
	Severity string `json:"severity"`
	Code     string `json:"code"`
	Message  string `json:"message"`
	Hint     string `json:"hint"`
}

// add keeps the first finding of each rule, severity and code.
func (r *Report) add(rule *login.Rule, severity, code, message, hint string) {
	if slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Rule == rule.ID && f.Severity == severity && f.Code == code }) {
		return
	}
	r.Findings = append(r.Findings, Finding{rule.ID, rule.Pos.String(), severity, code, message, hint})
	if severity == audit.Error {
		r.Errors++
	}
}

// Write prints the report as text.
func (r *Report) Write(w io.Writer) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "RULE\tISSUER\tPROFILE\tACCOUNT\tTOKENS ADMITTED\tLARGEST JWT")
	for _, x := range r.Rules {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%d of %d\t%d of %d bytes\n",
			x.Rule, x.Issuer, x.Profile, x.Account, x.Admitted, x.Tokens, x.JWTBytes, x.Gate)
	}
	table.Flush()
	for _, f := range r.Findings {
		fmt.Fprintf(w, "\n%s: %s %s in rule %s\n  %s\n  hint: %s\n", f.At, f.Severity, f.Code, f.Rule, f.Message, f.Hint)
	}
	fmt.Fprintf(w, "\nerrors: %d, warnings: %d\n", r.Errors, len(r.Findings)-r.Errors)
}
