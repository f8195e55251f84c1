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

// addIssuers judges the instances in the callout's account, which may be "". Those that lag go to D046, and all else to D070.
func (r *Rounds) addIssuers(ctx context.Context, s *doctor.Snapshot, account string, of *Applied, e *doctor.Expect) {
	if account == "" {
		return
	}
	if ofConfiguration := !nkeys.IsValidPublicAccountKey(account); ofConfiguration && len(s.Varz.Answers) > 1 {
		e.Unasked = append(e.Unasked, "whether every server's configuration has auth_callout (cotalctl callout provision tries each one in --server)")
	}
	result, err := r.inspectIssuers(ctx, s, account, *of)
	if err != nil {
		e.Services = append(e.Services, unasked("callout", err))
		return
	}
	result.Findings = slice.AppendNew(result.Findings, slice.Filter(r.beyond, func(f issuer.Finding) bool {
		return !slices.ContainsFunc(result.Findings, func(own issuer.Finding) bool { return own.Text == f.Text })
	})...)
	if len(result.Of(issuer.Down)) == 0 {
		e.Services = append(e.Services, doctor.Service{Name: "callout", Status: doctor.Pass, Got: textfmt.Count(result.Takers, "instance")})
	}
	enforced := cmp.Or(of.Enforcement, &doctor.Enforcement{Policy: r.Request.Contract.Name})
	enforced.Differences = slices.DeleteFunc(enforced.Differences, func(d doctor.Difference) bool { // a plan has found them too
		return slices.ContainsFunc(result.Findings, func(f issuer.Finding) bool { return strings.HasSuffix(d.Text, f.Text) })
	})
	for _, f := range result.Findings {
		switch f.Kind {
		case issuer.Lags:
			if len(enforced.Differences) == 0 {
				enforced.Hint = f.Hint
			}
			enforced.Differences = append(enforced.Differences, doctor.Difference{Object: f.Object, Text: f.Text})
			enforced.Optional = false
			of.Enforcement = enforced
		case issuer.Down:
			e.Services = append(e.Services, doctor.Service{Name: f.Object, Status: doctor.Fail, Got: f.Text, Hint: f.Hint})
		case issuer.Advice:
			e.Services = append(e.Services, doctor.Service{Name: f.Object, Status: doctor.Pass, Got: f.Text, Hint: f.Hint})
		case issuer.Unchecked:
			e.Unasked = append(e.Unasked, f.Text+" ("+f.Hint+")")
			if f.Silent && of.Enforcement == nil && r.Request.Contract.Policy {
				enforced.Unknown = f.Text
				enforced.Hint = f.Hint
				of.Enforcement = enforced
			}
		}
	}
}

func (r *Rounds) inspectIssuers(ctx context.Context, s *doctor.Snapshot, account string, of Applied) (_ issuer.Result, err error) {
	policy := r.Request.Contract
	want := issuer.Expected{Version: issuer.Version{Contract: policy}, Space: policy.Name, Now: r.Env.Now()}
	if account == r.ownCallout() {
		if want, err = record.Issuers(r.space.dir, r.space.name, want.Now); err != nil || want.Contract == nil {
			return issuer.Result{}, err
		}
	} else {
		want = want.From(target.State{Home: of.Home, Policy: policy.Name})
		want.Accounts = sorted.Set(slice.Map(of.Plan.Accounts, func(a apply.Served) string { return a.Key }))
	}
	want.Callout = account
	want.Reach = r.Request.Remedies.Reach
	if r.hasPlane {
		want.Reach = r.expect.Remedies.Reach
	}
	return want.Inspect(ctx, func(ctx context.Context, account string, subscriptions bool) ([]census.Connection, error) {
		return r.audience(s).Connections(ctx, census.AllConnections, map[string]any{"acc": account, "auth": true, "subscriptions_detail": subscriptions})
	}, 0, nil)
}
