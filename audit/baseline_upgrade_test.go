package audit_test

import (
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

// A duty does not use up the baseline's entries for a removed row whose grants it did not take over.
func TestBaselineOfRemovedRow(t *testing.T) {
	t.Parallel()
	folder := fstest.MapFS{
		"contract.yaml": {Data: []byte(`
contract: shop
roles: {provision: provisioner}
residuals:
  RISK: {who: the provisioner, can: read stores, bound: five minutes, cite: "§1", covers: [A017, A018, A021], deputy: [api, config]}
`)},
		"resources.yaml":    {Data: []byte(`streams: {ORDERS: {subjects: ["shop.{space}.order"], owners: {write: [], read: [provisioner]}}}`)},
		"profiles/all.yaml": {Data: []byte(`provisioner: {trust: provisioning, lifetime: 5m}`)},
		"rows.yaml":         {Data: []byte(`- {id: PROV, profile: provisioner, duty: provision, residuals: [RISK]}`)},
	}
	judged := func() *audit.Report {
		return JudgedContract(t, audit.Config{Contract: must.Get(matrix.Load(folder, "."))})
	}
	without := judged()
	folder["rows-old.yaml"] = &fstest.MapFile{Data: []byte(`- {id: OLD, profile: provisioner, api: "STREAM.MSG.GET.{ORDERS}", residuals: [RISK]}`)}
	with := judged()
	baseline := must.Get(with.NewBaseline(filepath.Join(t.TempDir(), "baseline.json"), audit.Note))
	var stale []string
	for _, f := range with.Findings {
		if slices.Equal(f.Rows, []string{"OLD"}) {
			stale = append(stale, "note: 1 of 1 findings of "+f.Code+" in the baseline no longer occur")
		}
	}
	if len(stale) == 0 {
		t.Fatal("the row has no findings")
	}
	for _, tt := range []struct {
		name   string
		report *audit.Report
		want   []string
	}{
		{"kept", with, nil},
		{"removed", without, stale},
	} {
		tt.report.Known(baseline)
		if diff := cmp.Diff(sorted.Set(tt.want), sorted.Set(Messages(tt.report, "A082"))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
