package audit_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/matrix"
)

func TestOrdinaryPoliciesAreClean(t *testing.T) {
	files, err := filepath.Glob("../matrix/testdata/policies/*.yaml")
	if err != nil || len(files) < 20 {
		t.Fatalf("got %d policies and error %v, want at least 20", len(files), err)
	}
	var got []string
	for _, file := range files {
		if filepath.Base(file) == "every-key.yaml" { // this example has an admin and a dangerous row
			continue
		}
		c, err := matrix.LoadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		report, err := audit.Contract(audit.Config{Contract: c})
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range report.Findings {
			got = append(got, fmt.Sprintf("%s %s %s %s", filepath.Base(f.File), f.Severity, f.Code, f.Subject))
		}
	}
	if diff := cmp.Diff([]string{"delayed.yaml warning A024 planner"}, got); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}
