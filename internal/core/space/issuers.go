package space

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// proveIssuers fails unless the callout and the plane have the provisioned contract. It unlocks the directory, which a plane needs for that.
func (p *spacePlanner) proveIssuers() error {
	if !p.space.Info.Callout || !p.space.Servers.External() {
		return nil
	}
	want, err := record.Issuers(p.space.Dir, p.space.Name, p.space.Env.Now())
	if err != nil || want.Callout == "" {
		return err
	}
	if p.space.ReleaseLock != nil {
		p.space.ReleaseLock()
	}
	limit := p.space.Request.Timeout
	if p.space.Request.PlanOnly {
		limit = 0
	}
	found, err := want.Prove(p.space.Env.Context, issuer.On(p.space.Writer().Links), limit, p.replaced)
	for _, f := range found {
		p.space.Servers.Say("note: " + f.Text + "; " + f.Hint)
	}
	return err
}

// issuersBeyond returns the findings about the instances of all brokers, if there are several.
func (v *Servers) issuersBeyond() ([]issuer.Finding, error) {
	links := v.Set.Links()
	if len(links) < 2 {
		return nil, nil
	}
	want, err := record.Issuers(v.Dir, v.space, v.Env.Now())
	if err != nil || want.Callout == "" {
		return nil, err
	}
	r, err := want.Inspect(v.Env.Context, issuer.On(links), 0, nil)
	for _, l := range links[1:] {
		conns, unlisted := l.Connections(v.Env.Context, want.Callout, true)
		if unlisted == nil && !slices.ContainsFunc(conns, issuer.TakesLogins) {
			names := strings.Join(sorted.Set(sorted.Values(l.Servers)), ", ")
			r.Findings = append(r.Findings, issuer.Finding{Kind: issuer.Unchecked, Object: "callout",
				Text: "logins with a token at " + names + ", where no instance of the callout takes any", Hint: "if people log in there, start one"})
		}
	}
	return r.Findings, err
}
