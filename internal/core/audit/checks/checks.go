// Package checks has the generic checks of the audit, which run with or without a contract. Each check_*.go file has one group of checks,
// with all text of their findings and pages.
//
// To add a check, add an entry with a new code to a group, add an example to testdata/examples, and run go generate to write its page. To
// reword a finding, see [Hit.Was].
package checks

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

//go:generate go test . -count=1 -run ^TestPages$ -update

// Severities.
const (
	Error   = "error"
	Warning = "warning"
	Note    = "note"
)

// Check is one generic check.
type Check struct {
	Code, Severity, Title string
	Why                   string // what the server does, and why that matters
	Fix                   string // what to do about a finding, where package remedy has no edit to try
	Limits                string // the cases that the check cannot detect
	Cite                  string // the measured fact or source that justifies the check

	Brief     string // short text, used when the finding is listed as a consequence of another
	Under     string // findings without an entry are listed below the user's finding with this code
	Door      bool   // a client can log in without a secret; such findings are reported first
	Shown     bool   // notes of this check are shown without --notes
	Common    bool   // most estates have it and few owners act on it, so the text report only counts it
	Power     bool   // an error under a contract, unless a residual accepts it
	FilesOnly bool   // a Set check that never fires on a compiled contract
	Absence   bool   // it finds that a server lacks a setting, which another file may have
	Whole     bool   // a check without a function that runs only in the audit of a contract itself

	// The function that runs the check. Most checks set exactly one.
	Set      func(*Set) []Hit // runs once for all users with the same permissions
	User     func(*Context, *inventory.User) []Hit
	Account  func(*Context, *inventory.Account) []Hit
	Operator func(*Context, *inventory.Operator) []Hit
	Server   func(*Context, *inventory.Server) []Hit
	Estate   func(*Context) []Hit
	Samples  func(*Context, []*grantee.Grantee) []Hit // runs in the audit of a contract itself
}

// Hit is one result of a check. It becomes one finding.
type Hit struct {
	Says string
	Why  string // why a user cannot log in; Says is made from it unless it is set
	// Was identifies a hit without a grant in baselines and SARIF fingerprints. It defaults to Says. When you reword a released message of
	// such a hit, put the old text here.
	Was      string
	Grant    subject.Grant // zero if the hit is not about an entry
	Witness  string        // an example subject that shows the problem
	Ended    bool          // the credential has expired or is revoked
	Revoked  bool          // Ended is true because the credential is revoked
	LocksOut bool          // the server now refuses every login of the user, for a reason other than Ended
	OffHours bool          // LocksOut is true only because it is outside the user's login hours
	NoLogin  bool          // the client port admits every client, without a login or a certificate
	Assumed  bool          // the settings that would rule it out are not known
	// NeedsBearer is true if LocksOut is, because its client cannot sign.
	NeedsBearer bool
	// Wants has the entries that a client needs beside the grant or, if that is misspelt, in its place.
	Wants []subject.Pattern
	// Classes has the deputy classes of a hit that stands for all entries of a user.
	Classes []string

	Where *serverfacts.Fact // the hit is true only on the servers with this behaviour; nil if it is on all

	Listener string // for A074, the kind of connection that is refused
	Headline string // first sentence of the report; set for a Door check or a server that was not audited

	// If these fields are empty, they are taken from the check and from the thing that was checked.
	Code, Severity, Fix, Cite, Brief string
	Subject                          string
	At                               problem.Pos
	Rows                             []string

	Guard      problem.Pos    // the invariant or rule that is broken
	Residuals  []string       // ids of the residuals, for A100
	DeclaredBy string         // the residual that lowers the hit to a note
	Writes     *deputy.Writes // hits with this field are merged per user and code
}

// Context has what checks need in addition to the thing that they check.
type Context struct {
	Estate      *inventory.Estate
	Contract    *grantee.Contract // nil without a contract
	Dropped     bool              // the default contract was dropped, because no input belongs to it
	OneFile     bool              // the input is a single file by design, as in audit.Bytes
	Now         time.Time         // zero turns off the checks that need a clock
	ControlLine int               // the servers' max_control_line, from the caller; 0 if not given
	Versions    []string          // of the servers; if there is none, the checks assume the worst supported server
}

// Applying drops the hits about a behaviour that none of the servers has.
func (ctx *Context) Applying(hits []Hit) []Hit {
	return slices.DeleteFunc(hits, func(h Hit) bool { return h.Where != nil && !h.Where.MayHoldOnAny(ctx.Versions) })
}

