package audit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// run is the state of one audit. It passes the input to the checks and invariants, and collects their hits.
type run struct {
	checks.Context
	findings
	cfg      Config
	report   Report
	rules    map[string]*invariants.Rules // keyed by space
	verdicts map[grantee.Class]*verdict
	profiles map[string]bool // the profiles that were audited
	deputies deputyTable
	peers    peers
	ruler    *ruleRun // nil without Config.Rules

	// These are set in the audit of a contract itself.
	accesses map[invariants.Access][]string
	sampled  []*grantee.Grantee
	gaps     []invariants.Gap
}

func newRun(cfg Config) (r *run, err error) {
	r = &run{Context: checks.Context{Now: cfg.Now, ControlLine: cfg.ControlLine, Dropped: cfg.Unnamed}, cfg: cfg,
		rules: map[string]*invariants.Rules{}, verdicts: map[grantee.Class]*verdict{}, profiles: map[string]bool{}, deputies: deputyTable{}}
	if cfg.ServerVersion != "" {
		r.Versions = []string{cfg.ServerVersion}
	}
	if cfg.Contract != nil {
		if r.Contract, err = grantee.NewContract(cfg.Contract, cfg.Topology, cfg.Space); err != nil {
			return nil, err
		}
	}
	r.findings = newFindings(r.Contract)
	if cfg.Rules != nil {
		r.ruler = newRuleRun(r)
		err = checkCodes(cfg)
	}
	return r, err
}

func newContractRun(what string, cfg Config) (*run, error) {
	if cfg.Contract == nil {
		return nil, &problem.Problem{What: what + " needs a contract"}
	}
	return newRun(cfg)
}

// estate audits everything that was read.
func (r *run) estate(e *inventory.Estate) (*Report, error) {
	r.Estate = e
	r.Versions = sorted.Set(r.Versions, e.Versions())
	for _, o := range e.Operators {
		r.addHits(&owner{Origin: o.Origin}, r.Run(o))
	}
	for _, a := range e.Accounts {
		r.addHits(&owner{Origin: a.Origin, thing: r.editable(a)}, r.Run(a))
		if a.Defaults != nil {
			r.defaults(a)
		}
	}
	for _, s := range e.Servers {
		r.addHits(&owner{Origin: s.Origin, thing: r.editable(s)}, r.Run(s))
	}
	r.addHits(noOwner, r.Run(e))
	for _, u := range e.Roles(r.Now) {
		r.role(u)
	}
	for _, u := range e.Users {
		r.user(u)
	}
	r.report.problems, r.report.unread, r.report.files = append(r.report.problems, e.Unread...), len(e.Unread), e.Files
	r.report.asked, r.report.serversIncomplete = e.Seen != nil, e.ServersIncomplete
	r.report.Checked.Files, r.report.Skipped, r.report.SkippedFiles = e.Documents, len(e.Skipped), inventory.SkippedFiles(e.Skipped)
	return r.done()
}

// asFound audits the users that a policy has as found, like those of the configuration that it describes.
func (r *run) asFound() {
	for _, u := range inventory.AsFound(r.cfg.Contract) {
		h := grantee.New(nil, u)
		h.Account, h.System, h.SystemKnown = u.Login.Account, u.Login.Account == contract.SystemAccount, true
		o := r.ownerOf(u, h)
		r.record(o, u, r.judge(h), grantee.Mask{})
		r.report.users.count(o, u)
	}
}

// maxVerdicts limits the size of the verdict cache.
const maxVerdicts = 1024

// user audits one user. It reuses the result for an earlier user if their permissions differ only in the names that identify each user.
func (r *run) user(u *inventory.User) {
	if h := r.Contract.Listed(u); h != nil {
		r.listed(u, h)
		return
	}
	h := grantee.New(r.Contract, u)
	mask, class := h.Mask(u)
	v := r.verdicts[class]
	if h.Callout { // an auth callout service has other checks, so bypass the cache
		v = r.judge(mask.Apply(h))
	} else if v == nil {
		if len(r.verdicts) >= maxVerdicts {
			clear(r.verdicts)
		}
		v = r.judge(mask.Apply(h))
		r.verdicts[class] = v
	}
	o := r.ownerOf(u, h)
	o.thing = r.editable(u)
	r.record(o, u, v, mask)
	r.addHits(o, r.Run(u))
	r.report.users.count(o, u)
	o.holder = nil
	if o.thing == nil {
		u.May = nil // permissions are most of the memory, and only a trial needs them again
	}
}

