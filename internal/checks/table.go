// Package checks is the table of generic checks: those that hold for any NATS estate, with a contract or without one.
//
// Each file holds one group: its entries, and below them the functions that run them. Every word of a finding stands there. To add a
// check, add an entry with a new code to a group, and an example to testdata/examples; go generate makes its page from the two.
package checks

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/deputy"
	"github.com/cotalctl/cotalctl/internal/holder"
	"github.com/cotalctl/cotalctl/internal/inventory"
	"github.com/cotalctl/cotalctl/internal/subject"
)

//go:generate go test . -count=1 -run ^TestPages$ -update

// Severities.
const (
	Error   = "error"
	Warning = "warning"
	Note    = "note"
)

// Check is one entry of the table.
type Check struct {
	Code, Severity, Title string
	Why                   string // what the server does, and why that matters
	Fix                   string // what to do about a finding
	Limits                string // what the check does not see
	Cite                  string // the measured fact or the source that it rests on

	Brief     string // how a finding is listed among the consequences of another
	Under     string // for a finding without an entry: the code of a finding of the same user that it is listed under
	Door      bool   // lets somebody in without a secret: reported first
	Shown     bool   // its notes are shown without being asked for
	Power     bool   // an error under a contract, unless a residual accepts it
	FilesOnly bool   // a check of sets that no compiled contract can fire

	// What it runs on. Most checks set one function.
	Set      func(*Set) []Hit // runs once for all users who may do the same
	User     func(*Context, *inventory.User) []Hit
	Account  func(*Context, *inventory.Account) []Hit
	Operator func(*Context, *inventory.Operator) []Hit
	Server   func(*Context, *inventory.Server) []Hit
	Estate   func(*Context) []Hit
	Samples  func(*Context, []*holder.Holder) []Hit // in the audit of a contract itself
}

// Hit is what a check found. It becomes one finding.
type Hit struct {
	Says string
	// Was is the text by which baselines and SARIF fingerprints know a hit without a grant. It defaults to Says, so whoever rewords a
	// released message puts the old one here.
	Was      string
	Grant    subject.Grant // zero where the hit is about no entry
	Witness  string        // a subject that shows it
	Ended    bool          // the credential has expired or is revoked
	LocksOut bool          // for another reason a server refuses the login now, from any client
	OffHours bool          // LocksOut holds only until the next login hours
	Headline string        // the sentence that opens the report, of an open door or a server that was not judged

	// Where these are empty they are those of the check, and of what it ran on.
	Code, Severity, Fix, Cite, Brief string
	Subject                          string
	At                               contract.Pos
	Rows                             []string

	Residuals  []string       // that the hit is about
	DeclaredBy string         // the residual that makes it a note
	Writes     *deputy.Writes // hits of one user and code that have this are summed up
}

// Context is what checks know beside the thing that they judge.
type Context struct {
	Estate      *inventory.Estate
	Contract    *holder.Contract // nil without one
	Dropped     bool             // a default contract was not taken, because no file is of it
	OneFile     bool             // no other files could have been given
	Now         time.Time        // zero: nothing is judged by the clock
	ControlLine int              // of the servers, as the caller states it; 0 for none
}

// All is the table, by code. A code is never reused.
var All = slices.SortedFunc(slices.Values(slices.Concat(
	everythingChecks, inboxChecks, wildcardChecks, jetStreamChecks, bucketChecks, systemChecks, clientChecks, deputyChecks, contractChecks,
	loginChecks, scopedChecks, signerChecks, accountChecks, sharingChecks, doorChecks, secretChecks, serverChecks, unjudgedChecks, waiverChecks,
)), func(a, b *Check) int { return strings.Compare(a.Code, b.Code) })

var noCheck = &Check{}

// Lookup returns the entry of a code, or an empty one.
func Lookup(code string) *Check {
	if i, ok := slices.BinarySearchFunc(All, code, func(c *Check, code string) int { return strings.Compare(c.Code, code) }); ok {
		return All[i]
	}
	return noCheck
}

// Complete fills in what a hit leaves to its check.
func (c *Check) Complete(h Hit) Hit {
	h.Code, h.Severity, h.Fix, h.Cite = c.Code, cmp.Or(h.Severity, c.Severity), cmp.Or(h.Fix, c.Fix), cmp.Or(h.Cite, c.Cite)
	h.Brief = cmp.Or(h.Brief, c.Brief)
	return h
}

// Run runs the table on a user, account, operator, server or estate of the inventory, or on the samples of a contract.
func (ctx *Context) Run(on any) (hits []Hit) {
	for _, c := range All {
		found := slices.Concat(call(c.User, ctx, on), call(c.Account, ctx, on), call(c.Operator, ctx, on), call(c.Server, ctx, on),
			call(c.Samples, ctx, on))
		if _, whole := on.(*inventory.Estate); whole && c.Estate != nil {
			found = c.Estate(ctx)
		}
		for _, h := range found {
			hits = append(hits, c.Complete(h))
		}
	}
	return hits
}

func call[T any](check func(*Context, T) []Hit, ctx *Context, on any) []Hit {
	if thing, ok := on.(T); ok && check != nil {
		return check(ctx, thing)
	}
	return nil
}

// PagesURL is where the files of the project are published.
const PagesURL = "https://github.com/cotalctl/cotalctl/blob/main/"

// page links to a page of the manual, and to a heading of it if the name has one after "#".
func page(name string) string {
	name, anchor, _ := strings.Cut(name, "#")
	return strings.TrimSuffix(PagesURL+"docs/"+name+".md#"+anchor, "#")
}

// fact links to a measured fact about nats-server.
func fact(anchor string) string { return page("broker-facts#" + anchor) }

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
