//go:build integration

package change

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// This file draws random policies and edits. The alphabets are small, so that names and subjects collide.

type changeDice struct {
	*rand.Rand
	versions []changePolicy // the policies drawn so far, to which an edit can go back
}

func changePick[T any](d *changeDice, from ...T) T { return from[d.IntN(len(from))] }

// chance is always false for nil.
func (d *changeDice) chance(percent int) bool { return d != nil && d.IntN(100) < percent }

var (
	changeStreamSettings = []string{"retention=limits", "retention=interest", "retention=interest", "retention=workqueue",
		"max_msgs=3", "max_msgs=50", "max_msgs_per_subject=1", "max_msgs_per_subject=5", "max_bytes=300", "max_bytes=1MiB", "max_age=1h",
		"max_age=2h", "max_msg_size=1KiB", "max_consumers=2", "discard=new",
		"discard=new discard_new_per_subject=true max_msgs_per_subject=1", "storage=memory", "sealed=true", "deny_delete=true",
		"deny_purge=true", "allow_rollup_hdrs=true", "allow_direct=true", "allow_direct=false", "allow_msg_ttl=true",
		"allow_msg_counter=true", "allow_msg_schedules=true", "allow_atomic=true", "subject_delete_marker_ttl=1m", "compression=s2",
		"duplicate_window=10s", "first_seq=100", "persist_mode=async", "description=text", "manage=false", "manage=false"}
	changeBucketSettings = []string{"history=1", "history=3", "history=5", "ttl=1h", "ttl=2h", "max_bytes=300", "max_bytes=1MiB",
		"storage=memory", "allow_rollup_hdrs=false", "compression=s2", "sealed=true", "description=text", "manage=false"}
)

// policy draws a first policy. With admin it has a profile for the stranger.
func (d *changeDice) policy(admin bool) changePolicy {
	var p changePolicy
	if d.chance(35) {
		p.Accounts = changePick(d, []string{"one"}, []string{"one", "two"}, []string{"one", "two"})
	}
	d.try(&p, func(p *changePolicy) {
		p.Stores = []changeStore{d.store(*p, "A"), d.store(*p, changePick(d, "B", "C", "k", "k", "l"))}
		d.addProfile(p)
	})
	if d.chance(50) {
		d.try(&p, d.addStore)
	}
	for range 1 + d.IntN(2) {
		d.try(&p, d.addProfile)
	}
	if admin {
		p.Profiles = append(p.Profiles, changeProfile{Name: "root", Admin: true, Params: map[string]string{}, Users: map[string]changeValues{}})
	}
	d.versions = append(d.versions, p)
	return p
}

// edited returns the policy after one to three edits, which may name what the stranger has made.
func (d *changeDice) edited(p changePolicy, foreign []changeStranger) changePolicy {
	for range 1 + d.IntN(3) {
		d.try(&p, func(p *changePolicy) {
			switch n := d.IntN(100); {
			case n < 5:
				p.Accounts = changePick(d, nil, []string{"one"}, []string{"two"}, []string{"one", "two"}, []string{"two", "one"})
			case n < 9:
				d.addStore(p)
			case n < 13:
				d.addProfile(p)
			case n < 27:
				d.goBack(p)
			case n < 35 && len(foreign) > 0 && len(p.Profiles) > 0:
				d.nameForeign(p, changePick(d, foreign...))
			case n < 50 && len(p.Stores) > 0:
				d.editStore(p, d.IntN(len(p.Stores)))
			case n < 62:
				d.refilter(p)
			case len(p.Profiles) > 0:
				d.editProfile(p, d.IntN(len(p.Profiles)))
			}
		})
	}
	d.versions = append(d.versions, p)
	return p
}

// try repeats a random edit until it changes the policy and keeps the rules of the manual.
func (d *changeDice) try(p *changePolicy, edit func(*changePolicy)) {
	before := p.yaml()
	for range 20 {
		next := changeCopy(*p)
		edit(&next)
		if next.tidy(); next.valid() && next.yaml() != before {
			*p = next
			return
		}
	}
}

func (d *changeDice) account(p changePolicy) string {
	if len(p.Accounts) == 0 || d.chance(50) {
		return ""
	}
	return changePick(d, p.Accounts...)
}

func (d *changeDice) addStore(p *changePolicy) {
	p.Stores = append(p.Stores, d.store(*p, changePick(d, "A", "B", "C", "k", "k", "l")))
}

