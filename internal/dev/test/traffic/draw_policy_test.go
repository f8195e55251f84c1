//go:build integration

package traffic_test

func (d drawer) addProfile(e *estate, a *account) {
	p := profile{Name: freeName(a.ID, a.Profiles, func(p profile) string { return p.Name }), Kind: d.parameterKind(), Admin: d.percent(6),
		SharedInbox: d.percent(20)}
	p.Lines = some(d, 1, 3, func() line { return d.line(e, a) })
	for range 1 + d.IntN(2) {
		d.addListedUser(&p)
	}
	a.Profiles = append(a.Profiles, p)
}

func (d drawer) parameterKind() string { return pick(d, "token", "token", "list", "dotted", "dotted") }

func (d drawer) addListedUser(p *profile) {
	p.Users = append(p.Users, listedUser{freeName("u", p.Users, func(u listedUser) string { return u.Name }), d.value(p)})
}

func (d drawer) value(p *profile) string {
	if p.Kind == "dotted" {
		return pick(d, "x", "x.y", "y.x")
	}
	return pick(d, "x", "y", "z")
}

func (d drawer) line(e *estate, a *account) line {
	if len(a.Streams) == 0 || d.percent(60) {
		l := line{Op: pick(d, "publish", "publish", "publish", "subscribe", "subscribe", "subscribe", "request", "serve", "deny"), Subject: d.busyPattern(e, a)}
		if len(a.Streams) > 0 && d.percent(40) {
			l.Subject = d.filter(pick(d, a.Streams...))
		}
		if l.Op != "deny" && d.percent(40) {
			l.Subject = l.Subject[:2] + pick(d, "{v}", "{v}.>", "{v}.x", "x.{v}")
		}
		return l
	}
	s := pick(d, a.Streams...)
	l := line{Op: pick(d, "read", "read", "read", "consume", "consume", "consume existing", "inspect", "purge", "update", "delete"), Stream: s.Name}
	if len(s.Subjects) > 0 && d.percent(55) {
		l.Subject = d.filter(s)
		if own := l.Subject[:2] + "*"; covers(s.Subjects[0], own) && l.Op != "consume existing" && d.percent(40) {
			l.Subject = l.Subject[:2] + "{v}"
		}
	}
	return l
}
