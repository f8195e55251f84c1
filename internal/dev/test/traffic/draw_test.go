//go:build integration

package traffic_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

const (
	sharedInbox  = "_INBOX"
	privateInbox = "_IN"
	jsAPI        = "$JS.API."
	// queueGroups is in every queue entry. Each subscription uses a group of its own, so that users do not compete for a message.
	queueGroups = " q.*"
)

// drawer makes the random choices for one estate.
type drawer struct {
	*rand.Rand
	form string
}

func newDrawer(seed uint64) drawer {
	d := drawer{Rand: rand.New(rand.NewPCG(seed, 0))}
	d.form = pick(d, asConf, asConf, asConf, asJWT, asJWT, asPolicy, asPolicy)
	return d
}

func pick[T any](d drawer, from ...T) T { return from[d.IntN(len(from))] }

func (d drawer) percent(n int) bool { return d.IntN(100) < n }

// some draws from least to most items.
func some[T any](d drawer, least, most int, draw func() T) (list []T) {
	for range least + d.IntN(most-least+1) {
		list = append(list, draw())
	}
	return list
}

func (d drawer) pattern() string { return pick(d, roots...) + "." + pick(d, patternTails...) }
func (d drawer) tag() string     { return "team:" + pick(d, "x", "y", "z") }

// entry draws a subject for an allow or deny list.
func (d drawer) entry() string {
	if d.percent(8) {
		return pick(d, ">", "*.x")
	}
	return d.pattern()
}

func (d drawer) estate() *estate {
	e := &estate{Form: d.form}
	for _, id := range []string{"red", "green", "blue"}[:pick(d, 1, 2, 2, 2, 3, 3)] {
		e.Accounts = append(e.Accounts, account{ID: id, JetStream: d.percent(85) || d.form == asPolicy})
	}
	for range d.IntN(4) {
		d.addShare(e)
	}
	for i := range e.Accounts {
		d.fill(e, &e.Accounts[i])
	}
	if d.form == asConf {
		e.Template = d.percent(6)
		if d.percent(18) {
			e.Leaf = d.leaf(e)
		}
		if d.percent(8) {
			e.Callout = &callout{}
		}
		if d.percent(8) {
			e.NoAuthUser = new(d.userID(e))
		}
	}
	return e.tidy()
}

func (d drawer) fill(e *estate, a *account) {
	for range pick(d, 0, 1, 1, 2, 2) {
		d.addStream(e, a)
	}
	if d.form == asPolicy {
		for range 1 + d.IntN(2) {
			d.addProfile(e, a)
		}
		return
	}
	for range pick(d, 0, 0, 1, 1, 2) {
		d.addMapping(e, a)
	}
	if d.percent(15) {
		a.Defaults = d.rights(a, sharedInbox)
		a.Defaults.NoSubscriptions, a.Defaults.TinyPayload = false, false
	}
	if d.form == asJWT && d.percent(70) {
		a.Scope, a.Tags = d.scope(a), some(d, 1, 2, d.tag)
	}
	a.Closed = d.percent(3)
	for range 1 + d.IntN(3) {
		d.addUser(a)
	}
}

func (d drawer) userID(e *estate) string { return pick(d, e.Accounts...).ID + pick(d, "1", "2") }

// freeName returns the prefix with the lowest number that no item has.
func freeName[T any](prefix string, items []T, name func(T) string) string {
	for n := 1; ; n++ {
		if free := prefix + strconv.Itoa(n); !slices.ContainsFunc(items, func(item T) bool { return name(item) == free }) {
			return free
		}
	}
}

func (d drawer) addUser(a *account) {
	u := user{ID: freeName(a.ID, a.Users, func(u user) string { return u.ID })}
	switch {
	case a.Scope != nil && d.percent(55):
		u.Scoped, u.Tags = true, some(d, 1, 2, d.tag)
	case d.percent(88):
		u.Rights = d.rights(a, privateInbox+"."+u.ID)
	}
	a.Users = append(a.Users, u)
}

