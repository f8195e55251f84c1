package deputy_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// A stream share carries messages to the importer, a service share to the exporter. The importer gets the acknowledgement.
func TestDeputyShares(t *testing.T) {
	for _, tt := range []struct {
		kind, publish, in string
		want              []string // account, class and stores
	}{
		{"stream", "app.main.far.x", "main", []string{"away ack FAR"}},      // acknowledged in the account of the store
		{"stream", "app.main.log.x", "main", []string{"main ack FAR,LOG"}},  // the acknowledgement is exported too
		{"stream", "app.main.far.x", "away", []string{"away ack FAR"}},      // the export works in one direction only
		{"service", "app.main.far.x", "main", []string{}},                   // main is the exporter, so it gains nothing
		{"service", "app.main.log.x", "main", []string{"main ack LOG"}},     //
		{"service", "app.main.log.x", "away", []string{"away ack FAR,LOG"}}, // stored by the exporter, acknowledged to the importer
	} {
		c := DeputyContract(t)
		c.Topologies[0].Accounts = append(c.Topologies[0].Accounts, "away")
		c.Resources["FAR"] = &contract.Resource{ID: "FAR", Name: Tmpl(t, "FAR_{space}"), Home: "away",
			Subjects: []contract.Template{Tmpl(t, "{P}.far.>")}, Config: map[string]any{}}
		shared := "{P}.far.>"
		if tt.kind == "service" {
			shared = "{P}.log.>"
		}
		c.Rows = append(c.Rows, &contract.Row{ID: "SHARE", Op: contract.Op{Kind: contract.OpShare, Type: tt.kind, Subject: Tmpl(t, shared),
			From: "main", To: []string{"away"}}})
		set := &compile.PermissionSet{Contract: c.Name, Profile: "worker", Space: "main", Topology: "one", Account: tt.in,
			Pub: compile.List{Mode: compile.ModePatterns, Allow: []compile.Entry{{Pattern: tt.publish, Rows: []string{}}}},
			Sub: compile.List{Mode: compile.ModeNone}}
		deputies, err := audit.SetDeputies(audit.Config{Contract: c}, set)
		Must(t, err)
		got := []string{}
		for _, d := range deputies {
			got = append(got, d.Account+" "+d.Class+" "+strings.Join(d.Stores, ","))
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s in %s of %s (-want +got):\n%s", tt.kind, tt.in, tt.publish, diff)
		}
	}
}
