package space

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// InForce returns the contract that a space was last provisioned with, as [Choice.Contract] names it. It is "" if there is no such space.
func InForce(rec Record) (string, error) {
	version, err := rec.version()
	switch {
	case version != "":
		return rec.at(version).Contract, nil
	case rec.applied():
		return filepath.Join(rec.Dir, rec.Contract), nil
	}
	return rec.Contract, err
}

// RecordFiles returns the files that change when [InForce] does.
func RecordFiles(rec Record) []string {
	return []string{filepath.Join(rec.Dir, "spaces", rec.Space, "space.yaml"), keydir.ContractsPath(rec.Dir, rec.Space)}
}

// VersionOf names the version of a built-in contract, or of one at a path.
func VersionOf(contract string) string { return Choice{Contract: contract}.digest(Record{}) }

// Issuers returns what the callout and the plane of a space must decide from. Callout is "" if it has neither.
func Issuers(d *keydir.Dir, name string, now time.Time) (issuer.Expected, error) {
	rec, err := Recorded(d.Path(), name)
	want := issuer.Expected{Space: name, Plane: rec.Plane, Now: now}
	if err != nil || !rec.Callout {
		return want, err
	}
	from, err := InForce(rec)
	if err != nil {
		return want, err
	}
	if want.Contract, err = sharedContract(from); err != nil {
		return want, err
	}
	want.ID = VersionOf(from)
	if !rec.applied() {
		want.Earlier = rec.storedVersions
	}
	all, err := (&accounts.Writer{Dir: d, Space: name}).InOrder()
	for _, a := range all {
		if a.Account == keydir.CalloutAccount {
			want.Callout = a.Public
		} else {
			want.Accounts = append(want.Accounts, a.Public)
		}
	}
	return want.From(target.State{Home: Target{Dir: d.Path()}.Home(), Policy: name}), err
}

// storedVersions loads the earlier versions of a contract. The logins of one that cannot be read count as outdated.
func (r Record) storedVersions() (all []issuer.Version) {
	current, _ := r.version()
	folders, _ := os.ReadDir(keydir.ContractPath(r.Dir, r.Space, ""))
	for _, folder := range folders {
		if folder.Name() == current {
			continue
		}
		if c, err := r.earlier(folder.Name()).contract(); err == nil {
			all = append(all, issuer.Version{Contract: c, ID: folder.Name()})
		}
	}
	return all
}

// proveIssuers fails unless the callout and the plane have the provisioned contract. It unlocks the directory, which a plane needs for that.
func (p *spacePlanner) proveIssuers() error {
	if !p.info.Callout || !p.servers.external() {
		return nil
	}
	want, err := Issuers(p.dir, p.name, p.env.Now())
	if err != nil || want.Callout == "" {
		return err
	}
	if p.unlock != nil {
		p.unlock()
	}
	limit := p.req.Timeout
	if p.req.PlanOnly {
		limit = 0
	}
	found, err := want.Prove(p.env.Context, issuer.On(p.writer().Links), limit, p.replaced)
	for _, f := range found {
		p.servers.say("note: " + f.Text + "; " + f.Hint)
	}
	return err
}

// issuersBeyond returns the findings about the instances of all brokers, if there are several.
func (v *servers) issuersBeyond() ([]issuer.Finding, error) {
	links := v.set.Links()
	if len(links) < 2 {
		return nil, nil
	}
	want, err := Issuers(v.dir, v.space, v.env.Now())
	if err != nil || want.Callout == "" {
		return nil, err
	}
	r, err := want.Inspect(v.env.Context, issuer.On(links), 0, nil)
	for _, l := range links[1:] {
		conns, unlisted := l.Connections(v.env.Context, want.Callout, true)
		if unlisted == nil && !slices.ContainsFunc(conns, issuer.TakesLogins) {
			names := strings.Join(sorted.Set(sorted.Values(l.Servers)), ", ")
			r.Findings = append(r.Findings, issuer.Finding{Kind: issuer.Unchecked, Object: "callout",
				Text: "logins with a token at " + names + ", where no instance of the callout takes any", Hint: "if people log in there, start one"})
		}
	}
	return r.Findings, err
}
