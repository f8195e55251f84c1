package space

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// verifyIssuers fails unless the callout and the plane use the provisioned contract. It unlocks the directory, so a plane can load the contract.
func verifyIssuers(s *Space, replaced *contract.Contract) error {
	if !s.Info.Callout || !s.Servers.External() {
		return nil
	}
	want, err := record.Issuers(s.Dir, s.Name, s.Env.Now())
	if err != nil || want.Callout == "" {
		return err
	}
	if s.ReleaseLock != nil {
		s.ReleaseLock()
	}
	limit := s.Request.Timeout
	if s.Request.PlanOnly {
		limit = 0
	}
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
	report, err := want.Inspect(v.Env.Context, issuer.On(links), 0, nil)
	for _, l := range links[1:] {
		conns, listErr := l.Connections(v.Env.Context, want.Callout, true)
		if listErr == nil && !slices.ContainsFunc(conns, issuer.TakesLogins) {
			names := strings.Join(sorted.Set(sorted.Values(l.Servers)), ", ")
			report.Findings = append(report.Findings, issuer.Finding{Kind: issuer.Unchecked, Object: "callout",
				Text: "logins with a token at " + names + ", where no instance of the callout takes any", Hint: "if people log in there, start one"})
		}
	}
	return report.Findings, err
}
