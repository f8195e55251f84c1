package unused

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// user is a user from the input files, with the observed use of its grants.
type user struct {
	*input.User
	entries   []*entry
	unwatched string // why none of its grants can be watched
	countedIn int    // the last call of grants.credit that counted this user
}

// entry is one allow entry of one user.
type entry struct {
	subject.Grant
	user     *user
	denied   []subject.Pattern
	seen     string // the first subject that used the grant
	own      bool   // CONNZ showed that this user itself used the grant
	sharedBy int    // how many users may use the subject that was seen
	blind    string // why a use could have gone unseen
}

func (e *entry) admits(subj, queue string) bool {
	if e.Dir == subject.Sub {
		d := e.user.May.CanSubscribe(subj, queue)
		return d.Allowed && (e.user.May.Sub.Open() || slices.Contains(d.By, e.Entry))
	}
	return !slices.ContainsFunc(e.denied, func(p subject.Pattern) bool { return p.Matches(subj) })
}

// table holds entries by their pattern.
type table struct {
	patterns []subject.Pattern
	entries  map[subject.Pattern][]*entry
	index    subject.Index
}

func (t *table) add(e *entry) {
	if t.entries == nil {
		t.entries = map[subject.Pattern][]*entry{}
	}
	if t.entries[e.Pattern] == nil {
		t.index.Add(e.Pattern, len(t.patterns))
		t.patterns = append(t.patterns, e.Pattern)
	}
	t.entries[e.Pattern] = append(t.entries[e.Pattern], e)
}

// grants holds the entries of all users, indexed for the two ways in which a use is seen.
type grants struct {
	users     []*user
	publish   table
	byLogin   map[string][]*entry // subscribe entries, by the name that CONNZ gives their user
	anonymous table               // subscribe entries of users whose login the files do not name
	credits   int
}

// newGrants lists the grants of all users in s, and indexes those of the users for which inAccount is true.
func newGrants(s *input.Input, inAccount func(*input.User) bool) *grants {
	g := &grants{byLogin: map[string][]*entry{}}
	for _, of := range s.Users {
		u := &user{User: of}
		g.users = append(g.users, u)
		if !u.Known() {
			u.unwatched = "the files do not contain its permissions"
			continue
		}
		if !inAccount(of) {
			u.unwatched = "account " + u.AccountName + " was not watched"
		}
		for grant := range u.May.Allows(subject.Pub, subject.Sub) {
			e := &entry{Grant: grant, user: u, denied: u.May.Denied(grant), blind: u.unwatched}
			if !subject.CoveredBy(e.Pattern, e.denied) {
				g.add(e)
			}
		}
	}
	return g
}

func (g *grants) add(e *entry) {
	e.user.entries = append(e.user.entries, e)
	switch login := e.user.login(); {
	case e.blind != "":
	case strings.Contains(string(e.Pattern), compile.PlaceholderKey):
		e.blind = "it depends on the user's key, which only the credential has"
	case e.Dir == subject.Pub:
		g.publish.add(e)
	case login == "":
		g.anonymous.add(e)
	default:
		g.byLogin[login] = append(g.byLogin[login], e)
	}
}

func (u *user) login() string {
	switch id := u.Login.ID; {
	case u.JWT != nil:
		return u.JWT.Subject
	case id != nil && id.Name != "token" && !id.Unset:
		return id.Text()
	}
	return ""
}

// credit marks every entry that admits an operation whose user is not known.
func (g *grants) credit(t *table, subj, queue string) {
	pattern, err := subject.Parse(subj)
	if err != nil {
		return
	}
	g.credits++
	var first []*entry
	users := 0
	for _, i := range t.index.Overlapping(pattern) {
		if !t.patterns[i].Matches(subj) {
			continue
		}
		for _, e := range t.entries[t.patterns[i]] {
			if !e.admits(subj, queue) {
				continue
			}
			if e.user.countedIn != g.credits {
				e.user.countedIn, users = g.credits, users+1
			}
			if e.seen == "" {
				first = append(first, e)
			}
		}
	}
	for _, e := range first {
		e.seen, e.sharedBy = subj, users
	}
}

// subscribed records a subscription that a server listed.
func (g *grants) subscribed(login, subj, queue string) {
	entries, named := g.byLogin[login]
	if !named {
		g.credit(&g.anonymous, subj, queue)
	}
	for _, e := range entries {
		if e.seen == "" && e.Pattern.Matches(subj) && e.admits(subj, queue) {
			e.seen, e.own = subj, true
		}
	}
}

// unwatchable returns why the watcher must not subscribe to a pattern, or "". A subscription that matches a disconnected client's inbox
// keeps its pull requests alive and would receive its messages.
func unwatchable(p subject.Pattern, ownInbox string) string {
	first, _, _ := strings.Cut(string(p), ".")
	switch {
	case strings.Contains(string(p), subject.Inbox), first == "_R_", strings.Trim(string(p), "*.>") == "",
		p.Matches(ownInbox + ".0"):
		return inboxes
	case slices.Contains([]string{"_GR_", "$GR", "$NRG", "$MQTT"}, first):
		return "the server handles these subjects itself"
	}
	return ""
}