func (d drawer) rights(a *account, ownInbox string) *rights {
	r := &rights{Pub: some(d, 0, 2, d.entry), Sub: some(d, 0, 2, d.subscribeEntry), Responses: d.percent(12)}
	if len(a.Streams) > 0 && d.percent(55) {
		r.Pub = append(r.Pub, some(d, 1, 2, func() string { return d.apiGrant(a) })...)
	}
	if d.percent(85) {
		r.Sub = append(r.Sub, pick(d, sharedInbox, ownInbox, ownInbox)+".>")
	}
	r.PubDeny, r.SubDeny = d.denies(r.Pub, d.entry), d.denies(r.Sub, d.subscribeEntry)
	if d.form == asJWT {
		r.NoSubscriptions, r.TinyPayload = d.percent(8), d.percent(8)
	}
	return r
}

// denies draws a deny list. An empty allow list allows everything, so it usually gets a deny of everything.
func (d drawer) denies(allow []string, entry func() string) []string {
	switch {
	case len(allow) == 0 && d.percent(75):
		return []string{">"}
	case d.percent(25):
		return some(d, 1, 2, entry)
	}
	return nil
}

func (d drawer) subscribeEntry() string {
	if d.percent(10) {
		return d.pattern() + queueGroups
	}
	return d.entry()
}

func (d drawer) apiGrant(a *account) string {
	if len(a.Streams) == 0 {
		return userInfo
	}
	s := pick(d, a.Streams...)
	grant := pick(d, "STREAM.MSG.GET.%s", "STREAM.MSG.GET.%s", "DIRECT.GET.%s", "DIRECT.GET.%s.%f", "DIRECT.GET.%s.%f", "DIRECT.GET.%s.>",
		"CONSUMER.CREATE.%s", "CONSUMER.CREATE.%s.*", "CONSUMER.CREATE.%s.*.%f", "CONSUMER.CREATE.%s.*.%f", "CONSUMER.DURABLE.CREATE.%s.*",
		"CONSUMER.MSG.NEXT.%s."+existingConsumer, "CONSUMER.MSG.NEXT.%s.*", "STREAM.INFO.%s", "STREAM.PURGE.%s", "STREAM.MSG.DELETE.%s",
		"STREAM.UPDATE.%s", "STREAM.DELETE.%s", "STREAM.CREATE.*", ">", "$JS.ACK.%s.>", userInfo)
	if grant[0] != '$' {
		grant = jsAPI + grant
	}
	return strings.NewReplacer("%s", pick(d, s.Name, s.Name, s.Name, "*"), "%f", d.filter(s)).Replace(grant)
}

// filter draws a pattern that usually selects some of a stream's subjects.
func (d drawer) filter(s stream) string {
	if len(s.Subjects) == 0 {
		return d.pattern()
	}
	return d.narrowed(pick(d, s.Subjects...))
}

// narrowed draws a pattern that the given one covers.
func (d drawer) narrowed(pattern string) string {
	if p := pattern[:2] + pick(d, patternTails...); covers(pattern, p) {
		return p
	}
	return pattern
}

func (d drawer) scope(a *account) *rights {
	template := func() string {
		return pick(d, roots...) + "." + pick(d, "{{name()}}", "{{account-name()}}", "{{tag(team)}}", "{{tag(team)}}.>", "{{account-tag(team)}}",
			"{{account-tag(team)}}.>")
	}
	r := d.rights(a, privateInbox+".{{name()}}")
	r.Pub, r.Sub = append(r.Pub, template()), append(r.Sub, some(d, 0, 1, template)...)
	r.PubDeny = some(d, 0, 1, func() string { return pick(d, d.pattern(), d.pattern(), template()) })
	return r
}

func (d drawer) leaf(e *estate) *leaf {
	l := &leaf{Hub: pick(d, e.Accounts...).ID, DenyImports: some(d, 0, 1, d.pattern), DenyExports: some(d, 0, 1, d.pattern)}
	if d.percent(50) {
		l.Link = rights{Pub: some(d, 0, 2, d.pattern), Sub: some(d, 0, 2, d.pattern), PubDeny: some(d, 0, 1, d.pattern), SubDeny: some(d, 0, 1, d.pattern)}
	}
	a := account{ID: leafAccount}
	for range 1 + d.IntN(2) {
		d.addUser(&a)
	}
	l.Users = a.Users
	return l
}
