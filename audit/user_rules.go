package audit

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Ruler runs the user's own rules, such as those of a policy engine.
type Ruler interface {
	// Rules lists the rules.
	Rules() []PolicyRule
	// Judge runs the rules on a whole contract, or on a batch of other principals. If it returns an error, its findings are dropped.
	Judge(*Input) ([]RuleFinding, error)
}

// PolicyRule describes one rule of a Ruler.
type PolicyRule struct {
	Check
	Twin bool   // the rule copies a built-in check, so its findings are ignored
	Kind string // the kind of invariant that the rule copies, if Twin is set
	Pos  problem.Pos

	Compares bool // the rule may relate several principals, so they must all be in one batch
}

// PolicyRules lists the rules of a ruler, which may be nil.
func PolicyRules(r Ruler) []Rule {
	if r == nil {
		return nil
	}
	var out []Rule
	for _, p := range r.Rules() {
		if !p.Twin {
			out = append(out, Rule{Code: p.Code, Severity: p.Severity, Family: PolicyFamily, Title: p.Title, Cite: p.Cite, Help: p.Hint})
		}
	}
	return out
}

// PolicyFamily is the [Rule.Family] of the rules of a [Ruler].
const PolicyFamily = "rules"

// RuleFinding is a finding of a user's rule. It is about a principal (a credential or compiled set), or one declaration of the contract.
type RuleFinding struct {
	Rule      PolicyRule
	Code      string // the code of the invariant, if the rule copies a kind of invariant
	Severity  string
	Message   string
	Principal int    // the principal's id, or -1
	Entry     string // text of an entry of the principal, or ""
	Witness   string
	Row       string // row id; used if Principal is -1

	Store, Consumer, Profile string // an id in the contract; used if there is neither a principal nor a row
}

// ruleBatch is the number of principals in one input document. It limits memory use.
const ruleBatch = 128

// mostCompared limits the permission entries in the one input document of rules that compare principals.
const mostCompared = 1_000_000

var (
	rulesCode   = lazy.Regexp(`^[A-Z][A-Z0-9]*(-[A-Z0-9]+)*$`)
	genericCode = lazy.Regexp(`^A[0-9]+$`)
)

// checkCodes returns an error if the code of a user's rule is malformed or already in use.
func checkCodes(cfg Config) error {
	taken := map[string]string{}
	for _, rule := range Rules(cfg.Contract) {
		taken[rule.Code] = "an invariant of the contract has it"
	}
	var probs problem.Problems
	for _, r := range cfg.Rules.Rules() {
		switch {
		case r.Twin:
			continue
		case !rulesCode().MatchString(r.Code):
			probs = append(probs, &problem.Problem{Pos: r.Pos, What: "the code of a rule cannot be " + strconv.Quote(r.Code),
				Hint: "use upper case letters, digits and -, such as R001"})
		case genericCode().MatchString(r.Code):
			probs = append(probs, &problem.Problem{Pos: r.Pos, What: "code " + r.Code + ": codes of the form A001 are reserved for the generic checks",
				Hint: "use another letter, such as R001"})
		case taken[r.Code] != "":
			probs = append(probs, &problem.Problem{Pos: r.Pos, What: "code " + r.Code + " is taken: " + taken[r.Code], Hint: "a code is never reused"})
		}
		taken[r.Code] = "another rule has it"
	}
	return probs.Err()
}

// ruleRun passes users to the user's own rules, a batch at a time.
type ruleRun struct {
	*run
	input     *Input
	batch     []*owner
	entries   int         // of all principals so far
	comparing *PolicyRule // the first rule that compares principals, or nil
}

func newRuleRun(r *run) *ruleRun {
	rules := r.cfg.Rules.Rules()
	if at := slices.IndexFunc(rules, func(rule PolicyRule) bool { return rule.Compares }); at >= 0 {
		return &ruleRun{run: r, comparing: &rules[at]}
	}
	return &ruleRun{run: r}
}

func (r *ruleRun) queue(o *owner, u *inventory.User) {
	r.entries += o.holder.Len()
	if r.refused() {
		return
	}
	if r.input == nil {
		r.input = r.newInput()
	}
	joined := *o // a copy, so that the rows are freed with the batch
	joined.holder = new(*o.holder)
	joined.holder.Join()
	r.describe(&joined, u)
	r.batch = append(r.batch, &joined)
	full := len(r.batch) == ruleBatch || len(r.input.Spaces) >= grantee.MaxCachedSpaces
	if full && !r.report.whole && r.comparing == nil {
		r.flush()
	}
}

