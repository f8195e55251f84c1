package whocan

import (
	"cmp"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// listener is a user with an inbox prefix of its own.
type listener struct {
	user  *input.User
	inbox subject.Pattern
}

// overheard returns the other users of u's account whose own inbox a grant reaches.
func (x *search) overheard(u *input.User, may *subject.Permissions, g subject.Grant) []listener {
	if x.inboxes == nil {
		x.inboxes = map[string]*subject.Table[listener]{}
		for _, other := range append(x.sampleUsers(), x.given.Users...) {
			if inbox := ownInbox(other); inbox != "" {
				if x.inboxes[other.AccountID] == nil {
					x.inboxes[other.AccountID] = &subject.Table[listener]{}
				}
				x.inboxes[other.AccountID].Add(listener{other, inbox}, inbox)
			}
		}
	}
	if g.Dir != subject.Sub || x.inboxes[u.AccountID] == nil || subject.Covers(g.Pattern, subject.Inbox+".*.*") { // see overhears
		return nil
	}
	return slice.Filter(x.inboxes[u.AccountID].Overlapping(g.Pattern), func(l listener) bool {
		_, reaches := may.Reaches(g, l.inbox)
		sample := l.user.Called == "" // a profile is compared with profiles, and a user with users
		return reaches && l.user != u && sample == (u.Called == "") && (!sample || l.user.Profile != u.Profile)
	})
}

// sampleUsers returns a user of each profile that names its own inbox.
func (x *search) sampleUsers() (users []*input.User) {
	for _, p := range x.given.Profiles() {
		if samples := x.samples(p); p.Inbox.Source != "" && len(samples) > 0 {
			some, _ := x.given.Compile(p, samples[0].Input) // ofProfile reports the error
			users = append(users, some...)
		}
	}
	return users
}

// ownInbox returns the subjects on which a user gets its answers, or "" if those are the shared inbox or unknown.
func ownInbox(u *input.User) subject.Pattern {
	if !u.Known() {
		return ""
	}
	prefix := ""
	if u.Profile != "" {
		prefix = strings.TrimSuffix(string(u.Inbox()), ".>")
	}
	if prefix == "" && !u.May.CanSubscribe(subject.Inbox+".>", "").Allowed {
		for _, e := range u.May.Sub.Allow {
			named, below := strings.CutSuffix(string(e.Pattern), ".>")
			if below && subject.Pattern(named).IsLiteral() && strings.Contains("."+named, "."+subject.Inbox) {
				prefix = cmp.Or(prefix, named)
			}
		}
	}
	if prefix == "" || prefix == subject.Inbox {
		return ""
	}
	return subject.Pattern(prefix + ".>")
}

// overhearsOwnInboxes adds the ways to see what a reader of the target receives on an inbox prefix of its own.
func (x *search) overhearsOwnInboxes(p *wayFinder, t *target) {
	if p.Account != p.user.AccountID {
		return
	}
	for g := range p.May.Allows(subject.Sub) {
		for _, l := range x.overheard(p.user, p.May, g) {
			reader := &wayFinder{View: p.View, user: l.user, streams: p.streams}
			reader.May = usable(l.user)
			reader.reads(viaGrant, t)
			if reader.ways != nil {
				p.add(viaInbox, "overhear what "+cmp.Or(l.user.Called, "a user of profile "+l.user.Profile)+" receives on its inbox", g, reader.ways[0].Only)
				break
			}
		}
	}
}
