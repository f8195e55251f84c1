package policycmd

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// scopeSchema names the JSON form of a template.
const scopeSchema = "cotalctl/scope/v1"

// scopeDocument is the JSON form of the template of a scoped signing key.
type scopeDocument struct {
	Schema   string         `json:"schema"`
	Contract string         `json:"contract"`
	Profile  string         `json:"profile"`
	Space    string         `json:"space"`
	Topology string         `json:"topology"`
	Account  string         `json:"account"`
	Pub      compile.List   `json:"pub"`
	Sub      compile.List   `json:"sub"`
	Tags     []*compile.Tag `json:"tags"`
	Keys     []string       `json:"keys"`        // parameters whose value is the user's own public key
	Bytes    int            `json:"scope_bytes"` // bytes that the scope adds to the account's claims
}

// scopeOutput is the template for the home account (or --account), followed by those for the other accounts.
type scopeOutput struct {
	*scopeDocument
	Accounts []*scopeDocument `json:"accounts"`
}

// templates prints the profile as the scope of a signing key.
func (c *CompileCmd) templates(a *app.App, ct *contract.Contract, topology *contract.Topology, profile *contract.Profile, in compile.Input,
	accounts []string) error {
	docs := []*scopeDocument{}
	for _, account := range accounts {
		if err := credential.Unscopable(profile, account); err != nil {
			return err
		}
		t, err := compile.NewTemplate(ct, topology, profile, in, account)
		if err != nil {
			return record.NoTemplate(err)
		}
		if err := credential.CheckTemplate(ct, topology, t, in); err != nil {
			return err
		}
		text, err := json.Marshal(t.Scope(strings.Repeat("A", 56), profile.Name, "", profile))
		if err != nil {
			return err
		}
		docs = append(docs, &scopeDocument{Schema: scopeSchema, Contract: t.Set.Contract, Profile: t.Set.Profile, Space: t.Set.Space,
			Topology: t.Set.Topology, Account: t.Set.Account, Pub: t.Set.Pub, Sub: t.Set.Sub, Tags: t.Tags, Keys: t.Keys, Bytes: len(text)})
	}
	if c.JSON() {
		return app.WriteJSON(a.Stdout, scopeOutput{docs[0], docs[1:]})
	}
	for i, doc := range docs {
		if i > 0 {
			fmt.Fprintln(a.Stdout)
		}
		printTemplate(a.Stdout, doc)
	}
	return nil
}

func printTemplate(w io.Writer, d *scopeDocument) {
	fmt.Fprintf(w, "template of %s of %s, space %s, account %s (%s): %d bytes of the account's claims\n", d.Profile, d.Contract, d.Space,
		d.Account, d.Topology, d.Bytes)
	app.PrintLists(w, d.Pub, d.Sub)
	if len(d.Tags) == 0 {
		fmt.Fprintf(w, "\ntags of a user: only those that every %s has\n", d.Profile)
	} else {
		fmt.Fprintf(w, "\ntags of a user, in addition to those that every %s has:\n", d.Profile)
	}
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, tag := range d.Tags {
		what := "parameter " + tag.Param
		if tag.Param == "" {
			what = tag.Text + ", one for each that row " + tag.Row + " takes"
		}
		if tag.Several {
			what += "; several"
		}
		switch {
		case tag.Required != "":
			what += "; required by row " + tag.Required
		case !tag.Optional:
			what += "; required"
		}
		fmt.Fprintf(tw, "  %s\t%s\n", tag.Name, what)
	}
	tw.Flush()
	for _, key := range d.Keys {
		fmt.Fprintf(w, "%s is the user's own public key\n", key)
	}
}