// listed audits a user of a configuration that has exactly the permissions of h, a user of the policy.
func (r *run) listed(u *inventory.User, h *grantee.Grantee) {
	o := r.ownerOf(u, h)
	if !h.Profile.Builtin { // see [Contract]
		r.record(o, u, r.judge(h), grantee.Mask{})
	}
	r.addHits(o, r.Run(u))
	r.report.users.count(o, u)
	o.holder = nil
}

// verdict is the result for a permission set, independent of the user that has it.
type verdict struct {
	findings   []Finding
	deputies   []Deputy
	everything bool   // the set may publish and subscribe to everything
	follows    string // the codes of the consequences of A001 and A004
}

// judge runs the checks and invariants on one permission set.
func (r *run) judge(h *grantee.Grantee) *verdict {
	r.report.sets++
	h.Join()
	v := &verdict{}
	if !r.cfg.NoDeputies {
		v.deputies = deputiesOf(h)
	}
	for _, hit := range append(r.Applying(checks.RunSet(h)), r.violations(h)...) {
		v.findings = append(v.findings, newFinding(h, hit))
	}
	if v.everything = findCauses(v.findings); h.Maker != nil && h.Profile != nil && !v.everything {
		v.findings = oncePerCause(h, v.findings)
	}
	var codes []string
	for i := range v.findings {
		if f := &v.findings[i]; f.followsFromRawGrant() {
			codes = deputy.Union(codes, f.Code)
		}
	}
	v.follows = strings.Join(codes, " ")
	return v
}

func (r *run) violations(h *grantee.Grantee) (hits []checks.Hit) {
	for _, space := range h.Spaces {
		if h.InDataPath() {
			hits = append(hits, r.rulesOf(space).Run(h)...)
		}
	}
	return hits
}

// record reports a verdict for one user, and runs the invariants and rules that depend on the individual user.
func (r *run) record(o *owner, u *inventory.User, v *verdict, mask grantee.Mask) {
	h := o.holder
	r.report.Checked.Entries += h.Len()
	if h.Profile != nil {
		r.profiles[h.Profile.Name] = true
	}
	if r.addVerdict(o, v, mask); !o.abridged {
		r.deputies.add(o, v.deputies)
	}
	for _, space := range h.Spaces {
		if h.InDataPath() && h.Maker == nil { // another implementation has its own lifetimes, and A008 reports a missing one
			r.addHits(o, r.rulesOf(space).RunJWT(h, u))
		}
	}
	if r.ruler != nil && u.May != nil {
		r.ruler.queue(o, u)
	}
}

func (r *run) declared() []checks.Hit {
	return r.rulesOf(r.Contract.SampleSpace).RunDeclared(r.Contract)
}

func (r *run) rulesOf(space string) *invariants.Rules {
	if r.rules[space] == nil {
		if len(r.rules) >= grantee.MaxCachedSpaces {
			clear(r.rules)
		}
		r.rules[space] = invariants.Resolve(r.Contract, space, r.Contract.Invariants...)
	}
	return r.rules[space]
}

func (r *run) flushRules() {
	if r.ruler != nil {
		r.ruler.flush()
	}
}

// done returns the report and the problems. If nothing was audited it returns no report, because an empty report would look like a pass.
func (r *run) done() (*Report, error) {
	r.flushRules()
	out := r.report
	out.Schema, out.now, out.rules = Schema, r.Now, AllRules(r.cfg.Contract, r.cfg.Rules)
	out.Checked.Profiles, out.Checked.Invariants = len(r.profiles), len(out.rules)
	if c := r.Contract; c != nil {
		out.policy = c.Policy
		out.Contract, out.residuals, out.problems = c.Name, c.Residuals, append(out.problems, c.Problems...)
		out.rows = c.Row
		out.Checked.Invariants -= len(slices.DeleteFunc(slices.Clone(c.Invariants), func(inv *contract.Invariant) bool { return inv.In(c.Placed.Name) }))
	}
	if out.Checked.Files == 0 && out.Checked.Profiles == 0 && !(out.whole && len(contract.AsFound(r.cfg.Contract)) > 0) {
		if len(out.problems) == 0 {
			out.problems = problem.Problems{{What: "nothing to audit: there are no profiles, credentials or compiled sets"}}
		}
		if r.Estate != nil && len(r.Estate.Streams) > 0 {
			out.problems[0].Hint = cmp.Or(out.problems[0].Hint, "streams have no users: also name the server's configuration or the credentials")
		}
		return nil, out.problems.Err()
	}
	out.Findings, out.Omitted, out.Deputies = r.finish(out.files), r.omitted, r.deputies.sorted()
	out.SkippedFiles = nonNil(out.SkippedFiles)
	r.peers.presumeAdmins(out.Findings)
	r.peers.expose(out.Findings)
	out.Waive(r.cfg)
	out.sort()
	return &out, out.problems.Err()
}