func (d *changeDice) store(p changePolicy, name string) changeStore {
	s := changeStore{Name: name, Account: d.account(p), Settings: map[string]string{}}
	if name != strings.ToLower(name) {
		s.Subjects = d.subjects(name)
		if d.chance(20) {
			s.Settings["retention"] = "interest" // here a change of a consumer can delete messages
		}
	}
	for range d.IntN(3) {
		d.setting(&s)
	}
	if d.chance(90) {
		delete(s.Settings, "sealed") // a new stream that is sealed is a dead end
	}
	return s
}

func (d *changeDice) subjects(stream string) []string {
	root := strings.ToLower(stream)
	if d.chance(75) {
		return []string{root + ".>"}
	}
	return changePick(d, []string{root + ".x.>"}, []string{root + ".x.>", root + ".y.>"}, []string{root + ".>", "c.y.>"})
}

func (d *changeDice) setting(s *changeStore) {
	from := changeStreamSettings
	if s.bucket() {
		from = changeBucketSettings
	}
	for pair := range strings.FieldsSeq(changePick(d, from...)) {
		key, value, _ := strings.Cut(pair, "=")
		s.Settings[key] = value
	}
}

func (d *changeDice) editStore(p *changePolicy, i int) {
	switch s, n := &p.Stores[i], d.IntN(100); {
	case n < 15:
		p.Stores = slices.Delete(p.Stores, i, i+1)
	case n < 20:
		name := changePick(d, "A", "B", "C")
		if s.bucket() {
			name = changePick(d, "k", "l")
		}
		for _, f := range p.Profiles {
			for j, l := range f.Lines {
				if l.Store == s.Name {
					f.Lines[j].Store = name
				}
			}
		}
		s.Name = name
	case n < 25:
		s.Account = d.account(*p)
	case n < 35 && !s.bucket():
		s.Subjects = d.subjects(s.Name)
	case n < 50 && len(s.Settings) > 0:
		delete(s.Settings, changePick(d, slices.Sorted(maps.Keys(s.Settings))...))
	default:
		d.setting(s)
	}
}

func (d *changeDice) addProfile(p *changePolicy) {
	f := changeProfile{Name: changePick(d, "p", "q", "r", "s"), Account: d.account(*p), Admin: d.chance(12), Params: map[string]string{},
		Users: map[string]changeValues{}}
	for range d.IntN(3) {
		f.Params[changePick(d, "u", "u", "v")] = d.paramKind()
	}
	if d.chance(30) {
		f.Inbox = d.inbox(f)
	}
	for range 2 + d.IntN(3) {
		f.Lines = append(f.Lines, d.line(*p, f))
	}
	for range 1 + d.IntN(2) {
		f.Users[changePick(d, "ann", "bob")] = d.values()
	}
	p.Profiles = append(p.Profiles, f)
}

func (d *changeDice) paramKind() string { return changePick(d, "token", "token", "list", "dotted") }

func (d *changeDice) inbox(f changeProfile) string {
	return changePick(d, "", "shared", "shared", "re."+f.Name, "re."+f.Name+".{u}", "box", "box.{u}")
}

func (d *changeDice) values() changeValues {
	tokens := [][]string{{"x"}, {"y"}, {"x", "y"}}
	return changeValues{"u": changePick(d, tokens...), "v": changePick(d, tokens...)}
}

func (d *changeDice) editProfile(p *changePolicy, i int) {
	switch f, n := &p.Profiles[i], d.IntN(100); {
	case n < 4:
		p.Profiles = slices.Delete(p.Profiles, i, i+1)
	case n < 7:
		f.Name = changePick(d, "p", "q", "r", "s")
	case n < 10:
		f.Account = d.account(*p)
	case n < 13:
		if f.Admin = !f.Admin; !f.Admin {
			f.Lines = []changeLine{d.line(*p, *f), d.line(*p, *f)}
		}
	case n < 19:
		f.Inbox = d.inbox(*f)
	case n < 25:
		f.Params[changePick(d, "u", "v")] = d.paramKind()
	case n < 30:
		delete(f.Params, changePick(d, "u", "v"))
	case n < 41:
		f.Users[changePick(d, "ann", "bob")] = d.values()
	case n < 48:
		delete(f.Users, changePick(d, "ann", "bob"))
	case n < 62 || len(f.Lines) == 0:
		f.Lines = append(f.Lines, d.line(*p, *f))
	case n < 72:
		j := d.IntN(len(f.Lines))
		f.Lines = slices.Delete(f.Lines, j, j+1)
	default:
		d.editLine(*p, *f, &f.Lines[d.IntN(len(f.Lines))])
	}
}

