package conf

import (
	"cmp"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// review compares the policy's sections with what apply last wrote, and notes the logins that were edited or deleted by hand.
func (r *planner) review() error {
	r.inside, r.outside = r.conf.logins()
	r.strays = map[string]entry{}
	r.restoreLeaving()
	known := map[string]bool{}
	for _, l := range sorted.Values(r.rec.Logins) {
		if known[l.ID] = l.Kind != removed || known[l.ID]; l.Old != nil {
			known[l.Old.ID] = true
		}
		r.reviewLogin(l)
	}
	for _, p := range r.conf.places() {
		switch c, sum := r.conf.sections[p], r.rec.Sections[p.String()]; {
		case r.rec.Sections == nil, c == nil && sum == "", c != nil && checksum(c.text) == sum:
			continue
		case c == nil || c.revision < r.rec.Revision:
			r.warn(apply.Repair, "the "+p.String()+" are rewritten, because the last apply was interrupted or overwritten")
		default:
			r.warn(apply.Repair, "the lines between the marks in "+c.file+" were edited by hand and are rewritten")
		}
		for _, e := range r.conf.entries(p) {
			if r.conf.sections[p].holds(e.span) && e.id() != "" && !known[e.id()] && e.id() != r.toolKey(p.account).public {
				r.strays[e.id()] = e
			}
		}
		r.drifted = true
	}
	return nil
}

func (r *planner) reviewLogin(l *login) {
	c := r.conf.sections[place{l.Account, usersKey}]
	written := c != nil && c.revision >= l.Since
	e, present := r.inside[l.ID]
	_, outside := r.outside[l.ID]
	oldGone := l.Old != nil && c != nil && c.revision == l.Since-1 && r.inside[l.Old.ID].Node == nil // during an interrupted renewal
	switch {
	case l.Kind == removed:
	case !present && (written || oldGone || l.Kind == adopted && !outside): // an adopted password exists only in the configuration, so it cannot be restored
		r.end(l)
		r.deleted = append(r.deleted, l)
		r.rec.Logins[l.User] = &login{User: l.User, Kind: removed, ID: l.ID, Account: l.Account}
	case present && !written && l.Kind == madePassword && e.Get("password").Text() != l.Hash:
		r.say(apply.Look, apply.Repair, l.User, "the password between the marks was replaced earlier and is removed")
	case !written || c.revision != r.rec.Revision || l.Sum == "" || l.Sum == checksum(r.conf.text(e.span)):
	case l.Kind == adopted:
		r.say(apply.Look, apply.Repair, l.User, "was edited by hand: its grants are reset, and its current password is kept")
		r.reportEdits(l, e)
	default:
		r.say(apply.Look, apply.Repair, l.User, "was edited by hand and is reset")
		r.reportEdits(l, e)
	}
	if written && l.Old != nil && r.inside[l.Old.ID].Node == nil {
		if r.outside[l.Old.ID].Node != nil {
			r.say(apply.Look, apply.Note, l.User, "the key from before its renewal is outside the marks and keeps working")
		}
		l.Old = nil
	}
}

// restoreLeaving puts logins back on record if a killed run removed them from the record but not from the configuration.
func (r *planner) restoreLeaving() {
	for _, l := range r.rec.Leaving {
		if e, ok := r.inside[l.ID]; ok && r.conf.sections[e.place].revision < r.rec.Revision {
			r.rec.Logins[l.User] = &l
			r.rec.Ended = slices.DeleteFunc(r.rec.Ended, func(ended *login) bool { return ended.ID == l.ID && ended.Hash == l.Hash })
		}
	}
	r.rec.Leaving = nil
}

// reportStrays reports the logins in the policy's sections that belong to none of its users. The run will remove them.
func (r *planner) reportStrays() error {
	for _, l := range r.rec.Logins {
		if l.Kind == adopted || l.Kind == ownKey {
			delete(r.strays, l.ID)
		}
	}
	for _, e := range sorted.Values(r.strays) {
		c := r.conf.sections[e.place]
		m := entryComment().FindStringSubmatch(r.conf.texts[c.file][e.span.End:])
		if m == nil || c.revision == r.rec.Revision {
			r.say(apply.Look, apply.Repair, e.id(), "was added by hand between the marks and is removed; to keep it, move it outside them")
			continue
		}
		text := "the file still has a login that was removed earlier: it is removed again"
		if lists(r.Policy, m[1]) {
			text += "; if it has not leaked, --adopt-login " + show.Word(e.id()+"="+m[1]) + " keeps it"
		}
		r.say(apply.Look, apply.Repair, m[1], text)
	}
	return nil
}

// reportEdits reports how a hand-edited entry's permissions differ from those in the last applied policy, if that policy is known.
func (r *planner) reportEdits(l *login, e entry) {
	if r.old == nil || r.old.Profiles[l.profile()] == nil {
		return
	}
	p := r.old.Profiles[l.profile()]
	topology, _ := r.old.Topology("")
	perms, _, err := apply.Grants(r.old, p, topology.Account(p.Name, p.Home), l.Values, "")
	if err != nil {
		return
	}
	var was, is jwt.UserScope
	was.Template.Pub, is.Template.Pub = perms.Pub, readDirection(e.Get("permissions", "publish"))
	was.Template.Sub, is.Template.Sub = perms.Sub, readDirection(e.Get("permissions", "subscribe"))
	was.Template.AllowedConnectionTypes, is.Template.AllowedConnectionTypes = p.ConnectionTypes(), texts(e.Get("allowed_connection_types"))
	for _, edit := range jwtplan.ScopeEdits(&was, &is) {
		r.say(apply.Look, apply.Repair, l.User, "somebody "+edit)
	}
}

func readDirection(n *natsconf.Node) jwt.Permission {
	if cmp.Or(n.Get("allow"), n.Get("deny")) == nil {
		return jwt.Permission{Allow: texts(n)}
	}
	return jwt.Permission{Allow: texts(n.Get("allow")), Deny: texts(n.Get("deny"))}
}

func texts(n *natsconf.Node) (out []string) {
	for _, item := range n.Items() {
		if item.Text() != "" {
			out = append(out, item.Text())
		}
	}
	return out
}
