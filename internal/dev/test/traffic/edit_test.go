//go:build integration

package traffic_test

import (
	"reflect"
	"slices"
)

// removable is a list item, a pointer or a flag of an estate.
type removable struct {
	part   string // identifies it, also in an edited copy of the estate
	remove func()
}

// removals returns all that can be removed from an estate, the larger parts first.
func removals(e *estate) (list []removable) {
	type node struct {
		path  string
		value reflect.Value
	}
	for queue := []node{{"", reflect.ValueOf(e).Elem()}}; len(queue) > 0; queue = queue[1:] {
		switch path, v := queue[0].path, queue[0].value; v.Kind() {
		case reflect.Struct:
			for i := range v.NumField() {
				queue = append(queue, node{path + "." + v.Type().Field(i).Name, v.Field(i)})
			}
		case reflect.Slice:
			for i := range v.Len() {
				item := node{path + "/" + label(v.Index(i)), v.Index(i)}
				list = append(list, removable{item.path, func() { v.Set(reflect.AppendSlice(v.Slice(0, i), v.Slice(i+1, v.Len()))) }})
				queue = append(queue, item)
			}
		case reflect.Pointer, reflect.Bool:
			if v.IsZero() {
				continue
			}
			if list = append(list, removable{path, v.SetZero}); v.Kind() == reflect.Pointer {
				queue = append(queue, node{path, v.Elem()})
			}
		}
	}
	return list
}

// label returns the name of a list item, or else its content.
func label(item reflect.Value) string {
	for _, field := range []string{"ID", "Name"} {
		if item.Kind() == reflect.Struct && item.FieldByName(field).IsValid() {
			return item.FieldByName(field).String()
		}
	}
	return toJSON(item.Interface())
}

// edited returns a copy of the estate with one or two random edits.
func (d drawer) edited(old *estate) *estate {
	e := old.clone()
	for left := pick(d, 1, 1, 2); left > 0 || e.String() == old.String(); left-- {
		for before := e.String(); e.String() == before; e = e.tidy().clone() {
			pick(d, pick(d, d.edits(e)...)...)()
			if len(e.Accounts) == 0 || e.Template != old.Template {
				e = old.clone()
			}
		}
	}
	return e
}

// edits returns the possible edits in groups. Each group is equally likely, so that the many permissions do not crowd out the settings.
func (d drawer) edits(e *estate) [][]func() {
	a := &e.Accounts[d.IntN(len(e.Accounts))]
	remove := []func(){pick(d, removals(e)...).remove}
	groups := [][]func(){remove, remove, {func() { d.addShare(e) }, func() { d.addStream(e, a) }}, d.streamEdits(e, a),
		d.settingEdits(e), d.routeEdits(e, a)}
	switch d.form {
	case asPolicy:
		groups = append(groups, d.settingEdits(e), d.profileEdits(e, a), d.profileEdits(e, a))
	case asJWT:
		groups = append(groups, d.userEdits(a), d.limitEdits(a), d.tagEdits(a), d.tagEdits(a))
	case asConf:
		groups = append(groups, d.userEdits(a), d.userEdits(a), d.limitEdits(a), d.serverEdits(e), d.leafEdits(e))
	}
	return slices.DeleteFunc(groups, func(g []func()) bool { return len(g) == 0 })
}

func add[T any](list *[]T, item T) func() { return func() { *list = append(*list, item) } }
func set[T any](field *T, value T) func() { return func() { *field = value } }
func flip(flag *bool) func()              { return set(flag, !*flag) }

func (d drawer) streamEdits(e *estate, a *account) (edits []func()) {
	for i := range a.Streams {
		s := &a.Streams[i]
		edits = append(edits, set(&s.Subjects, []string{d.busyPattern(e, a)}), add(&s.Sources, pick(d, a.Streams...).Name))
	}
	return edits
}

func (d drawer) settingEdits(e *estate) (edits []func()) {
	for _, a := range e.Accounts {
		for i := range a.Streams {
			edits = append(edits, func() { d.addSetting(&a.Streams[i]) })
		}
	}
	return edits
}

