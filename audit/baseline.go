package audit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// BaselineSchema names the JSON form of a baseline.
const BaselineSchema = baselineFamily + "v1"

const baselineFamily = "cotalctl/baseline/"

// Baseline lists known findings. They do not fail the audit.
type Baseline struct {
	file    string // the path that the caller gave
	dir     string // the file's directory, absolute; paths in the baseline are relative to it
	entries []baselineEntry
}

// baselineEntry records one finding, or several identical ones. A finding stops matching the entry if it becomes more severe, if a deny
// that limited it is gone, or if it reaches more streams or buckets.
type baselineEntry struct {
	known
	Severity string   `json:"severity"`
	Denies   []string `json:"denies,omitempty"` // the denies that limited the permission
	Reach    []string `json:"reach,omitempty"`  // classes and stores, for a no-deputy finding
	Count    int      `json:"count"`
	// Abridged is true if the report omitted the consequences of this finding. The entry then covers them too.
	Abridged bool `json:"abridged,omitempty"`

	line int
}

func (e baselineEntry) compare(o baselineEntry) int {
	return cmp.Or(e.known.compare(o.known), cmp.Compare(rank(e.Severity), rank(o.Severity)),
		slices.Compare(e.Denies, o.Denies), slices.Compare(e.Reach, o.Reach))
}

// NewBaseline makes a baseline of the unwaived findings that have at least the given severity. Its paths are relative to file.
func (r *Report) NewBaseline(file, severity string) (*Baseline, error) {
	b, err := emptyBaseline(file)
	if err != nil {
		return nil, err
	}
	for i := range r.Findings {
		if f := &r.Findings[i]; f.Waived == nil && acceptable(f.Code) && rank(f.Severity) <= rank(severity) {
			b.entries = append(b.entries, baselineEntry{known: f.known(b.dir), Severity: f.Severity, Denies: f.limits(), Reach: f.reach, Count: 1,
				Abridged: f.who().abridged && (f.Code == checks.AllowAll || f.Code == checks.RawAuthority)})
		}
	}
	slices.SortFunc(b.entries, baselineEntry.compare)
	var merged []baselineEntry
	for _, e := range b.entries {
		if n := len(merged); n > 0 && merged[n-1].compare(e) == 0 {
			merged[n-1].Count++
			continue
		}
		merged = append(merged, e)
	}
	b.entries = merged
	for i := range b.entries {
		b.entries[i].line = firstEntryLine + i
	}
	return b, nil
}

func emptyBaseline(file string) (*Baseline, error) {
	abs, err := filepath.Abs(file)
	if err != nil {
		return nil, err
	}
	return &Baseline{file: file, dir: filepath.Dir(abs)}, nil
}

// Len returns the number of findings in the baseline.
func (b *Baseline) Len() int {
	n := 0
	for _, e := range b.entries {
		n += e.Count
	}
	return n
}

// firstEntryLine is the line on which Write puts the first entry.
const firstEntryLine = 4

// Write writes the baseline as JSON with one entry a line, so that a review shows what was added.
func (b *Baseline) Write(w io.Writer) error {
	var out bytes.Buffer
	fmt.Fprintf(&out, "{\n  \"schema\": %q,\n  \"findings\": [", BaselineSchema)
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	for i, e := range b.entries {
		if i > 0 {
			out.WriteByte(',')
		}
		out.WriteString("\n    ")
		if err := enc.Encode(e); err != nil {
			return err
		}
		out.Truncate(out.Len() - 1) // drop the encoder's newline
	}
	if len(b.entries) > 0 {
		out.WriteString("\n  ")
	}
	out.WriteString("]\n}\n")
	_, err := w.Write(out.Bytes())
	return err
}

