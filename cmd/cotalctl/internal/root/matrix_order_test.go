package root_test

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

// TestDocumentOrder checks that each line of the specification's table has a row, and that this order loses no row.
func TestDocumentOrder(t *testing.T) {
	t.Parallel()
	show := func(order string) (lines, rows []string) {
		var stdout, stderr bytes.Buffer
		args := []string{"matrix", "show", "--contract", "cotal-v0.5", "--order", order, "-o", "json"}
		if code := root.Run(args, strings.NewReader(""), &stdout, &stderr); code != 0 {
			t.Fatalf("exit %d: %s", code, &stderr)
		}
		var doc struct {
			Rows []struct{ ID, Profile, Line string }
		}
		natstest.OK(t, json.Unmarshal(stdout.Bytes(), &doc))
		for _, row := range doc.Rows {
			lines = append(lines, row.Line)
			rows = append(rows, row.ID+" "+row.Profile)
		}
		return slices.Compact(lines), sorted.Set(rows)
	}
	lines, rows := show("document")
	table := natstest.Must(matrix.Embedded("cotal-v0.5"))(t).Table
	if diff := cmp.Diff(slices.Concat(table, []string{"Outside the table"}), lines); diff != "" {
		t.Errorf("lines (-want +got):\n%s", diff)
	}
	_, all := show("files")
	if diff := cmp.Diff(all, rows); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
}
