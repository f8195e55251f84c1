package space

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// verifyIssuers waits until the space's issuers use the provisioned contract, and fails if one still has an older contract. It unlocks the
// directory, so that a plane can load the contract. replaced is the contract before this run, or nil.
func verifyIssuers(s *Space, replaced *contract.Contract) error {
	if !s.Info.Callout || !s.Servers.External() {
		return nil
	}
	want, err := record.Issuers(s.Dir, s.Name, s.Env.Now())
	if err != nil || want.Callout == "" { // want.Callout is the public key of the callout's account
		return err
	}
	want.Unlock = s.ReleaseLock
	limit := s.Request.Timeout
	if s.Request.PlanOnly {
		limit = 0
	}
	// Prove lists the issuers' connections until they show the contract. It returns the findings, and an error if an issuer lags.
	found, err := want.Prove(s.Env.Context, issuer.On(s.Writer().Links), limit, replaced)
	for _, f := range found {
		s.Servers.Say("note: " + f.Text + "; " + f.Hint)
	}
	return err
}

// issuersOfAllBrokers returns the findings about the callout and plane instances on all brokers, or nothing if there is only one broker.
func issuersOfAllBrokers(v *Servers) ([]issuer.Finding, error) {
	links := v.Set.Links()
	if len(links) < 2 {
		return nil, nil
	}
	want, err := record.Issuers(v.Dir, v.space, v.Env.Now())
	if err != nil || want.Callout == "" {
		return nil, err
	}
	const noWait, withSubscriptions = 0, true
	report, err := want.Inspect(v.Env.Context, issuer.On(links), noWait, nil) // like Prove, but an issuer that lags is only a finding
	for _, l := range links[1:] {
		conns, listErr := l.Connections(v.Env.Context, want.Callout, withSubscriptions)
		if listErr == nil && !slices.ContainsFunc(conns, issuer.TakesLogins) {
			names := strings.Join(sorted.Set(sorted.Values(l.Servers)), ", ")
			report.Findings = append(report.Findings, issuer.Finding{Kind: issuer.Unchecked, Object: "callout",
				Text: "logins with a token at " + names + ", where no instance of the callout takes any", Hint: "if people log in there, start one"})
		}
	}
	return report.Findings, err
}
