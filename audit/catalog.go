package audit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// Check describes a generic check, which runs with or without a contract.
type Check struct {
	Code     string
	Severity string
	Title    string
	Cite     string // the source that justifies the check
	Hint     string // what to do about a finding
}

// Checks lists the generic checks by code.
func Checks() []Check {
	return slice.Map(checks.All, func(c *checks.Check) Check { return Check{c.Code, c.Severity, c.Title, c.Cite, c.Fix} })
}

// Kinds of invariant that a contract may state.
const (
	KindConfined       = contract.Confined
	KindDenyPresent    = "deny-present"
	KindDisjoint       = "disjoint"
	KindExclusiveRead  = contract.ExclusiveRead
	KindExclusiveWrite = contract.ExclusiveWrite
	KindIdentityToken  = "identity-token"
	KindLifetime       = "lifetime"
	KindNever          = "never"
	KindNoDeputy       = "no-deputy"
	KindOwners         = contract.Owners
	KindPinnedToken    = "pinned-token"
	KindPlacement      = contract.Placement
	KindQueueOnly      = "queue-only"
	KindSetting        = "setting"
	KindSize           = "size"
	KindVerbHolders    = "verb-holders"
)

// Kinds lists the kinds of invariant, sorted.
func Kinds() []string { return sorted.Keys(invariants.Kinds) }

// GenericFamily is the [Rule.Family] of the generic checks.
const GenericFamily = "generic"

// Rule is something that an audit can find: a generic check, an invariant of a contract, or a user's own rule.
type Rule struct {
	Code     string `json:"code"`
	Severity string `json:"severity"`
	Family   string `json:"family"` // GenericFamily, PolicyFamily or the contract's name
	Kind     string `json:"kind"`   // the kind of an invariant; "" for a check
	Title    string `json:"title"`
	Cite     string `json:"cite"`
	Help     string `json:"help"`          // what to do about a finding
	Page     string `json:"page"`          // path relative to the repository root; "" if the rule has no page
	Was      string `json:"was,omitempty"` // the codes of the invariants that it replaces, separated by spaces
}

// answersTo reports whether a code is the rule's, or that of an invariant which it replaces.
func (r Rule) answersTo(code string) bool {
	return r.Code == code || slices.Contains(strings.Fields(r.Was), code)
}

// Rules lists the generic checks and the invariants of a contract, which may be nil, by code.
func Rules(c *contract.Contract) []Rule {
	var out []Rule
	for _, check := range Checks() {
		out = append(out, Rule{Code: check.Code, Severity: check.Severity, Family: GenericFamily, Title: check.Title, Cite: check.Cite, Help: check.Hint,
			Page: "docs/invariants/" + check.Code + ".md"})
	}
	if c == nil {
		return out
	}
	for _, inv := range c.Invariants {
		out = append(out, Rule{Code: inv.Code, Severity: cmp.Or(inv.Severity, Error), Family: c.Name, Kind: inv.Kind, Title: InvariantTitle(inv),
			Cite: inv.Cite, Was: strings.Join(inv.Was, " "),
			Help: invariants.KindOf(inv).Fix, Page: invariantPage(c, inv)})
	}
	sortRules(out)
	return out
}

// AllRules returns [Rules] and the rules of ruler, sorted by code. ruler may be nil.
func AllRules(c *contract.Contract, ruler Ruler) []Rule {
	out := append(Rules(c), PolicyRules(ruler)...)
	sortRules(out)
	return out
}

func sortRules(rules []Rule) {
	slices.SortStableFunc(rules, func(a, b Rule) int { return strings.Compare(a.Code, b.Code) })
}

// URL returns the address of the rule's page, or "" if it has none.
func (r *Rule) URL() string {
	if r.Page == "" {
		return ""
	}
	return checks.PagesURL + r.Page
}

// Explained returns the command that prints the rule's page, or "" if it has none.
func (r *Rule) Explained() string {
	if r.Page == "" {
		return ""
	}
	return "cotalctl explain " + r.Code
}

// invariantPage returns the link to an invariant's documentation. Only the invariants of embedded contracts have one.
func invariantPage(c *contract.Contract, inv *contract.Invariant) string {
	name := c.Name
	if c.Base != nil {
		name = c.Base.Name
	}
	if inv.Overlay || strings.Contains(inv.Code, "-") || !slices.Contains(matrix.EmbeddedNames(), name) {
		return ""
	}
	return InvariantPage(name) + "#" + strings.ToLower(inv.Code)
}

// InvariantPage returns the path of the page that lists an embedded contract's invariants. Each code, in lower case, is an anchor.
func InvariantPage(contract string) string { return "docs/reference/invariants-" + contract + ".md" }

// InvariantTitle returns the invariant's title, or builds one from its fields.
func InvariantTitle(inv *contract.Invariant) string { return invariants.Title(inv) }

// allRules returns the report's rules, plus a placeholder rule for each other code in its findings.
func (r *Report) allRules() []Rule {
	out := slices.Clone(r.rules)
	if out == nil {
		out = Rules(nil)
	}
	known := map[string]bool{}
	for i := range out {
		known[out[i].Code] = true
	}
	for i := range r.Findings {
		if f := &r.Findings[i]; !known[f.Code] {
			known[f.Code] = true
			out = append(out, Rule{Code: f.Code, Severity: f.Severity, Family: "other", Title: f.Code, Cite: f.Cite, Help: f.Hint})
		}
	}
	sortRules(out)
	return slices.CompactFunc(out, func(a, b Rule) bool { return a.Code == b.Code })
}

func (r *Report) rulesByCode() map[string]Rule {
	rules := map[string]Rule{}
	for _, rule := range r.allRules() {
		rules[rule.Code] = rule
	}
	return rules
}
