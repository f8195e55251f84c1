package audit

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestJSON(t *testing.T) {
	var b bytes.Buffer
	if err := sampleReport().WriteJSON(&b); err != nil {
		t.Fatal(err)
	}
	var got map[string]any
	if err := json.Unmarshal(b.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	want := map[string]any{"code": "A002", "severity": "error", "subject": "worker", "entry": "b", "rows": []any{}, "cite": "§2",
		"message": "hears\x1b[2J <all>", "witness": "b.c", "dir": "", "also": []any{}, "file": "rows.yaml", "line": 3.0, "waived": nil,
		"baselined": false, "cause": "A002"}
	if diff := cmp.Diff(want, got["findings"].([]any)[2]); diff != "" {
		t.Errorf("finding (-want +got):\n%s", diff)
	}
	delete(got, "findings")
	if diff := cmp.Diff(map[string]any{"schema": "cotalctl/findings/v1", "contract": "",
		"deputies": []any{}, "skipped": []any{}, "omitted": 0.0,
		"checked": map[string]any{"invariants": 14.0, "profiles": 1.0, "entries": 4.0, "files": 1.0}}, got); diff != "" {
		t.Errorf("report (-want +got):\n%s", diff)
	}
}