func (d drawer) routeEdits(e *estate, a *account) (edits []func()) {
	for i := range a.Exports {
		x := &a.Exports[i]
		edits = append(edits, flip(&x.Private), add(&x.To, pick(d, e.Accounts...).ID), set(&x.Subject, x.Subject[:2]+">"))
	}
	for i := range a.Imports {
		im := &a.Imports[i]
		edits = append(edits, func() { im.Prefix, im.Local = nil, new(renamed(im.Subject, pick(d, roots...), "$%d", d.percent(50))) })
	}
	for i := range a.Mappings {
		m := &a.Mappings[i]
		edits = append(edits, flip(&m.Half), set(&m.To, []string{d.transform(m.From).Dest}))
	}
	if d.form != asPolicy {
		edits = append(edits, func() { d.addMapping(e, a) })
	}
	return edits
}

func (a *account) allRights() []*rights {
	list := []*rights{a.Defaults, a.Scope}
	for _, u := range a.Users {
		list = append(list, u.Rights)
	}
	return slices.DeleteFunc(list, func(r *rights) bool { return r == nil })
}

func (d drawer) userEdits(a *account) []func() {
	edits := []func(){func() { d.addUser(a) }}
	for _, r := range a.allRights() {
		edits = append(edits, add(&r.Pub, d.entry()), add(&r.Pub, d.apiGrant(a)), add(&r.Sub, d.subscribeEntry()), add(&r.PubDeny, d.entry()),
			add(&r.SubDeny, d.subscribeEntry()), add(&r.Sub, sharedInbox+".>"), flip(&r.Responses))
	}
	return edits
}

func (d drawer) limitEdits(a *account) []func() {
	edits := []func(){flip(&a.Closed), flip(&a.JetStream)}
	for _, r := range a.allRights() {
		if d.form == asJWT && r != a.Defaults {
			edits = append(edits, flip(&r.NoSubscriptions), flip(&r.TinyPayload))
		}
	}
	return edits
}

func (d drawer) tagEdits(a *account) []func() {
	if a.Scope == nil { // only a template uses tags and names
		return nil
	}
	edits := []func(){add(&a.Tags, d.tag()), set(&a.Tags, []string{d.tag()}), flip(&a.Renamed)}
	if len(a.Users) > 0 {
		u := &a.Users[d.IntN(len(a.Users))]
		edits = append(edits, add(&u.Tags, d.tag()), flip(&u.Renamed), flip(&u.Scoped))
	}
	return edits
}

func (d drawer) serverEdits(e *estate) []func() {
	if e.Callout != nil {
		return []func(){set(&e.Callout, nil), add(&e.Callout.Delegated, d.userID(e))}
	}
	return []func(){set(&e.NoAuthUser, new(d.userID(e))), set(&e.Callout, &callout{}), set(&e.Leaf, d.leaf(e))}
}

func (d drawer) leafEdits(e *estate) []func() {
	l := e.Leaf
	if l == nil {
		return nil
	}
	return []func(){set(&l.Hub, pick(d, e.Accounts...).ID), set(&l.DenyImports, some(d, 0, 1, d.pattern)), set(&l.DenyExports, some(d, 0, 1, d.pattern)),
		add(&l.Link.Pub, d.pattern()), add(&l.Link.Sub, d.pattern())}
}

func (d drawer) profileEdits(e *estate, a *account) []func() {
	edits := []func(){func() { d.addProfile(e, a) }}
	for i := range a.Profiles {
		p := &a.Profiles[i]
		edits = append(edits, add(&p.Lines, d.line(e, a)), flip(&p.SharedInbox), flip(&p.Admin), set(&p.Kind, d.parameterKind()),
			func() { d.addListedUser(p) })
		for j := range p.Users {
			edits = append(edits, set(&p.Users[j].Value, d.value(p)))
		}
		for j := range p.Lines {
			edits = append(edits, set(&p.Lines[j], d.line(e, a)))
		}
	}
	return edits
}
