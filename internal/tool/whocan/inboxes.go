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

// sharedInbox is the inbox that clients have by default, and sharedReplies are the subjects of their answers.
const (
	sharedInbox   = subject.Inbox + ".>"
	sharedReplies = subject.Inbox + ".*.*"
)

// inbox is a subtree in which some users of one account may get their answers.
type inbox struct {
	pattern subject.Pattern
	users   []*input.User
}

// inboxesAt returns the inboxes of an account that overlap a pattern.
func (x *search) inboxesAt(account string, p subject.Pattern) []*inbox {
	if x.inboxes == nil {
		x.indexInboxes()
	}
	if x.inboxes[account] == nil {
		return nil
	}
	return x.inboxes[account].Overlapping(p)
}

func (x *search) indexInboxes() {
	x.inboxes = map[string]*subject.Table[*inbox]{}
	known := map[[2]string]*inbox{}
	for _, u := range append(x.sampleUsers(), x.given.Users...) {
		for _, pattern := range inboxesOf(u) {
			key := [2]string{u.AccountID, string(pattern)}
			if x.inboxes[u.AccountID] == nil {
				x.inboxes[u.AccountID] = &subject.Table[*inbox]{}
			}
			if known[key] == nil {
				known[key] = &inbox{pattern: pattern}
				x.inboxes[u.AccountID].Add(known[key], pattern)
			}
			known[key].users = append(known[key].users, u)
		}
	}
}

// isOther reports whether two users count as different. A profile is compared with profiles, and a user with users.
func isOther(u, other *input.User) bool {
	sample := other.Called == ""
	return other != u && sample == (u.Called == "") && (!sample || other.Profile != u.Profile)
}

// overheard returns the inboxes of other users that a grant overlaps, in the account of a view. A part of the shared inbox does not count,
// since clients choose their subjects there at random.
func (x *search) overheard(u *input.User, in travel.View, g subject.Grant) []*inbox {
	if g.Dir != subject.Sub {
		return nil
	}
	return slice.Filter(x.inboxesAt(in.Account, g.Wide()), func(box *inbox) bool {
		if box.pattern == sharedInbox && !subject.Covers(in.May.Admits(g), sharedReplies) {
			return false
		}
		return slices.ContainsFunc(box.users, func(other *input.User) bool { return isOther(u, other) })
	})
}

// tap is a stream that captures inboxes.
type tap struct {
	travel.Place
	shared  bool // it captures the shared inbox, whoever may have that
	inboxes []*inbox
}

func (x *search) inboxStores() []tap {
	if x.taps != nil {
		return x.taps
	}
	x.taps = []tap{}
	for _, at := range x.flows.Places() {
		found := tap{Place: at}
		for _, p := range slice.Map(x.flows.Streams[at].Config.Subjects, inventory.Pattern) {
			found.shared = found.shared || subject.Overlaps(p, sharedReplies)
			found.inboxes = append(found.inboxes, x.inboxesAt(at.Account, p)...)
		}
		if found.shared || len(found.inboxes) > 0 {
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
		ofReader := slices.ContainsFunc(tap.inboxes, func(box *inbox) bool { return x.readersAt(box, t) != nil })
		if !known && (ofReader || tap.shared && len(stores) > 0) {
			taps = append(taps, &target{account: tap.Account, stream: tap.Stream, parts: everything})
		}
	}
	t.copies = append(t.copies, taps...)
	t.readers = nil // the new copies may have more
}

// reader is a user who gets a target from the API.
type reader struct {
	user *input.User
	only string // see [Way.Only]
}

// readersAt returns the users of an inbox who get a target or its copies from the API.
func (x *search) readersAt(box *inbox, t *target) []reader {
	if readers, known := t.readers[box]; known {
		return readers
	}
	var readers []reader
	for _, u := range box.users {
		if ways := x.readsOf(u, t); ways != nil {
			readers = append(readers, reader{u, ways[0].Only})
		}
	}
	if t.readers == nil {
		t.readers = map[*inbox][]reader{}
	}
	t.readers[box] = readers
	return readers
}

// readsOf returns the ways in which a user gets a target or its copies from the API: in its own account, through an import, or as a system
// user.
func (x *search) readsOf(u *input.User, t *target) (ways []Way) {
	for _, v := range x.views(u) {
		if v.Stream != "" || v.Entrance {
			continue
		}
		p := &wayFinder{View: v, user: u, streams: x.flows.Streams}
		if x.hasStreams(u, v) {
			for _, store := range t.storesIn(v.Account) {
				p.reads(viaGrant, store)
			}
		}
		x.actsForAccounts(p, t)
		ways = append(ways, p.ways...)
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

// inboxesOf returns the subjects on which a user may get its answers. If none of its entries is named like an inbox, it can be any subtree
// among them.
func inboxesOf(u *input.User) []subject.Pattern {
	if !u.Known() {
		return nil
	}
	if u.Profile != "" {
		if declared := u.Inbox(); declared != "" {
			return []subject.Pattern{declared}
		}
	}
	var named, others []subject.Pattern
	if u.May.CanSubscribe(subject.Inbox+".any.*", "").Allowed {
		named = append(named, sharedInbox)
	}
	for _, e := range u.May.Sub.Allow {
		prefix, below := strings.CutSuffix(string(subject.Widen(e.Pattern)), ".>")
		switch {
		case !below || prefix[0] == '*' || subject.Covers(subject.Widen(e.Pattern), sharedReplies):
		case strings.HasPrefix(prefix, subject.Inbox) || strings.Contains(prefix, "."+subject.Inbox):
			named = append(named, subject.Widen(e.Pattern))
		default:
			others = append(others, subject.Widen(e.Pattern))
		}
	}
	if named != nil {
		return named
	}
	if _, asks := u.May.MaySome(subject.Pub, "$JS.>"); !asks && !u.May.Aliases {
		return nil
	}
	return others
}

// overhearsReaders adds the ways to see what a reader of the target receives on its inbox.
func (x *search) overhearsReaders(p *wayFinder) {
	t := x.target
	if t.stream == "" && len(t.copies) == 0 || p.Stream != "" || p.Entrance {
		return
	}
	for g := range p.May.Allows(subject.Sub) {
		if slices.ContainsFunc(p.ways, func(w Way) bool { return w.Kind == viaInbox && w.grant == g }) { // see overhears
			continue
		}
		for _, box := range x.overheard(p.user, p.View, g) {
			if !p.receives(t, g, box.pattern) {
				continue
			}
			readers := x.readersAt(box, t)
			if i := slices.IndexFunc(readers, func(r reader) bool { return isOther(p.user, r.user) }); i >= 0 {
				name := cmp.Or(readers[i].user.Called, "a user of profile "+readers[i].user.Profile)
				p.add(viaInbox, "overhear what "+name+" receives on its inbox", g, readers[i].only)
				break
			}
		}
	}
}
