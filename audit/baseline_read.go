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
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
)

// maxBaseline is the size limit of a baseline file, in bytes.
const maxBaseline = 256 << 20

// ReadBaseline reads a baseline file. It refuses unknown keys, duplicate entries and, if rules are given, any code that is not among them.
// Errors have a position.
func ReadBaseline(file string, rules ...Rule) (*Baseline, error) {
	b, err := emptyBaseline(file)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, &problem.Problem{What: "baseline " + file + " does not exist", Hint: "create it with --write-baseline " + show.Word(file)}
	case err == nil && !info.Mode().IsRegular(): // a pipe has no directory for the relative paths of the entries
		return nil, &problem.Problem{What: "baseline " + file + " is not a regular file", Hint: "name a file that --write-baseline wrote"}
	}
	data, err := new(source.Files).ReadIf(file, maxBaseline, source.BeginsAsJSON)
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
		return &problem.Problem{What: "baseline " + file + " is not a regular file", Hint: "name a new file, or a baseline to replace"}
	}
	data, err := new(source.Files).ReadIf(file, maxBaseline, source.BeginsAsJSON)
	if err != nil {
		return err
	}
	var head struct{ Schema string }
	text, _ := source.Text(file, data) // invalid text fails as JSON below
	if err := json.Unmarshal(text, &head); err != nil || !strings.HasPrefix(head.Schema, baselineFamily) {
		return &problem.Problem{What: file + " exists and is not a baseline", Hint: "name another file, or remove it first"}
	}
	return nil
}

const hintBaseline = "write it again with --write-baseline"

func (b *Baseline) read(data []byte, rules []Rule) error {
	fail := func(at int64, what string) error {
		return &problem.Problem{Pos: source.At(b.file, data, int(at)), What: "baseline: " + what, Hint: hintBaseline}
	}
	var whole json.RawMessage
	var syntax *json.SyntaxError
	if err := json.Unmarshal(data, &whole); errors.As(err, &syntax) {
		return fail(syntax.Offset-1, "the file is not valid JSON: "+err.Error())
	}
	if err := source.CheckJSON(data); err != nil {
		return fail(offset(err), source.JSONReason(err))
	}
	var head struct{ Schema string }
	if err := json.Unmarshal(data, &head); err != nil {
		return fail(offset(err), source.JSONReason(err))
	}
	if head.Schema != BaselineSchema {
		return fail(0, fmt.Sprintf("the schema must be %q, not %q", BaselineSchema, head.Schema))
	}
	var top struct {
		Schema   string            `json:"schema"`
		Findings []json.RawMessage `json:"findings"`
	}
	if err := decodeStrict(data, &top); err != nil {
		return fail(offset(err), source.JSONReason(err))
	}
	if top.Findings == nil {
		return fail(0, `the key "findings" is missing`)
	}
	first, at, line := map[string]int64{}, int64(0), 1
	for _, raw := range top.Findings {
		// The elements are in file order, so search for each one after the previous one.
		gap, _, _ := bytes.Cut(data[at:], raw)
		at += int64(len(gap))
		e := baselineEntry{Count: 1, line: line + bytes.Count(gap, []byte("\n"))}
		if err := decodeStrict(raw, &e); err != nil {
			return fail(at+offset(err), strings.TrimPrefix(source.JSONReason(err), "known."))
		}
		key := strings.Join(slices.Concat(e.fields(), []string{e.Severity}, e.Denies, []string{""}, e.Reach), "\x00")
		if what := e.validate(rules); what != "" {
			return fail(at, what)
		}
		if before, twice := first[key]; twice {
			return fail(at, "this entry repeats the one at "+source.At(b.file, data, int(before)).String()+"; keep one and raise its count")
		}
		first[key] = at
		b.entries = append(b.entries, e)
		at, line = at+int64(len(raw)), e.line+bytes.Count(raw, []byte("\n"))
	}
	return nil
}

// validate describes the first problem of an entry, or returns "" for a valid entry.
func (e *baselineEntry) validate(rules []Rule) string {
	switch {
	case !acceptable(e.Code):
		return "an entry has the code " + e.Code + ", but A013, A080 to A083 and A114 to A116 cannot be in a baseline"
	case e.Code == "" || e.Count < 1:
		return fmt.Sprintf("an entry needs a code and a count of 1 or more, but has code %q and count %d", e.Code, e.Count)
	case rank(e.Severity) < 0:
		return fmt.Sprintf("the severity of an entry must be error, warning or note, not %q", e.Severity)
	case len(rules) > 0 && !slices.ContainsFunc(rules, func(r Rule) bool { return r.answersTo(e.Code) }):
		return fmt.Sprintf("no check has the code %q; --list shows the codes", e.Code)
	case e.Dir != "" && e.Dir != "pub" && e.Dir != "sub":
		return fmt.Sprintf("the dir of an entry must be pub, sub or empty, not %q", e.Dir)
	case e.File == "" && needsFiles(e.Code) && checks.Lookup(e.Code).Set == nil:
		return "an entry of " + e.Code + " must name the file in which it was found"
	}
	return ""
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
