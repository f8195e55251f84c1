package unused

import (
	"cmp"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// UsedBy says who used a grant.
type UsedBy string

// The values of UsedBy.
const (
	Nobody   UsedBy = "nobody"
	NotKnown UsedBy = "not-known"
	Somebody UsedBy = "somebody" // a message does not name its sender
	ThisUser UsedBy = "this-user"
)

func (u UsedBy) rank() int { return slices.Index([]UsedBy{Nobody, NotKnown, Somebody, ThisUser}, u) }

// Report is the result of a watch.
type Report struct {
	Schema   string   `json:"schema"`
	Account  string   `json:"account"`
	Seconds  float64  `json:"seconds"`
	Servers  []string `json:"servers"` // the servers that answered a poll
	Polls    int      `json:"polls"`
	Grants   []*Grant `json:"grants"` // the unused ones first
	Complete bool     `json:"complete"`
	Partial  []string `json:"partial"`
}

// Grant is one thing that a user may do. It counts as used if one of its entries was.
type Grant struct {
	User    string `json:"user"`
	Account string `json:"account"`
	File    string `json:"file"`
	Words   string `json:"grant"`
	Use
	Entries []Entry `json:"entries"`
}

// Entry is an entry of a permission list.
type Entry struct {
	Op      string `json:"op"`
	Subject string `json:"subject"`
	Queue   string `json:"queue"`
	Use
}

// Use is the observed use of a grant or an entry.
type Use struct {
	By    UsedBy `json:"used_by"`
	Why   string `json:"why"`   // set if By is NotKnown
	Users int    `json:"users"` // how many users in the files could have used the grant; set if By is Somebody
}

// Count returns how many grants have a result.
func (r *Report) Count(by UsedBy) (n int) {
	for _, g := range r.Grants {
		if g.By == by {
			n++
		}
	}
	return n
}

const noCensus = "the watcher got no answer to " + census.OwnConnections

func (w *Watcher) report(watched time.Duration) *Report {
	r := &Report{Schema: "cotalctl/unused/v1", Account: w.Account(), Seconds: watched.Round(time.Millisecond).Seconds(),
		Servers: w.poller.names(), Polls: w.poller.polls, Grants: []*Grant{}, Partial: append(append([]string{}, w.gaps...), w.partial...)}
	if len(r.Servers) == 0 {
		r.Partial = append(r.Partial, noCensus)
	}
	missing, words := map[string]int{}, phrasebook{}
	var reasons []string
	for _, u := range w.grants.users {
		for _, g := range w.grantsOf(u, words) {
			r.Grants = append(r.Grants, g)
			if g.By == NotKnown && slices.Contains([]string{u.unwatched, notAllowed, crowded, w.unsafe}, g.Why) {
				if missing[g.Why]++; missing[g.Why] == 1 {
					reasons = append(reasons, g.Why)
				}
			}
		}
	}
	for _, why := range reasons {
		r.Partial = append(r.Partial, textfmt.Count(missing[why], "grant")+": "+why)
	}
	slices.SortStableFunc(r.Grants, func(a, b *Grant) int {
		return cmp.Or(a.By.rank()-b.By.rank(), cmp.Compare(a.Account, b.Account), cmp.Compare(a.User, b.User))
	})
	r.Complete = len(r.Partial) == 0
	return r
}

// grantsOf groups a user's entries into grants by their description.
func (w *Watcher) grantsOf(u *user, words phrasebook) (all []*Grant) {
	base := Grant{User: textfmt.Clean(u.Called), Account: u.AccountName, File: show.Path(u.At.File), Entries: []Entry{}}
	byWords := map[string]*Grant{}
	add := func(text string, use Use) *Grant {
		if byWords[text] == nil {
			g := base
			g.Words, byWords[text], all = text, &g, append(all, &g)
		}
		if use.By.rank() > byWords[text].By.rank() {
			byWords[text].Use = use
		}
		return byWords[text]
	}
	for _, e := range u.entries {
		use := w.useOf(e)
		g := add(words.of(e.Grant), use)
		g.Entries = append(g.Entries, Entry{e.Dir.Verb(), textfmt.Clean(string(e.Pattern)), textfmt.Clean(e.Queue), use})
	}
	if !u.Known() {
		add("any grant", Use{By: NotKnown, Why: u.unwatched})
	} else if u.May.Responses {
		add("answer requests", Use{By: NotKnown, Why: cmp.Or(u.unwatched, inboxes)})
	}
	return all
}

func (w *Watcher) useOf(e *entry) Use {
	switch {
	case e.own:
		return Use{By: ThisUser}
	case e.seen != "":
		return Use{By: Somebody, Users: e.sharedBy}
	case e.blind != "":
		return Use{By: NotKnown, Why: e.blind}
	case e.Dir == subject.Sub && len(w.poller.servers) == 0:
		return Use{By: NotKnown, Why: "subscriptions could not be listed"}
	case e.Dir == subject.Sub:
		return Use{By: NotKnown, Why: "not seen in " + textfmt.Count(w.poller.polls, "poll")}
	case len(w.gaps) > 0:
		return Use{By: NotKnown, Why: "not seen, but " + w.gaps[0]}
	}
	return Use{By: Nobody}
}
