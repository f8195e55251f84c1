package whocan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// listener is a user with an inbox prefix of its own.
type listener struct {
	user  *input.User
	inbox subject.Pattern
}

// overheard returns the other users in the account of a view whose own inbox a grant reaches.
func (x *search) overheard(u *input.User, in travel.View, g subject.Grant) []listener {
	if g.Dir != subject.Sub || subject.Covers(g.Pattern, subject.Inbox+".*.*") { // see overhears
		return nil
	}
	return slice.Filter(x.listeners(in.Account, g.Wide()), func(l listener) bool {
		sample := l.user.Called == "" // a profile is compared with profiles, and a user with users
		return l.user != u && sample == (u.Called == "") && (!sample || l.user.Profile != u.Profile) && in.May.CanReach(g, l.inbox)
	})
}

// listeners returns the users of an account whose own inbox overlaps a pattern.
func (x *search) listeners(account string, p subject.Pattern) []listener {
	if x.inboxes == nil {
		x.inboxes = map[string]*subject.Table[listener]{}
		for _, u := range append(x.sampleUsers(), x.given.Users...) {
			for _, inbox := range ownInboxes(u) {
				if x.inboxes[u.AccountID] == nil {
					x.inboxes[u.AccountID] = &subject.Table[listener]{}
				}
				x.inboxes[u.AccountID].Add(listener{u, inbox}, inbox)
			}
		}
	}
	if x.inboxes[account] == nil {
		return nil
	}
	return x.inboxes[account].Overlapping(p)
}

// tap is a stream that captures an inbox.
type tap struct {
	travel.Place
	shared    bool // it captures the inbox that clients have by default
	listeners []listener
}

func (x *search) inboxStores() []tap {
	if x.taps != nil {
		return x.taps
	}
	x.taps = []tap{}
	for _, at := range x.flows.Places() {
		found := tap{Place: at}
		for _, p := range slice.Map(x.flows.Streams[at].Config.Subjects, inventory.Pattern) {
			found.shared = found.shared || subject.Overlaps(p, subject.Inbox+".*.*")
			found.listeners = append(found.listeners, x.listeners(at.Account, p)...)
		}
		if found.shared || len(found.listeners) > 0 {
			x.taps = append(x.taps, found)
		}
	}
	return x.taps
}

// addInboxStores adds to the copies of a target the streams that capture the inbox of one of its readers.
func (x *search) addInboxStores(t *target) {
	var taps []*target
	for _, tap := range x.inboxStores() {
		stores := t.storesIn(tap.Account)
		known := slices.ContainsFunc(stores, func(store *target) bool { return store.stream == tap.Stream })
		ofReader := slices.ContainsFunc(tap.listeners, func(l listener) bool { return x.readsOf(l.user, t) != nil })
		if !known && (ofReader || tap.shared && len(stores) > 0) {
			taps = append(taps, &target{account: tap.Account, stream: tap.Stream, parts: everything})
		}
	}
	t.copies = append(t.copies, taps...)
}

// readsOf returns the ways in which a user gets a target or its copies from the API, of its own account or through an import.
func (x *search) readsOf(u *input.User, t *target) (ways []Way) {
	for _, v := range x.views(u) {
		if v.Stream != "" || v.Entrance || !x.hasStreams(u, v) {
			continue
		}
		reader := &wayFinder{View: v, user: u, streams: x.flows.Streams}
		for _, store := range t.storesIn(v.Account) {
			reader.reads(viaGrant, store)
		}
		ways = append(ways, reader.ways...)
	}
	return ways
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

// ownInboxes returns the subjects on which a user may get its answers, apart from the shared inbox. If none of its entries is named like an
// inbox, it can be any subtree among them.
func ownInboxes(u *input.User) []subject.Pattern {
	const shared = subject.Inbox + ".>"
	if !u.Known() {
		return nil
	}
	if u.Profile != "" {
		if declared := u.Inbox(); declared == shared {
			return nil
		} else if declared != "" {
			return []subject.Pattern{declared}
		}
	}
	var named, others []subject.Pattern
	for _, e := range u.May.Sub.Allow {
		prefix, below := strings.CutSuffix(string(subject.Widen(e.Pattern)), ".>")
		switch {
		case !below || prefix[0] == '*' || subject.Covers(subject.Widen(e.Pattern), subject.Inbox+".*.*"):
		case strings.HasPrefix(prefix, subject.Inbox) || strings.Contains(prefix, "."+subject.Inbox):
			named = append(named, subject.Widen(e.Pattern))
		default:
			others = append(others, subject.Widen(e.Pattern))
		}
	}
	if named != nil || u.May.CanSubscribe(subject.Inbox+".any.*", "").Allowed {
		return named
	}
	if _, asks := u.May.MaySome(subject.Pub, "$JS.>"); !asks && !u.May.Aliases {
		return nil
	}
	return others
}

// overhearsOwnInboxes adds the ways to see what a reader of the target receives on an inbox prefix of its own.
func (x *search) overhearsOwnInboxes(p *wayFinder) {
	t := x.target
	if t.stream == "" && len(t.copies) == 0 || p.Stream != "" || p.Entrance {
		return
	}
	for g := range p.May.Allows(subject.Sub) {
		for _, l := range x.overheard(p.user, p.View, g) {
			if ways := x.readsOf(l.user, t); ways != nil {
				p.add(viaInbox, "overhear what "+cmp.Or(l.user.Called, "a user of profile "+l.user.Profile)+" receives on its inbox", g, ways[0].Only)
				break
			}
		}
	}
}
