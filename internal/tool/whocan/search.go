package whocan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// search evaluates one question on one input. Its maps are keyed by account id.
type search struct {
	Question
	given  *input.Input
	target *target
	copies []*target
	links  map[string][]link
	names  map[string]string
	roles  map[string]string // each account's name in the contract's topology
	filled map[string]bool   // the set of values in roles
	plain  map[string]bool   // accounts that cannot have streams
	remote map[string]bool   // see [remoteStreams]

	noDeputies bool // ignore messages that a user can make the server publish
}

func newSearch(s *input.Input, q Question) (*search, error) {
	if s.AnySpace {
		q.findSpace(s)
	}
	t, err := q.target(s)
	if err != nil {
		return nil, err
	}
	x := searchOf(s)
	x.Question, x.target, x.copies = q, t, t.copies(s)
	if q.Account != "" && !slices.ContainsFunc(sorted.Keys(x.names), x.asked) {
		return nil, fmt.Errorf("--account must be one of %s, not %q", textfmt.Some(deputy.Union(nil, sorted.Values(x.names)...), 12), q.Account)
	}
	return x, nil
}

// searchOf returns a search with the state that all questions share.
func searchOf(s *input.Input) *search {
	x := &search{given: s, links: linksOf(s), names: accountNames(s), roles: map[string]string{}, filled: map[string]bool{},
		plain: map[string]bool{}, remote: remoteStreams(s)}
	for _, a := range accounts(s) {
		x.plain[a.ID()] = a.System || a.NoJetStream
	}
	x.findRoles()
	return x
}

// remoteStreams marks the accounts that have no JetStream in any configuration that was read, but may have it on another server.
func remoteStreams(s *input.Input) map[string]bool {
	remote := map[string]bool{}
	for _, a := range accounts(s) {
		id := a.ID()
		if soFar, seen := remote[id]; soFar || !seen {
			remote[id] = a.NoLocalJetStream && !a.NoJetStream
		}
	}
	return remote
}

// accountNames returns the name of each account id. Accounts that share a name get the start of their key too.
func accountNames(s *input.Input) map[string]string {
	names, count := map[string]string{}, map[string]int{}
	for _, a := range accounts(s) {
		names[a.ID()] = a.Label
	}
	for _, u := range s.Users {
		names[u.AccountID] = u.AccountName
	}
	for _, name := range names {
		count[name]++
	}
	for id, name := range names {
		if count[name] > 1 && id != name {
			names[id] = fmt.Sprintf("%s/%.8s", name, id)
		}
	}
	return names
}

func (x *search) findRoles() {
	c := x.given.Contract
	if c == nil {
		return
	}
	if x.given.Estate == nil {
		for _, name := range append([]string{contract.SystemAccount}, c.Placed.Accounts...) {
			x.names[name], x.roles[name], x.filled[name] = name, name, true
		}
		x.plain[contract.SystemAccount] = true
	}
	for _, u := range x.given.Users {
		if p := c.Profiles[u.Profile]; p != nil && cmp.Or(u.Space(), c.SampleSpace) == c.SampleSpace && len(c.AccountsOf(p)) == 1 {
			role := c.AccountsOf(p)[0]
			x.roles[u.AccountID], x.filled[role] = role, true
		}
	}
}

func (x *search) asked(id string) bool {
	return x.Account == "" || x.Account == id || x.Account == x.names[id]
}

// holds reports whether the target could be in the account with this id, as far as the files show.
func (x *search) holds(t *target, id string) bool {
	switch {
	case !x.asked(id):
		return false
	case t.store == nil || x.Account != "" && x.roles[id] == "":
		return true
	case x.filled[t.store.Account]:
		return x.roles[id] == t.store.Account
	}
	return x.roles[id] == ""
}

// hasStreams reports whether JetStream may answer a user in the account of a view.
func (x *search) hasStreams(u *input.User, v view) bool {
	if v.account == u.AccountID && u.May.NoJetStream {
		return false
	}
	// An account without JetStream may still reach a domain behind a leaf node.
	return !x.plain[v.account] || slices.ContainsFunc(v.may.Pub.Allow, func(e subject.Entry) bool {
		return subject.Covers(subject.DomainAPI+">", e.Pattern)
	})
}

// waysOf returns how a user can do what was asked, the strongest way first: its direct grants, and indirect ways that add to them.
func (x *search) waysOf(u *input.User, views []view) (ways []Way) {
	for _, v := range views {
		p, streams := &wayFinder{view: v, user: u}, x.hasStreams(u, v)
		switch {
		case x.target.stream != "" && !streams:
		case x.writes():
			x.writing(p)
		case x.holds(x.target, v.account):
			x.reading(p, streams)
		}
		for _, w := range p.ways {
			if x.target.stream != "" && x.remote[v.account] && apiOf(w.grant) == subject.API {
				w.Kind, w.How = viaServer, "reach it only if a server outside these files has JetStream"
			}
			w.Account = cmp.Or(x.names[v.account], v.account)
			ways = append(ways, w)
		}
	}
	slices.SortStableFunc(ways, compareWays)
	if len(ways) > 0 && ways[0].Kind == viaGrant { // keep only the indirect ways that add to the grants
		best := ways[0]
		ways = slices.DeleteFunc(ways, func(w Way) bool { return w.Kind != viaGrant && best.Only == "" && w.Account == best.Account })
	}
	return ways
}

func compareWays(a, b Way) int {
	return cmp.Or(slices.Index(strongest, a.Kind)-slices.Index(strongest, b.Kind), min(1, len(a.Only))-min(1, len(b.Only)))
}

func (x *search) reading(p *wayFinder, streams bool) {
	t := x.target
	if t.stream == "" {
		p.subjects(viaGrant, "subscribe", subject.Sub, t.parts)
	} else {
		p.reads(viaGrant, t)
		p.overhears(t)
		if t.captures || unlimited(p.may, subject.Sub) {
			p.subjects(viaSubscription, "see new messages as they are published", subject.Sub, t.parts)
		}
	}
	if !streams {
		return
	}
	for _, other := range x.copies {
		if x.holds(other, p.account) {
			p.reads(viaStream, other)
		}
	}
	p.requests(viaConfig, "configure a stream that copies it", deputy.Configuring)
}

func (x *search) writing(p *wayFinder) {
	t, here := x.target, x.holds(x.target, p.account)
	if t.stream != "" && p.via == viaMapping { // the message arrives on the destination, not in the store
		return
	}
	if here && (t.captures || unlimited(p.may, subject.Pub)) {
		p.subjects(viaGrant, "publish", subject.Pub, t.parts)
	}
	if here && t.stream != "" {
		p.changes(t)
	}
	if p.via == "" && !x.noDeputies && !slices.ContainsFunc(p.ways, func(w Way) bool { return w.Only == "" }) {
		role := x.roles[p.account]
		p.deputies(t, x.given.Stores, role, func(in string) bool {
			return in == role && here || in != role && (t.store == nil && x.asked(in) || t.store != nil && t.store.Account == in)
		})
	}
}

// unlimited reports whether a direction allows every subject, apart from its denies.
func unlimited(may *subject.Permissions, dir subject.Dir) bool {
	for g := range may.Allows(dir) {
		if may.Admits(g) == ">" {
			return true
		}
	}
	return false
}
