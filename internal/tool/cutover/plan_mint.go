package cutover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// planMint lists the commands for each profile that had users. Which new credential replaces which old one is not known.
func (p *planner) planMint() error {
	have, err := p.dir.ListCreds("")
	if err != nil {
		return err
	}
	lacks := func(pr *contract.Profile) bool {
		return pr.Home == contract.SystemAccount && !slices.Contains(have, pr.Name)
	}
	if slices.ContainsFunc(sorted.Values(p.New.Profiles), lacks) {
		p.mint.say("the system credentials of %s; they replace the current ones", p.New.Name)
		p.mint.run("rotate system --space", p.next.Space, p.everywhere())
	}
	users := map[string][]string{} // keyed by profile; a renewed key is on record more than once
	for _, i := range p.issued {
		users[i.Profile] = deputy.Union(users[i.Profile], i.User)
	}
	for _, name := range sorted.Keys(users) {
		if profile := p.New.Profiles[name]; profile != nil {
			p.mintProfile(profile, len(users[name]))
		} else {
			p.mint.say("%s: %d on record; the new contract lacks this profile; see cotalctl explain upgrade#cut-over-to-v05", name, len(users[name]))
		}
		for _, user := range users[name] {
			p.mint.say("  %s", user)
		}
	}
	if len(users) > 0 {
		p.mint.say("mint each user into a file of its own; cotalctl explain upgrade#cut-over-to-v05 has an example")
	} else {
		p.mint.say("no unexpired old credential is on record: see cotalctl mint --help")
	}
	return nil
}

func (p *planner) mintProfile(profile *contract.Profile, count int) {
	var needed []string
	for _, param := range profile.Params {
		if !param.Optional && param.Default == nil && param.From == "" {
			needed = append(needed, param.Name)
		}
	}
	params, text := "", ""
	if needed != nil {
		params = "-f " + profile.Name + ".yaml"
		text = fmt.Sprintf("; for each, write %s and any other parameters into %s.yaml", strings.Join(needed, ", "), profile.Name)
	}
	p.mint.say("%s: %d on record%s", profile.Name, count, text)
	for _, l := range sorted.Values(p.New.Lifecycles) {
		if l.Profile == profile.Name {
			p.mint.run("provision", l.Name, params, "--space", p.next.Space, p.everywhere())
		}
	}
	p.mint.run("mint", profile.Name, params, "-o new-"+profile.Name+".creds --space", p.next.Space, p.req.DirFlag)
}
