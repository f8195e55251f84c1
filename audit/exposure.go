package audit

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// exposing lists the checks that can give one user the data of another, those with the widest reach first.
var exposing = []string{checks.AllowAll, checks.RawAuthority, "A021", "A014", "A015", "A017", "A029", "A002", "A016", "A006", "A005"}

// maxPeers bounds the users that are compared with each other. The comparison only orders the report.
const maxPeers = 200

// peer is a user without a profile, with what its entries name.
type peer struct {
	*owner
	may      *subject.Permissions
	subjects []subject.Pattern
	streams  map[string]bool
}

// peers has the users of an audit by account.
type peers struct {
	byAccount map[string][]*owner
	named     map[*owner]*peer
}

func (all *peers) add(o *owner, u *inventory.User) {
	if all.byAccount == nil {
		*all = peers{map[string][]*owner{}, map[*owner]*peer{}}
	}
	o.home = u.Login.Account
	if u.JWT != nil {
		o.home = u.AccountKey()
	}
	all.byAccount[o.home] = append(all.byAccount[o.home], o)
	if len(all.named) >= maxPeers || u.May == nil || o.profile != "" {
		return
	}
	p := &peer{owner: o, may: &u.May.Permissions, streams: map[string]bool{}}
	for g := range p.may.Allows(subject.Pub, subject.Sub) {
		if g.Pattern != ">" {
			p.subjects = append(p.subjects, g.Pattern)
		} else if g.Dir == subject.Sub && p.may.CanReach(g, subject.Inbox+".>") {
			p.subjects = append(p.subjects, subject.Inbox+".>")
		}
		for _, use := range jsmodel.Uses(p.may, g, jsmodel.Query{Effects: jsmodel.AnyEffect, Stream: "*"}) {
			p.streams[use.Stream] = true
		}
	}
	all.named[o] = p
}

// expose notes for each finding whose data it reaches.
func (all *peers) expose(found []Finding) {
	indexes := map[string]*peerIndex{} // by account
	for i := range found {
		f := &found[i]
		if f.Cause != f.Code || f.Severity == Note || f.who().ended || !slices.Contains(exposing, f.Code) {
			continue
		}
		others := all.byAccount[f.who().home]
		own := all.named[f.owner]
		if own == nil || own.role { // the users of a role reach each other
			f.exposes = len(others) > 1 || f.who().role
			continue
		}
		if indexes[own.home] == nil {
			indexes[own.home] = all.index(others[:min(len(others), maxPeers)])
		}
		for _, list := range indexes[own.home].reached(own.may, f) {
			if list != nil && slices.ContainsFunc(list.users, func(o *owner) bool { return o.Name != own.Name }) {
				f.exposed = append(f.exposed, list)
			}
		}
		f.exposes = f.exposed != nil
	}
}

// userList is the users who have data in one place. All findings that reach the place share it, so it may include a finding's own user.
type userList struct{ users []*owner }

// peerIndex finds the users of one account by what their entries name.
type peerIndex struct {
	everybody userList
	byStream  map[string]*userList
	byPattern map[subject.Pattern]*userList // filled from subjects on demand
	subjects  subject.Table[*owner]
}

func (all *peers) index(users []*owner) *peerIndex {
	x := &peerIndex{byStream: map[string]*userList{}, byPattern: map[subject.Pattern]*userList{}}
	x.everybody.users = slice.Filter(users, func(o *owner) bool { return !o.ended })
	for _, o := range x.everybody.users {
		p := all.named[o]
		if p == nil { // its entries are not known
			continue
		}
		x.subjects.Add(o, p.subjects...)
		for stream := range p.streams {
			if x.byStream[stream] == nil {
				x.byStream[stream] = &userList{}
			}
			x.byStream[stream].users = append(x.byStream[stream].users, o)
		}
	}
	return x
}

// reached returns the users whose data a finding reaches. The list of a stream that nobody names is nil.
func (x *peerIndex) reached(may *subject.Permissions, f *Finding) []*userList {
	uses := jsmodel.Uses(may, f.grant, jsmodel.Query{Effects: jsmodel.AnyEffect, Stream: "*"})
	everyStream := slices.ContainsFunc(uses, func(u jsmodel.Use) bool { return u.Stream == "*" })
	switch {
	case f.Code == checks.AllowAll || everyStream:
		return []*userList{&x.everybody}
	case uses != nil:
		return slice.Map(uses, func(u jsmodel.Use) *userList { return x.byStream[u.Stream] })
	}
	pattern := f.grant.Wide()
	if deeper, ok := subject.Closing(f.grant.Entry); ok && f.Code == "A005" {
		pattern = deeper.Pattern
	}
	if x.byPattern[pattern] == nil {
		x.byPattern[pattern] = &userList{x.subjects.Overlapping(pattern)}
	}
	return []*userList{x.byPattern[pattern]}
}

// The tiers of a report, in their order.
const (
	tierDoesNotStart = iota
	tierDoor         // a client logs in without a secret
	tierOpen         // a user may do everything, and is not alone in its account
	tierExposes      // a user reaches the data of another
	tierOther
	tierAdmins
	tierNotes
)

// order returns what groups are sorted by.
func (g *group) order() []int {
	f := g.roots[0]
	tier := tierOther
	switch {
	case g.admins:
		tier = tierAdmins
	case f.Severity == Note:
		tier = tierNotes
	case f.Code == checks.DoesNotStart:
		tier = tierDoesNotStart
	case checks.Lookup(f.Code).Door && f.Severity == Error:
		tier = tierDoor
	case f.exposes && g.everything() != "":
		tier = tierOpen
	case f.exposes:
		return []int{tierExposes, rank(f.Severity), g.width()}
	}
	unrestricted := f.Code == checks.AllowAll && !f.who().ended
	onlyUnaccepted := f.Code == checks.ChangedGuard || f.Code == checks.BreaksBase
	return []int{tier, rank(f.Severity), oneIf(onlyUnaccepted), oneIf(!checks.Lookup(f.Code).Door), oneIf(!unrestricted), oneIf(g.everything() == "")}
}

// width ranks a group that exposes data. A grant that names its stream was given on purpose, so it comes after the wildcards.
func (g *group) width() int {
	onPurpose := !slices.ContainsFunc(g.roots, func(f *Finding) bool {
		uses := jsmodel.Uses(&subject.Permissions{}, f.grant, jsmodel.Query{Effects: jsmodel.AnyEffect, Stream: "*"})
		return f.Code != "A005" && (uses == nil || uses[0].Stream == "*" && !uses[0].Does(jsmodel.Acknowledges))
	})
	return slices.Index(exposing, g.roots[0].Code) + len(exposing)*oneIf(onPurpose)
}

// exposed names the users whose data a group reaches.
func (g *group) exposed() []string {
	readers := map[*userList][]string{}
	for _, f := range g.roots {
		for _, list := range f.exposed {
			readers[list] = append(readers[list], f.who().Name)
		}
	}
	names := map[string]bool{}
	for list, by := range readers {
		for _, o := range list.users {
			if slices.ContainsFunc(by, func(reader string) bool { return reader != o.Name }) {
				names[o.bareName()] = true
			}
		}
	}
	return sorted.Keys(names)
}
