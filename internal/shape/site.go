package shape

import (
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/contract"
)

// site is one place of a contract that names a consumer: a row for one of its profiles, or a durable of a lifecycle.
type site struct {
	s       *Space
	profile *contract.Profile
	each    []contract.Each
	when    []contract.Cond
	unbound string // the row's text for an absent optional value
}

// forms expands a template at the site.
func (at *site) forms(t contract.Template) ([]form, error) {
	space, _ := at.s.scope.Param(compile.SpaceParam)
	all, err := compile.NewEvaluator(at.s.c, at.s.t).Forms(compile.Site{Profile: at.profile, Space: space, Each: at.each, When: at.when}, t)
	out := make([]form, len(all))
	for i, segments := range all {
		for _, s := range segments {
			g := seg{text: s.Text, path: s.Name, typ: s.Type, holds: s.Param}
			if s.Optional {
				g.open = at.unbound
			}
			out[i] = append(out[i], g)
		}
	}
	return out, err
}
