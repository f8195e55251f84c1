package audit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
)

// maxBaseline is the size limit of a baseline file, in bytes.
const maxBaseline = 256 << 20

// ReadBaseline reads a baseline file. It refuses unknown keys, duplicate entries and, if rules are given, codes that no rule has. Errors
// have a position.
func ReadBaseline(file string, rules ...Rule) (*Baseline, error) {
	b, err := emptyBaseline(file)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, &problem.Problem{What: "baseline " + file, Got: "no such file", Want: "a baseline", Hint: "--write-baseline " + file + " makes one"}
	case err == nil && !info.Mode().IsRegular(): // a pipe has no directory for the relative paths of the entries
		return nil, &problem.Problem{What: "baseline " + file, Got: "no regular file", Want: "a baseline", Hint: "name a file that --write-baseline wrote"}
	}
	data, err := source.ReadFileUpTo(file, maxBaseline)
	if err != nil {
		return nil, err
	}
	text, err := source.Text(file, data)
	if err != nil {
		return nil, err
	}
	return b, b.read(text, rules)
}

// BaselineTarget returns an error if writing a baseline to file would replace anything but a baseline. A missing file is accepted, and so
// is a baseline with invalid entries.
func BaselineTarget(file string) error {
	info, err := os.Lstat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return &problem.Problem{What: "baseline " + file, Got: "no regular file", Want: "a name that is free, or a baseline to replace"}
	}
	data, err := source.ReadFileUpTo(file, maxBaseline)
	if err != nil {
		return err
	}
	var head struct{ Schema string }
	text, _ := source.Text(file, data) // invalid text fails as JSON below
	if err := json.Unmarshal(text, &head); err != nil || !strings.HasPrefix(head.Schema, baselineFamily) {
		return &problem.Problem{What: "baseline " + file, Got: "a file that holds something else", Want: "a name that is free, or a baseline to replace",
			Hint: "name another file, or remove it first"}
	}
	return nil
}

const hintBaseline = "write it again with --write-baseline"

func (b *Baseline) read(data []byte, rules []Rule) error {
	fail := func(at int64, what, got, want string) error {
		return &problem.Problem{Pos: source.At(b.file, data, int(at)), What: "baseline: " + what, Got: got, Want: want, Hint: hintBaseline}
	}
	var whole json.RawMessage
	var syntax *json.SyntaxError
	if err := json.Unmarshal(data, &whole); errors.As(err, &syntax) {
		return fail(syntax.Offset-1, "is not readable JSON: "+err.Error(), "", "")
	}
	if err := source.CheckJSON(data); err != nil {
		return fail(offset(err), source.JSONReason(err), "", "")
	}
	var head struct{ Schema string }
	if err := json.Unmarshal(data, &head); err != nil {
		return fail(offset(err), source.JSONReason(err), "", "")
	}
	if head.Schema != BaselineSchema {
		return fail(0, "schema", fmt.Sprintf("%q", head.Schema), fmt.Sprintf("%q", BaselineSchema))
	}
	var top struct {
		Schema   string            `json:"schema"`
		Findings []json.RawMessage `json:"findings"`
	}
	if err := decodeStrict(data, &top); err != nil {
		return fail(offset(err), source.JSONReason(err), "", "")
	}
	if top.Findings == nil {
		return fail(0, `missing key "findings"`, "", "")
	}
	first, at, line := map[string]int64{}, int64(0), 1
	for _, raw := range top.Findings {
		// The elements are in file order, so search for each one after the previous one.
		gap, _, _ := bytes.Cut(data[at:], raw)
		at += int64(len(gap))
		e := baselineEntry{Count: 1, line: line + bytes.Count(gap, []byte("\n"))}
		if err := decodeStrict(raw, &e); err != nil {
			return fail(at+offset(err), strings.TrimPrefix(source.JSONReason(err), "known."), "", "")
		}
		key := strings.Join(slices.Concat(e.fields(), []string{e.Severity}, e.Denies, []string{""}, e.Reach), "\x00")
		if what, got, want := e.validate(rules); what != "" {
			return fail(at, what, got, want)
		}
		if before, twice := first[key]; twice {
			return fail(at, "the entry stands twice, also at "+source.At(b.file, data, int(before)).String(), "", "one entry with its count")
		}
		first[key] = at
		b.entries = append(b.entries, e)
		at, line = at+int64(len(raw)), e.line+bytes.Count(raw, []byte("\n"))
	}
	return nil
}

// validate describes the first problem of an entry. what is "" for a valid entry.
func (e *baselineEntry) validate(rules []Rule) (what, got, want string) {
	switch {
	case !acceptable(e.Code):
		return "entry of " + e.Code, "", "another code: A013 and A080 to A083 cannot be in a baseline"
	case e.Code == "" || e.Count < 1:
		return "entry", fmt.Sprintf("code %q, count %d", e.Code, e.Count), "a code, and a count of 1 or more"
	case rank(e.Severity) < 0:
		return "entry", fmt.Sprintf("severity %q", e.Severity), "error, warning or note"
	case len(rules) > 0 && !slices.ContainsFunc(rules, func(r Rule) bool { return r.Code == e.Code }):
		return "entry", fmt.Sprintf("code %q", e.Code), "the code of a rule, see --list"
	case e.Dir != "" && e.Dir != "pub" && e.Dir != "sub":
		return "entry", fmt.Sprintf("dir %q", e.Dir), "pub, sub or none"
	case e.File == "" && needsFiles(e.Code) && checks.Lookup(e.Code).Set == nil:
		return "entry of " + e.Code, "no file", "the file that it was found in"
	}
	return "", "", ""
}

// offset returns the byte offset of a JSON error, or 0 if it is not known.
func offset(err error) int64 {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return max(e.Offset-1, 0)
	}
	if e, ok := errors.AsType[*source.DuplicateKeyError](err); ok {
		return max(e.Offset-1, 0)
	}
	return 0
}

func decodeStrict(data []byte, into any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	return dec.Decode(into)
}
