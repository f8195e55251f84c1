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
		{"", "1:1: baseline: the file is not valid JSON"},
		{head, "baseline: the file is not valid JSON"},
		{head + "\n" + entry + ",\n  oops]}", "3:3: baseline: the file is not valid JSON"},
		{"not json", "1:2: baseline: the file is not valid JSON"},
		{`{}`, `the schema must be "cotalctl/baseline/v1", not ""`},
		{`[]`, "1:1: baseline: must be an object, not a list"},
		{`{"schema":"cotalctl/findings/v1","findings":[]}`, `the schema must be "cotalctl/baseline/v1", not "cotalctl/findings/v1"`},
		{`{"schema":"cotalctl/baseline/v2","findings":[]}`, `the schema must be "cotalctl/baseline/v1", not "cotalctl/baseline/v2"`},
		{`{"schema":"cotalctl/baseline/v1"}`, `the key "findings" is missing`},
		{`{"schema":"cotalctl/baseline/v1","findings":[],"more":1}`, `unknown field "more"`},
		{head + "\n " + `{"code":"A004","extra":1}]}`, `2:2: baseline: json: unknown field "extra"`},
		{head + entry + ",\n" + entry + "]}", "2:1: baseline: this entry repeats the one at "},
		{head + "\n" + `{"code":"A004","file":"a","subject":"s","entry":"e","about":""}]}`,
			`2:1: baseline: the severity of an entry must be error, warning or note, not ""`},
		{head + "\n" + `{"code":"A013"}]}`, "2:1: baseline: an entry has the code A013"},
		{head + "\n" + `{"code":""}]}`, `2:1: baseline: an entry needs a code and a count of 1 or more, but has code ""`},
		{head + "\n" + `{"code":"A004","count":0}]}`, "count 0"},
		{head + `"A004"]}`, "must be an object, not a string"},
		{head + `{"code":1}]}`, "baseline: code must be a string, not a number"},
		{head + `{"code":"A004","code":"A005"}]}`, "a key occurs twice"},
		{head + `]} {}`, "is not valid JSON"},
		{head + "\n" + entry + ",\n{\"code\":\"A004\",\n\"code\":\"A005\"}]}", "4:6: baseline: is not readable JSON: a key occurs twice"},
		{head + "\n{\"code\":\"A004\",\n\"count\":\"two\"}]}", "3:13: baseline: count must be a whole number, not a string"},
		{"{\"schema\":\"cotalctl/baseline/v1\",\n\"findings\":5}", "2:12: baseline: findings must be a list, not a number"},
		{head + "\n" + `{"code":"A060","file":"","severity":"error"}]}`, "2:1: baseline: an entry of A060 must name the file"},
		{head + "\n" + `{"code":"Z999","file":"a","severity":"error"}]}`, `2:1: baseline: no check has the code "Z999"`},
		{head + "\n" + `{"code":"A004","file":"a","subject":"s","entry":"e","dir":"up","about":"","severity":"error"}]}`,
			`2:1: baseline: the dir of an entry must be pub, sub or empty, not "up"`},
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
	if _, err := ReadBaseline(none); !errors.As(err, &p) || p.Hint != "create it with --write-baseline "+none {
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
