package invariants_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/matrix"
)

// Untrusted profiles reach the authority's stores only in topology single. In split, one entry in that account is an error.
func TestShippedNoDeputy(t *testing.T) {
	c, err := matrix.Embedded("cotal-v0.5")
	Must(t, err)
	found := func(topology, code, severity string) (subjects []string) {
		for _, f := range JudgedContract(t, audit.Config{Contract: c, Topology: topology}).Findings {
			if f.Code == code {
				subjects = append(subjects, f.Subject)
				if f.Severity != severity || f.Witness == "" || len(f.Rows) == 0 || f.Line == 0 {
					t.Errorf("%s: finding %+v, want one of severity %s with witness and place", topology, f, severity)
				}
			}
		}
		return subjects
	}
	if diff := cmp.Diff([]string(nil), found("split", "C690", audit.Error)); diff != "" {
		t.Errorf("split (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"admin", "agent", "observer", "operator", "redeemed"}, found("single", "C691", audit.Warning)); diff != "" {
		t.Errorf("single (-want +got):\n%s", diff)
	}
	for _, entry := range []string{"cotal.main.epf.x.dec.a.b.c.d", "$KV.cotal_records_main.uid.x", "$JS.API.STREAM.INFO.EPF_main",
		"$JS.ACK.EPW_main.pool.>",
		"$JS.API.CONSUMER.MSG.NEXT.EPT_main.fire", "$JS.API.DIRECT.GET.EPC_main.cotal.main.epc.x",
		"$JS.API.CONSUMER.CREATE.WFJ_main.x.cotal.main.wfj.x",
		"$JS.API.STREAM.SNAPSHOT.WFJ_main", "cotal.main.ept.*.*.*.*.armed"} {
		h := publisher(Placed(t, c, "split"), map[string]string{}, []string{"_INBOX_x.>", entry}, nil)
		hits := append(checks.RunSet(h), violations(h)...)
		for _, code := range []string{"A070", "C690"} {
			if !slices.ContainsFunc(hits, func(f checks.Hit) bool { return f.Code == code && f.Severity == audit.Error }) {
				t.Errorf("%s of nobody known: no %s", entry, code)
			}
		}
	}
}