// refused reports whether there are too many principals, or spaces, for a rule that must see them all.
func (r *ruleRun) refused() bool {
	return r.comparing != nil && (r.entries > mostCompared || r.input != nil && len(r.input.Spaces) > grantee.MaxCachedSpaces)
}

func (r *ruleRun) flush() {
	if r.refused() {
		r.report.problems = append(r.report.problems, &problem.Problem{Pos: r.comparing.Pos,
			What: fmt.Sprintf("no rule was run: rule %s compares users, and cannot see more than %d permission entries or %d spaces at once",
				r.comparing.Code, mostCompared, grantee.MaxCachedSpaces),
			Hint: "audit fewer files, or let the rule look at one user at a time"})
		return
	}
	if len(r.batch) == 0 {
		return
	}
	r.input.Contract.Access = describeAccess(r.accesses)
	found, err := r.cfg.Rules.Judge(r.input)
	if err != nil {
		found, r.report.problems = nil, append(r.report.problems, problem.From(err)...)
	}
	for _, f := range found {
		if fault := r.addFinding(f); fault != "" {
			r.report.problems = append(r.report.problems,
				&problem.Problem{Pos: f.Rule.Pos, What: "rule " + cmp.Or(f.Code, f.Rule.Code) + ": finding: " + fault})
		}
	}
	for _, o := range r.batch {
		o.holder = nil
	}
	r.input, r.batch = nil, nil
}

// addFinding adds the finding of a rule to the report. If the finding is invalid, it returns the reason instead.
func (r *ruleRun) addFinding(f RuleFinding) (fault string) {
	hit := checks.Hit{Code: f.Code, Severity: f.Severity, Cite: f.Rule.Cite, Fix: f.Rule.Hint, Witness: f.Witness, Says: f.Message,
		Guard: f.Rule.Pos}
	switch {
	case f.Rule.Twin:
	case f.Principal >= len(r.batch):
		return fmt.Sprintf("the input has no principal with the id %d", f.Principal)
	case f.Principal >= 0:
		o := r.batch[f.Principal]
		if fault := locate(o, f, &hit); fault != "" {
			return o.show(fault)
		}
		r.add(o, newFinding(o.holder, hit))
	case f.Row == "":
		hit.Subject = cmp.Or(f.Store, f.Consumer, f.Profile)
		at, known := r.declaration(f)
		if !known {
			return fmt.Sprintf("the contract does not declare %q", hit.Subject)
		}
		hit.At = at
		r.add(noOwner, newFinding(nil, hit))
	case r.Contract == nil || r.Contract.Row[f.Row] == nil:
		return fmt.Sprintf("the contract has no row %q", f.Row)
	default:
		hit.Subject = cmp.Or(strings.Join(r.Contract.Row[f.Row].Profiles, ", "), f.Row)
		hit.Rows = []string{f.Row}
		r.add(noOwner, newFinding(nil, hit))
	}
	return ""
}

// declaration returns the position of the store, consumer or profile that a finding names.
func (r *ruleRun) declaration(f RuleFinding) (problem.Pos, bool) {
	switch c := r.Contract; {
	case c == nil:
	case c.Resources[f.Store] != nil:
		return c.Resources[f.Store].Pos, true
	case c.Consumers[f.Consumer] != nil:
		return c.Consumers[f.Consumer].Pos, true
	case c.Profiles[f.Profile] != nil:
		return c.Profiles[f.Profile].Pos, true
	}
	return problem.Pos{}, false
}

// locate finds the permission entry that f names, and stores it in hit.Grant. The entry must allow the example subject (witness) of f.
func locate(o *owner, f RuleFinding, hit *checks.Hit) (fault string) {
	if f.Entry == "" {
		return ""
	}
	grants := slices.AppendSeq(slices.Collect(o.holder.Allows(subject.Pub, subject.Sub)), o.holder.Written())
	if grants = slices.DeleteFunc(grants, func(g subject.Grant) bool { return g.String() != f.Entry }); len(grants) == 0 {
		return fmt.Sprintf("principal %d has no entry %q", f.Principal, f.Entry)
	}
	if grants = slices.DeleteFunc(grants, func(g subject.Grant) bool { return f.Witness != "" && !g.Wide().Matches(f.Witness) }); len(grants) == 0 {
		return fmt.Sprintf("the witness %q is not a subject that the entry %q allows", f.Witness, f.Entry)
	}
	hit.Grant, hit.Rows, hit.At = grants[0], o.holder.Rows[grants[0]], o.places[grants[0]]
	if slices.ContainsFunc(grants, func(g subject.Grant) bool { return g.Dir != hit.Grant.Dir }) {
		hit.Grant.Dir = 0 // both directions have the entry, and the rule does not name one
	}
	return ""
}
