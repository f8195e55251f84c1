package doctorinput

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// addIssuers checks the running instances of the callout; account is the callout's account, or "" for none. Instances that issue other permissions
// than expected go into applied.Enforcement (check D046), other findings into e.Services (D070), and what cannot be checked into e.Unasked.
func (r *Rounds) addIssuers(ctx context.Context, snapshot *doctor.Snapshot, account string, applied *Applied, e *doctor.Expect) {
	if account == "" {
		return
	}
	if inServerConfig := !nkeys.IsValidPublicAccountKey(account); inServerConfig && len(snapshot.Varz.Answers) > 1 {
		e.Unasked = append(e.Unasked, "whether every server's configuration has auth_callout (cotalctl callout provision tries each one in --server)")
	}
	result, err := r.inspectIssuers(ctx, snapshot, account, *applied)
	if err != nil {
		e.Services = append(e.Services, skippedService("callout", err))
		return
	}
	// Add what othersBehind has found on the other brokers, unless this broker has shown the same.
	result.Findings = slice.AppendNew(result.Findings, slice.Filter(r.issuerFindings, func(f issuer.Finding) bool {
		return !slices.ContainsFunc(result.Findings, func(own issuer.Finding) bool { return own.Text == f.Text })
	})...)
	if len(result.Of(issuer.Down)) == 0 {
		e.Services = append(e.Services, doctor.Service{Name: "callout", Status: doctor.Pass, Got: textfmt.Count(result.Takers, "instance")})
	}
	enforced := cmp.Or(applied.Enforcement, &doctor.Enforcement{Policy: r.Request.Contract.Name})
	enforced.Differences = slices.DeleteFunc(enforced.Differences, func(d doctor.Difference) bool { // drop duplicates from the plan
		return slices.ContainsFunc(result.Findings, func(f issuer.Finding) bool { return strings.HasSuffix(d.Text, f.Text) })
	})
	for _, f := range result.Findings {
		switch f.Kind {
		case issuer.Lags: // new logins get other permissions than expected
			if len(enforced.Differences) == 0 {
				enforced.Hint = f.Hint
			}
			enforced.Differences = append(enforced.Differences, doctor.Difference{Object: f.Object, Text: f.Text})
			enforced.Optional = false // D046 does not report the differences of an optional enforcement
			applied.Enforcement = enforced
		case issuer.Down:
			e.Services = append(e.Services, doctor.Service{Name: f.Object, Status: doctor.Fail, Got: f.Text, Hint: f.Hint})
		case issuer.Advice:
			e.Services = append(e.Services, doctor.Service{Name: f.Object, Status: doctor.Pass, Got: f.Text, Hint: f.Hint})
		case issuer.Unchecked:
			e.Unasked = append(e.Unasked, f.Text+" ("+f.Hint+")")
			// A silent instance does not say which policy it serves. Unless D046 has a result already, its result is then "unknown".
			if f.Silent && applied.Enforcement == nil && r.Request.Contract.Policy {
				enforced.Unknown = f.Text
				enforced.Hint = f.Hint
				applied.Enforcement = enforced
			}
		}
	}
}

// inspectIssuers compares the callout's instances and their open logins with what is expected. For the space's own callout, the directory says
// what that is. For a callout in an nsc store or a server configuration, the policy and the records of apply do.
func (r *Rounds) inspectIssuers(ctx context.Context, snapshot *doctor.Snapshot, account string, applied Applied) (_ issuer.Result, err error) {
	policy := r.Request.Contract
	want := issuer.Expected{Version: issuer.Version{Contract: policy}, Space: policy.Name, Now: r.Env.Now()}
	if account == r.ownCallout() {
		if want, err = record.Issuers(r.space.dir, r.space.name, want.Now); err != nil || want.Contract == nil {
			return issuer.Result{}, err // without a contract, the space's record no longer has a callout, so there is nothing to compare
		}
	} else {
		want = want.From(target.State{Home: applied.Home, Policy: policy.Name})
		want.Accounts = sorted.Set(slice.Map(applied.Plan.Accounts, func(a apply.Served) string { return a.Key }))
	}
	want.Callout = account
	want.Reach = r.Request.Remedies.Reach
	if r.hasPlane {
		want.Reach = r.expect.Remedies.Reach // the plane's commands also need --space, if the directory has several spaces
	}
	listConnections := func(ctx context.Context, account string, subscriptions bool) ([]census.Connection, error) {
		filter := map[string]any{"acc": account, "auth": true, "subscriptions_detail": subscriptions}
		return r.audience(snapshot).Connections(ctx, census.AllConnections, filter)
	}
	const noWait = 0      // report an instance that lags at once
	var narrowed []string // the profiles that this run takes permissions from: none
	return want.Inspect(ctx, listConnections, noWait, narrowed)
}
