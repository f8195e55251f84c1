package matrix

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// waivedCode matches the code of a generic check, an invariant or a user's rule.
var waivedCode = lazy.Regexp(`^[A-Z][A-Z0-9]*(-[A-Z0-9]+)*$`)

// waivers reads the waivers of a row or, if top is set, those at the top of a contract, which name a profile or resource.
func (l *loader) waivers(n source.Node, top bool) []*contract.Waiver {
	keys := []string{"code", "reason", "until"}
	if top {
		keys = append(keys, "about")
	}
	var out []*contract.Waiver
	first := map[[2]string]problem.Pos{}
	for _, item := range n.Items() {
		m := item.Map(keys...)
		if !item.IsMap() {
			continue
		}
		w := &contract.Waiver{Pos: item.Pos(), Code: matching(m.Need("code"), waivedCode(), `the code of a finding, such as "A014"`),
			Reason: m.Need("reason").Text()}
		l.waiverEnd(w, m.Need("until"))
		if top {
			w.About = l.waivedAbout(m.Need("about"))
		}
		key := [2]string{w.Code, w.About}
		if at, twice := first[key]; twice && w.Code != "" {
			again(m.Get("code"), fmt.Sprintf("code %s is waived twice", w.Code), "one waiver", at)
		}
		first[key] = item.Pos()
		out = append(out, w)
	}
	return out
}

// waiverEnd reads the waiver's last day. Only a superseded contract, which will not be fixed, may say "never".
func (l *loader) waiverEnd(w *contract.Waiver, n source.Node) {
	if w.Forever = n.Reporting(&source.Report{}).Text() == "never"; !w.Forever { // discard the error that Text reports for a date
		w.Until = n.Date()
	} else if l.overlay || l.c.Document.SupersededBy == "" {
		n.Reject(`until must be a date, not "never"`, "a waiver may never expire only in a contract whose document has superseded-by")
	}
}

// waivedAbout reads the profile or resource that a waiver is about. An overlay may not name one that belongs to its base.
func (l *loader) waivedAbout(n source.Node) string {
	name := n.Text()
	profile, resource := l.c.Profiles[name], l.c.Resources[name]
	switch {
	case name == "":
	case profile == nil && resource == nil:
		known := append(sorted.Keys(l.c.Profiles), sorted.Keys(l.c.Resources)...)
		n.Reject(fmt.Sprintf("about must name a profile or resource, not %q", name), source.Suggest(name, known))
	case l.overlay && (profile == nil || !profile.Overlay) && (resource == nil || !resource.Overlay):
		n.Reject(fmt.Sprintf("%q belongs to %s; name a profile or resource of the overlay", name, l.c.Base.Name),
			"an overlay cannot waive findings of its base")
	}
	return name
}