func (d *changeDice) line(p changePolicy, f changeProfile) changeLine {
	l := changeLine{Op: changePick(d, "publish", "subscribe")}
	stores := slices.DeleteFunc(slices.Clone(p.Stores), func(s changeStore) bool { return p.account(s.Account) != p.account(f.Account) })
	if len(stores) > 0 && d.chance(75) {
		s := changePick(d, stores...)
		l.Store, l.Op = s.Name, changePick(d, "consume", "consume", "read")
		if s.bucket() {
			l.Op = changePick(d, "kv read", "kv read", "kv write")
		}
	}
	if l.Op == "consume" {
		l.Consumer, l.NoCreate = d.consumerName(), d.chance(40)
	}
	d.filter(p, f, &l)
	return l
}

// refilter narrows or widens a line that can have consumers. It prefers those that apply creates, because apply then changes them.
func (d *changeDice) refilter(p *changePolicy) {
	var edits []func()
	for _, f := range p.Profiles {
		for i, l := range f.Lines {
			edit := func() { d.filter(*p, f, &f.Lines[i]) }
			if l.provided() {
				edits = append(edits, edit, edit, edit)
			} else if l.reads() {
				edits = append(edits, edit)
			}
		}
	}
	if len(edits) > 0 {
		changePick(d, edits...)()
	}
}

func (d *changeDice) consumerName() string { return changePick(d, "", "", "", "w", "w", "z", "w__{u}") }

func (d *changeDice) editLine(p changePolicy, f changeProfile, l *changeLine) {
	switch n := d.IntN(100); {
	case n < 15 && l.Op == "consume":
		l.Consumer = d.consumerName()
	case n < 30 && l.Op == "consume":
		l.NoCreate = !l.NoCreate
	case n < 40 && l.Op == "consume":
		*l = changeLine{Op: "read", Store: l.Store, Filters: l.Filters}
	case n < 15 && l.Op == "read":
		l.Op = "consume"
	default:
		d.filter(p, f, l)
	}
}

// filter draws the subject, filters or keys of a line.
func (d *changeDice) filter(p changePolicy, f changeProfile, l *changeLine) {
	tails := []string{">", "x.>", "y.>", "x.y", "y.x", "*.x"}
	if l.Op == "publish" {
		tails = append(tails, "x.*")
	}
	if !l.NoCreate {
		for _, name := range slices.Sorted(maps.Keys(f.Params)) {
			tails = append(tails, "{"+name+"}.>", "{"+name+"}.>", "{"+name+"}.x", "x.{"+name+"}")
		}
	}
	root := changePick(d, "a.", "b.", "c.")
	if s, ok := p.store(l.Store); ok && s.bucket() {
		root = ""
	} else if ok {
		root = changePick(d, s.Subjects...)[:2]
	}
	switch {
	case l.Store != "" && d.chance(20):
		l.Filters = nil
	case l.Op == "consume" && d.chance(15):
		l.Filters = []string{root + changePick(d, "x.>", "x.y"), root + changePick(d, "y.>", "y.x")}
	default:
		l.Filters = []string{root + changePick(d, tails...)}
	}
}

// nameForeign declares a stream of the stranger, or gives a profile a consumer of the stranger.
func (d *changeDice) nameForeign(p *changePolicy, of changeStranger) {
	name := strings.TrimPrefix(of.Stream, "KV_")
	if _, declared := p.store(name); !declared {
		p.Stores = append(p.Stores, d.store(*p, name))
		if d.chance(40) {
			p.Stores[len(p.Stores)-1].Settings = map[string]string{"manage": "false"}
		}
	}
	if of.Consumer != "" && name == of.Stream {
		f := &p.Profiles[d.IntN(len(p.Profiles))]
		l := changeLine{Op: "consume", Store: name, Consumer: of.Consumer, NoCreate: d.chance(60)}
		d.filter(*p, *f, &l)
		f.Lines = append(f.Lines, l)
	}
}

// goBack restores the accounts, a store, a profile or the whole policy from an earlier version.
func (d *changeDice) goBack(p *changePolicy) {
	old := changeCopy(changePick(d, d.versions[max(0, len(d.versions)-4):]...))
	switch n := d.IntN(100); {
	case n < 20:
		*p = old
	case n < 25:
		p.Accounts = old.Accounts
	case n < 45 && len(old.Stores) > 0:
		s := changePick(d, old.Stores...)
		p.Stores = append(slices.DeleteFunc(p.Stores, func(now changeStore) bool { return now.Name == s.Name }), s)
	case len(old.Profiles) > 0:
		f := changePick(d, old.Profiles...)
		p.Profiles = append(slices.DeleteFunc(p.Profiles, func(now changeProfile) bool { return now.Name == f.Name }), f)
	}
}
