package audit

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/matrix"
)

// inAllEnvironments audits a policy once for each environment. A finding that several have is listed once.
func inAllEnvironments(cfg Config) (*Report, error) {
	type key struct {
		known
		severity, at string
		counts       bool
	}
	keyOf := func(f Finding) key { return key{f.known(""), f.Severity, f.at(), f.Counts()} }
	files := policyfiles.Of(cfg.Contract)
	names := files.Environments()
	var all *Report
	var failed problem.Problems
	where := map[key][]string{}
	for _, name := range names {
		report, err := inEnvironment(cfg, files.In(name))
		for _, p := range problem.From(err) {
			p.What = "environment " + name + ": " + p.What
			failed = append(failed, p)
		}
		if report == nil {
			continue
		}
		fresh := slice.Filter(report.Findings, func(f Finding) bool { return where[keyOf(f)] == nil })
		for _, k := range slice.Map(report.Findings, keyOf) {
			where[k] = slice.AppendNew(where[k], name)
		}
		if all == nil {
			all = report
		} else {
			all.absorb(report, fresh)
		}
	}
	if all == nil {
		return nil, failed.Err()
	}
	for i, f := range all.Findings {
		if some := where[keyOf(f)]; len(some) < len(names) {
			all.Findings[i].Environments = strings.Join(some, ",")
		}
	}
	all.Environments = names
	all.problems = failed
	return all, failed.Err()
}

func inEnvironment(cfg Config, files *policyfiles.Files) (_ *Report, err error) {
	cfg.AllEnvironments = false
	if files.Environment() == contract.EnvironmentOf(cfg.Contract) {
		return Contract(cfg)
	}
	if cfg.Contract, err = matrix.LoadPolicy(files); err != nil {
		return nil, err
	}
	return Contract(cfg)
}

// absorb adds what the report of another environment has besides. The counts become those of the largest environment.
func (r *Report) absorb(other *Report, findings []Finding) {
	r.Add(findings...)
	r.Omitted = max(r.Omitted, other.Omitted)
	r.Checked.Profiles = max(r.Checked.Profiles, other.Checked.Profiles)
	r.Checked.Entries = max(r.Checked.Entries, other.Checked.Entries)
	known := slice.Group(r.Deputies, func(d Deputy) string { return d.Subject })
	for _, d := range other.Deputies {
		if !slices.ContainsFunc(known[d.Subject], func(first Deputy) bool { return reflect.DeepEqual(first, d) }) {
			r.Deputies = append(r.Deputies, d)
		}
	}
	slices.SortStableFunc(r.Deputies, func(a, b Deputy) int { return cmp.Compare(a.Subject, b.Subject) })
	for id, row := range other.rows {
		r.rows[id] = cmp.Or(r.rows[id], row)
	}
}
