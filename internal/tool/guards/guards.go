// Package guards judges a contract by an earlier version of itself, its base, so that a change cannot remove the guard that would have
// stopped it. It does not link OPA: the caller loads the rules. Start at [Compare].
package guards

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
	"github.com/cotalctl/cotalctl/internal/tool/diff/gitrev"
	"github.com/cotalctl/cotalctl/matrix"
)

// Base is the version that a contract is judged by.
type Base struct {
	*diff.Version
	Revision string // of git, or "" if the base's positions name its files
}

// Load reads the base of the contract in dir. name is a directory, a built-in contract, a git revision, or REVISION:DIRECTORY.
func Load(ctx context.Context, name, dir string, now time.Time) (*Base, error) {
	revision, moved, _ := strings.Cut(name, ":")
	info, err := os.Stat(name)
	builtIn := slices.Contains(matrix.EmbeddedNames(), name)
	isDir := err == nil && info.IsDir()
	missing := gitrev.ErrNoRevision
	if !builtIn {
		missing = gitrev.Find(ctx, revision)
	}
	isRevision := missing == nil
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	switch own, _ := os.Stat(dir); {
	case isDir && isRevision: // the change under review could have added the directory
		return nil, exit.Usage(fmt.Errorf("--base %s names both a directory and a revision", name), "write ./"+name+", or "+name+":"+dir)
	case isDir && !builtIn && os.SameFile(info, own):
		return nil, exit.Usage(errors.New("--base names the contract itself"), "name the version before the change, such as origin/main")
	case isDir || builtIn:
		c, err := record.LoadContract(name)
		if err != nil {
			return nil, err
		}
		return &Base{Version: diff.NewVersion(c, name)}, nil
	case errors.Is(missing, gitrev.ErrNoRevision):
		return nil, exit.Failed(fmt.Errorf("--base %q is not a directory, a built-in contract or a git revision", name), gitrev.HintFetch)
	case !isRevision:
		return nil, fmt.Errorf("--base %q is not a directory or a built-in contract, and revisions cannot be read: %w", name, missing)
	}
	v, err := gitrev.Contract(ctx, revision, cmp.Or(moved, dir), now)
	if _, ofGit := errors.AsType[*gitrev.Unpacking](err); ofGit {
		return nil, err
	}
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("the contract does not load from revision %s: %v", revision, err),
			"if it has moved, write --base "+revision+":OLD-DIRECTORY; if it is new, name the built-in contract that it is a copy of")
	}
	return &Base{v, revision}, nil
}

// line names a position in the base.
func (b *Base) line(fileAndLine string) string {
	if b.Revision == "" || fileAndLine == "" {
		return fileAndLine
	}
	return b.Revision + ":" + fileAndLine
}

// Compare returns the changes of next that need acceptance. own is the report of next's audit with cfg, and rules are those of the base.
// In own, it makes an error of each required grant that this change has lost.
func Compare(base *Base, next *diff.Version, cfg audit.Config, own *audit.Report, rules audit.Ruler) (*Changes, error) {
	all := &Changes{base: base, next: next, byName: map[string]*change{}}
	for _, c := range diff.Guards(base.Version, next) {
		all.addGuard(c.Name, c)
	}
	cfg.Space, cfg.Topology = "", "" // the digests must not depend on a space directory
	cfg.Contract = guardedBy(next.Contract, base.Contract)
	cfg.Rules = rules
	cfg.NoDeputies = true
	report, err := audit.Contract(cfg)
	if err != nil {
		return all, err
	}
	all.addBroken(report, own)
	all.addRows(own)
	all.addTighterLogins()
	return all, nil
}

func (all *Changes) addGuard(name string, c diff.GuardChange) {
	at := cmp.Or(c.At, c.Was)
	f := Finding(checks.ChangedGuard, c.Kind+" "+c.Name, c.What, at)
	if c.Was.File != "" {
		f.Guard = all.base.line(fmt.Sprintf("%s:%d", c.Was.File, c.Was.Line))
	}
	all.add(name, f, c.Value)
	if c.Kind == "profile" {
		all.profiles = append(all.profiles, c.Name)
	}
}

// about names what a finding is about, whatever the sample values.
func about(f audit.Finding) string { return strings.Join(append([]string{f.Subject}, f.Rows...), " ") }

// guardedBy returns next with the invariants of base. It leaves out those that name a store or symbol which is gone; that is a change itself.
func guardedBy(next, base *contract.Contract) *contract.Contract {
	judged := *next
	judged.Invariants = nil
	c, _ := grantee.NewContract(next, "", "") // every contract has a default topology
	for _, inv := range base.Invariants {
		everywhere := *inv
		everywhere.Topologies = nil
		if len(invariants.Resolve(c, c.SampleSpace, &everywhere).All) > 0 {
			judged.Invariants = append(judged.Invariants, inv)
		}
	}
	return &judged
}

// addBroken adds what the guards of the base find and the contract's own do not: one finding for each row and profile, or declaration.
func (all *Changes) addBroken(byBase, own *audit.Report) {
	reported := map[string]bool{}
	for _, f := range own.Findings {
		reported[f.Code+f.Severity+about(f)] = true
	}
	broken := slice.Filter(byBase.Findings, func(f audit.Finding) bool {
		return f.Guard != "" && f.Code != checks.LostGrant && f.Severity != audit.Note && !reported[f.Code+f.Severity+about(f)]
	})
	for _, same := range sorted.Values(slice.Group(broken, about)) {
		first := same[0]
		rows := slice.Filter(all.next.Rows, func(row *contract.Row) bool { return slices.Contains(first.Rows, row.ID) })
		if len(rows) > 0 && !slices.ContainsFunc(rows, func(row *contract.Row) bool { return row.Duty == "" && !row.Builtin }) {
			continue // they follow from a store or role, whose change is listed
		}
		codes := sorted.Set(slice.Map(same, func(f audit.Finding) string { return f.Code }))
		says := first.Message + ", against " + strings.Join(codes, ", ") + " of the base"
		f := Finding(checks.BreaksBase, first.Subject, says, problem.Pos{File: first.File, Line: first.Line})
		f.Rows, f.Entry, f.Dir, f.Witness, f.Topology = first.Rows, first.Entry, first.Dir, first.Witness, first.Topology
		f.Guard = all.base.line(first.Guard)
		name := first.Subject
		if len(rows) > 0 {
			name = rows[0].ID
		}
		all.add(name, f, diff.Canonical(rows))
	}
}

// Finding returns a finding of a generic check.
func Finding(code, subject, says string, at problem.Pos) audit.Finding {
	check := checks.Lookup(code)
	return audit.Finding{Code: code, Cause: code, Severity: check.Severity, Subject: problem.Redact(subject), Message: problem.Redact(says),
		Rows: []string{}, Cite: check.Cite, Hint: check.Fix, File: at.File, Line: at.Line}
}
