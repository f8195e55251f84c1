package audit_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// Only the invariants of the audited topology are counted.
func TestInvariantsOfTheTopology(t *testing.T) {
	t.Parallel()
	c := AppContract(t)
	all := JudgedContract(t, audit.Config{Contract: c}).Checked.Invariants
	c.Invariants[0].Topologies = []string{"other"}
	if got := JudgedContract(t, audit.Config{Contract: c}).Checked.Invariants; got != all-1 {
		t.Errorf("got %d, want one less than %d", got, all)
	}
}

// manySpaces returns a file of compiled sets that each name 15 unknown spaces.
func manySpaces(t *testing.T, sets int, prefix string) []byte {
	t.Helper()
	var docs []*compile.Document
	for n := range sets {
		set := &compile.PermissionSet{Profile: "stranger", Space: fmt.Sprintf("s%d", n)}
		for m := range 15 {
			set.Pub.Allow = append(set.Pub.Allow, compile.Entry{Pattern: fmt.Sprintf("%ss%dx%d.chat", prefix, n, m), Rows: []string{}})
		}
		set.Pub.Mode, set.Sub.Mode = "patterns", "none"
		docs = append(docs, set.Document())
	}
	data, err := json.Marshal(docs)
	Must(t, err)
	return data
}

// Memory stays bounded however many spaces a file names.
func TestSpacesAreForgotten(t *testing.T) {
	c := AppContract(t)
	sets := 400
	if !tier.Long {
		sets = 40
	}
	data := manySpaces(t, sets, "app.")
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	r, rules, placed, err := audit.BytesWithCaches(audit.Config{Contract: c}, data)
	Must(t, err)
	runtime.GC()
	runtime.ReadMemStats(&after)
	if r.Checked.Files != sets {
		t.Errorf("got %d sets judged, want %d", r.Checked.Files, sets)
	}
	spaces := reflect.ValueOf(placed).Elem().FieldByName("spaces").Len()
	if max(len(rules), spaces) > grantee.MaxCachedSpaces {
		t.Errorf("%d rule sets and %d spaces are kept, want at most %d", len(rules), spaces, grantee.MaxCachedSpaces)
	}
	if got := int64(after.HeapAlloc) - int64(before.HeapAlloc); got > 256<<20 {
		t.Errorf("%d MB are kept, want at most 256", got>>20)
	}
	if len(r.Findings) == 0 {
		t.Error("nothing was found")
	}
}