// Known marks the findings that are in the baseline. Each entry has a count, and marks at most that many findings. Known adds a note for
// each entry that matches fewer. Waived findings stay waived.
func (r *Report) Known(b *Baseline) {
	left := r.markKnown(b)
	read := map[string]bool{"": r.whole}
	for file := range r.files {
		read[problem.Redact(fileKey(b.dir, file))] = true
	}
	for _, f := range r.filter(func(f *Finding) bool { return f.who().abridged }) {
		delete(read, problem.Redact(fileKey(b.dir, f.File))) // an omitted finding must not be reported as fixed
	}
	for i, e := range b.entries {
		if left[i] == 0 || !read[e.File] && !b.gone(e.File) {
			continue
		}
		r.Findings = append(r.Findings, newFinding(nil, checks.Lookup(checks.StaleBaseline).Complete(checks.Hit{Subject: cmp.Or(e.Subject, e.File, e.Code),
			Grant: subject.Allow(0, subject.Pattern(e.Entry)), Rows: []string{}, At: problem.Pos{File: b.file, Line: e.line},
			Says: fmt.Sprintf("%d of %d findings of %s in the baseline no longer occur", left[i], e.Count, e.Code),
			Was:  fmt.Sprintf("%d of %d findings of %s that the baseline knows are no more", left[i], e.Count, e.Code)})))
	}
	r.sort()
}

// markKnown marks the findings that are in the baseline, exact matches first. It returns how much of each entry's count is left.
func (r *Report) markKnown(b *Baseline) (left []int) {
	left = make([]int, len(b.entries))
	byKey := map[known][]int{}
	for i, e := range b.entries {
		left[i] = e.Count
		byKey[e.known] = append(byKey[e.known], i)
	}
	var changed []*Finding
	abridged := map[*owner]bool{}
	take := func(f *Finding, is func(baselineEntry) bool) bool {
		for _, i := range byKey[f.known(b.dir)] {
			if left[i] > 0 && is(b.entries[i]) {
				left[i]--
				f.Baselined, abridged[f.owner] = f.Waived == nil, abridged[f.owner] || b.entries[i].Abridged
				return true
			}
		}
		return false
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		if acceptable(f.Code) && !take(f, func(e baselineEntry) bool {
			return e.Severity == f.Severity && slices.Equal(e.Denies, f.limits()) && slices.Equal(e.Reach, f.reach)
		}) {
			changed = append(changed, f)
		}
	}
	takeMilder := func(f *Finding) bool {
		return take(f, func(e baselineEntry) bool { return rank(e.Severity) <= rank(f.Severity) && f.within(&e) })
	}
	var unmatched []*Finding
	for _, f := range changed {
		if !takeMilder(f) {
			unmatched = append(unmatched, f)
		}
	}
	for _, f := range unmatched {
		if former := f.withFormerNames(); former != nil && takeMilder(former) {
			f.Baselined = former.Baselined
		}
	}
	for _, f := range changed {
		f.Baselined = f.Baselined || abridged[f.owner] && f.followsFromRawGrant()
	}
	r.markReplaced(b, left)
	r.markDuties(b, left)
	r.markLifetimes()
	return left
}

// limits returns the finding's denies, sorted, with keys and nonces removed.
func (f *Finding) limits() []string {
	var out []string
	if f.shared() {
		return nil
	}
	for _, d := range f.denies {
		out = append(out, f.stable(string(d)))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// within reports whether a finding still has all denies of a baseline entry and reaches no new class or store.
func (f *Finding) within(e *baselineEntry) bool {
	if slices.ContainsFunc(f.reach, func(r string) bool { return !slices.Contains(e.Reach, r) }) {
		return false
	}
	now := slice.Map(f.limits(), func(d string) subject.Pattern { return subject.Pattern(d) })
	return !slices.ContainsFunc(e.Denies, func(d string) bool { return !subject.CoveredBy(subject.Pattern(d), now) })
}

// gone reports whether a file below the baseline's directory is no longer there.
func (b *Baseline) gone(key string) bool {
	return key != "" && !strings.HasPrefix(key, elsewhere) && !exists(filepath.Join(b.dir, filepath.FromSlash(key)))
}
