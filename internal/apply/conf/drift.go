package conf

import (
	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/contract"
)

// review compares the sections with the record, and notes who was deleted by hand.
func (r *rollout) review() error {
	r.inside, r.outside = r.site.logins()
	known := map[string]bool{}
	for _, l := range contract.Sorted(r.rec.Logins) {
		if known[l.ID] = l.Kind != removed || known[l.ID]; l.Old != nil {
			known[l.Old.ID] = true
		}
		r.reviewLogin(l)
	}
	for _, p := range r.site.places() {
		switch c, sum := r.site.sections[p], r.rec.Sections[p.String()]; {
		case r.rec.Sections == nil, c == nil && sum == "", c != nil && checksum(c.text) == sum:
			continue
		case c == nil || c.revision < r.rec.Revision:
			r.warn(apply.Repair, "the "+p.String()+" lack the last apply, which was interrupted or overwritten: written again")
		default:
			r.warn(apply.Repair, "the lines between the marks in "+c.file+" were edited by hand: written again")
			for _, e := range r.site.entries(p) {
				if c.holds(e.span) && e.id() != "" && !known[e.id()] && e.id() != r.toolKey(p.account).public {
					r.say(apply.Look, apply.Repair, e.id(), "added by hand between the marks: removed; to keep it, move it outside them")
				}
			}
		}
		r.drifted = true
	}
	return nil
}

func (r *rollout) reviewLogin(l *login) {
	c := r.site.sections[place{l.Account, usersKey}]
	written := c != nil && c.revision >= l.Since
	e, present := r.inside[l.ID]
	_, outside := r.outside[l.ID]
	oldGone := l.Old != nil && c != nil && c.revision == l.Since-1 && r.inside[l.Old.ID].Node == nil // during an interrupted renewal
	switch {
	case l.Kind == removed:
	case !present && (written || oldGone || l.Kind == adopted && !outside): // only the configuration has an adopted password
		r.end(l)
		r.deleted = append(r.deleted, l)
		r.rec.Logins[l.User] = &login{User: l.User, Kind: removed, ID: l.ID, Account: l.Account}
	case !written || c.revision != r.rec.Revision || l.Sum == "" || l.Sum == checksum(r.site.text(e.span)):
	case l.Kind == adopted:
		r.say(apply.Look, apply.Repair, l.User, "edited by hand: its grants are set back, its password stays as it is now")
	default:
		r.say(apply.Look, apply.Repair, l.User, "edited by hand: set back")
	}
	if written && l.Old != nil && r.inside[l.Old.ID].Node == nil {
		l.Old = nil
	}
}
