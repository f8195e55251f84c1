package audit

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
)

// docs/files.md states the same limits as the code.
func TestFileLimits(t *testing.T) {
	page, err := os.ReadFile("../docs/files.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{
		fmt.Sprintf("| credential, JWT or compiled set that is audited | %d KiB |", inventory.MaxCredential>>10),
		fmt.Sprintf("| server configuration, and each file that it includes | %d MiB |", inventory.MaxFile>>20),
		fmt.Sprintf("| baseline of the audit | %d MiB |", maxBaseline>>20),
	} {
		if !strings.Contains(string(page), row) {
			t.Errorf("docs/files.md has no row %q", row)
		}
	}
}

func TestBaselineRefused(t *testing.T) {
	t.Parallel()
	head := `{"schema":"cotalctl/baseline/v1","findings":[`
	entry := `{"code":"A004","file":"a","subject":"s","entry":"e","about":"","severity":"error"}`
	dir := t.TempDir()
	for i, tt := range []struct{ text, want string }{
		{"", "1:1: baseline: is not readable JSON"},
		{head, "baseline: is not readable JSON"},
		{head + "\n" + entry + ",\n  oops]}", "3:3: baseline: is not readable JSON"},
		{"not json", "1:2: baseline: is not readable JSON"},
		{`{}`, `schema, got "", want "cotalctl/baseline/v1"`},
		{`[]`, "1:1: baseline: got a list, want an object"},
		{`{"schema":"cotalctl/findings/v1","findings":[]}`, `schema, got "cotalctl/findings/v1"`},
		{`{"schema":"cotalctl/baseline/v2","findings":[]}`, `schema, got "cotalctl/baseline/v2"`},
		{`{"schema":"cotalctl/baseline/v1"}`, `missing key "findings"`},
		{`{"schema":"cotalctl/baseline/v1","findings":[],"more":1}`, `unknown field "more"`},
		{head + "\n " + `{"code":"A004","extra":1}]}`, `2:2: baseline: json: unknown field "extra"`},
		{head + entry + ",\n" + entry + "]}", "2:1: baseline: the entry stands twice, also at "},
		{head + "\n" + `{"code":"A004","file":"a","subject":"s","entry":"e","about":""}]}`,
			`2:1: baseline: entry, got severity "", want error, warning or note`},
		{head + "\n" + `{"code":"A013"}]}`, "2:1: baseline: entry of A013"},
		{head + "\n" + `{"code":""}]}`, `2:1: baseline: entry, got code ""`},
		{head + "\n" + `{"code":"A004","count":0}]}`, "count 0"},
		{head + `"A004"]}`, "got a string, want an object"},
		{head + `{"code":1}]}`, "baseline: code, got a number, want a string"},
		{head + `{"code":"A004","code":"A005"}]}`, "a key stands twice"},
		{head + `]} {}`, "is not readable JSON"},
		{head + "\n" + entry + ",\n{\"code\":\"A004\",\n\"code\":\"A005\"}]}", "4:6: baseline: is not readable JSON: a key stands twice"},
		{head + "\n{\"code\":\"A004\",\n\"count\":\"two\"}]}", "3:13: baseline: count, got a string, want a whole number"},
		{"{\"schema\":\"cotalctl/baseline/v1\",\n\"findings\":5}", "2:12: baseline: findings, got a number, want a list"},
		{head + "\n" + `{"code":"A060","file":"","severity":"error"}]}`, "2:1: baseline: entry of A060, got no file, want the file"},
		{head + "\n" + `{"code":"Z999","file":"a","severity":"error"}]}`, `2:1: baseline: entry, got code "Z999", want the code of a rule`},
		{head + "\n" + `{"code":"A004","file":"a","subject":"s","entry":"e","dir":"up","about":"","severity":"error"}]}`,
			`2:1: baseline: entry, got dir "up", want pub, sub or none`},
	} {
		file := filepath.Join(dir, fmt.Sprintf("%d.json", i))
		if err := os.WriteFile(file, []byte(tt.text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := ReadBaseline(file, Rules(nil)...)
		var p *problem.Problem
		if !errors.As(err, &p) || !strings.Contains(err.Error(), tt.want) || p.Pos.File != file || p.Pos.Line < 1 || p.Pos.Col < 1 ||
			p.Hint == "" {
			t.Errorf("%s: got %v, want %q with a position", tt.text, err, tt.want)
		}
	}
	none := filepath.Join(dir, "none.json")
	var p *problem.Problem
	if _, err := ReadBaseline(none); !errors.As(err, &p) || p.Hint != "--write-baseline "+none+" makes one" {
		t.Errorf("a baseline that is not there: got %v", err)
	}
	ok := filepath.Join(dir, "ok.json")
	if err := os.WriteFile(ok, []byte(head+entry+"]}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if b, err := ReadBaseline(ok); err != nil || b.Len() != 1 {
		t.Errorf("positive control: %v", err)
	}
}