// All lists the checks, sorted by code. A code is never reused.
var All = slices.SortedFunc(slices.Values(slices.Concat(
	allowAllChecks, inboxChecks, wildcardChecks, jetStreamChecks, bucketChecks, systemChecks, uselessGrantChecks, deputyChecks, contractChecks,
	userJWTChecks, scopedChecks, signerChecks, accountChecks, sharingChecks, unjudgedChecks, waiverChecks,
	confLoginChecks, confSecretChecks, confServerChecks, confSettingChecks, agreementChecks, layoutChecks, missingGrantChecks, coverageChecks,
	needsChecks, expiryChecks,
)), func(a, b *Check) int { return strings.Compare(a.Code, b.Code) })

var noCheck = &Check{}

// Lookup returns the check with a code, or an empty check.
func Lookup(code string) *Check {
	if i, ok := slices.BinarySearchFunc(All, code, func(c *Check, code string) int { return strings.Compare(c.Code, code) }); ok {
		return All[i]
	}
	return noCheck
}

// Complete sets the hit's code, and fills its empty fields from the check.
func (c *Check) Complete(h Hit) Hit {
	h.Code, h.Severity, h.Fix, h.Cite = c.Code, cmp.Or(h.Severity, c.Severity), cmp.Or(h.Fix, c.Fix), cmp.Or(h.Cite, c.Cite)
	h.Brief = cmp.Or(h.Brief, c.Brief)
	if h.Says == "" && h.Why != "" {
		h.Says = "cannot log in: " + h.Why
	}
	return h
}

// Run runs the checks that apply to on: a user, account, operator, server or estate of the inventory, or the samples of a contract.
func (ctx *Context) Run(on any) (hits []Hit) {
	if s, ok := on.(*inventory.Server); ok && s.Seen {
		return nil
	}
	for _, c := range All {
		found := slices.Concat(call(c.User, ctx, on), call(c.Account, ctx, on), call(c.Operator, ctx, on), call(c.Server, ctx, on),
			call(c.Samples, ctx, on))
		if _, whole := on.(*inventory.Estate); whole && c.Estate != nil {
			found = c.Estate(ctx)
		}
		for _, h := range ctx.Applying(found) {
			h = c.Complete(h)
			if s, ok := on.(*inventory.Server); ok && c.Absence {
				h = ofAbsence(h, s)
			}
			hits = append(hits, h)
		}
	}
	return hits
}

// ofAbsence words a hit about a missing setting, which another file may have.
func ofAbsence(h Hit, s *inventory.Server) Hit {
	if s.Unloaded != "" {
		h.Fix = "the server does not read " + s.Unloaded + ": add -c with that file first, and audit again"
	}
	if s.Part == "" {
		return h
	}
	h.Was = cmp.Or(h.Was, h.Says)
	h.Says = "if this file alone makes a server: " + h.Says
	h.Fix = s.Part + "; otherwise: " + h.Fix
	if h.Headline != "" {
		h.Headline = "The files were judged separately. If each makes a server, " + strings.ToLower(h.Headline[:1]) + h.Headline[1:]
	}
	return h
}

func call[T any](check func(*Context, T) []Hit, ctx *Context, on any) []Hit {
	if thing, ok := on.(T); ok && check != nil {
		return check(ctx, thing)
	}
	return nil
}

// PagesURL is the base URL of the project's published files.
const PagesURL = "https://github.com/cotalctl/cotalctl/blob/main/"

// page returns the URL of a page of the manual. name may end in "#" and a heading.
func page(name string) string {
	name, anchor, _ := strings.Cut(name, "#")
	return strings.TrimSuffix(PagesURL+"docs/"+name+".md#"+anchor, "#")
}

// fact returns the URL of an entry in docs/broker-facts.md, which lists measured behaviour of nats-server.
func fact(anchor string) string { return page("broker-facts#" + anchor) }

// confFact returns the URL of the section of docs/audit.md with this anchor.
func confFact(anchor string) string { return page("audit#" + anchor) }

// when returns the hit if the condition holds.
func when(condition bool, h Hit) []Hit {
	if !condition {
		return nil
	}
	return []Hit{h}
}

func clock(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.RFC3339) }

// past and future compare a time of a JWT with the clock. Without a clock, or for the time 0, both are false.
func (ctx *Context) past(unix int64) bool {
	return !ctx.Now.IsZero() && unix != 0 && unix <= ctx.Now.Unix()
}
func (ctx *Context) future(unix int64) bool { return !ctx.Now.IsZero() && unix > ctx.Now.Unix() }
