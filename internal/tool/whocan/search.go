package whocan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// search evaluates one question on one input. Its maps are keyed by account id.
type search struct {
	Question
	given    *input.Input
	target   *target
	flows    *travel.Map
	declared map[string][]travel.Place // the streams of flows, by name
	names    map[string]string
	roles    map[string]string // each account's name in the contract's topology
	filled   map[string]bool   // the set of values in roles
	plain    map[string]bool   // accounts that cannot have streams
	remote   map[string]bool   // see [remoteStreams]

	stored     []subject.Pattern                  // the subjects on which a message reaches some stream; filled on first use
	inboxes    map[string]*subject.Table[*inbox]  // see inboxesAt; filled on first use
	deliveries map[travel.Place][]subject.Pattern // see findDeliveries
	taps       []tap                              // see inboxStores; filled on first use
	jetStream  bool                               // some server may run JetStream
	noDeputies bool                               // ignore messages that a user can make the server publish
}

func newSearch(s *input.Input, q Question) (x *search, err error) {
	if s.AnySpace {
		q.findSpace(s)
	}
	x = searchOf(s, q)
	if q.Account != "" && !slices.ContainsFunc(sorted.Keys(x.names), x.asked) {
		return nil, fmt.Errorf("--account must be one of %s, not %q", textfmt.Some(deputy.Union(nil, sorted.Values(x.names)...), 12), q.Account)
	}
	if x.target, err = x.findTarget(); err == nil {
		x.surround(x.target, sorted.Keys(x.names))
	}
	return x, err
}

// searchOf returns a search without a target.
func searchOf(s *input.Input, q Question) *search {
	x := &search{Question: q, given: s, declared: map[string][]travel.Place{}, names: accountNames(s), roles: map[string]string{},
		filled: map[string]bool{}, plain: map[string]bool{}, remote: remoteStreams(s)}
	for _, a := range accounts(s) {
		x.plain[a.ID()] = a.System || a.NoJetStream
	}
	x.jetStream = s.Estate == nil || len(s.Estate.Servers) == 0 ||
		slices.ContainsFunc(s.Estate.Servers, func(server *inventory.Server) bool { return !server.NoJetStream })
	x.findRoles()
	x.buildMap()
	for _, at := range x.flows.Places() {
		x.declared[at.Stream] = append(x.declared[at.Stream], at)
	}
	x.findDeliveries()
	return x
}

// accounts returns the current accounts of the files.
func accounts(s *input.Input) []*inventory.Account {
	if s.Estate == nil {
		return nil
	}
	return s.Estate.Current()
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
	for _, a := range accounts(x.given) { // apply puts a policy's accounts into those of the same name
		if role := a.Label; c.Policy && slices.Contains(c.Placed.Accounts, role) && !x.filled[role] && x.roles[a.ID()] == "" {
			x.roles[a.ID()], x.filled[role] = role, true
		}
	}
}

func (x *search) asked(id string) bool {
	return x.Account == "" || x.Account == id || x.Account == x.names[id]
}

// homes returns a function that gives the accounts that may have a store, as far as the files show. If none was read, that is the
// contract's name for it.
func (x *search) homes() func(*deputy.Store) []string {
	byRole := slice.Group(sorted.Keys(x.names), func(id string) string { return x.roles[id] })
	return func(store *deputy.Store) []string {
		ids := sorted.Set(byRole[store.Account], slice.Filter(byRole[""], func(id string) bool {
			return x.Account != "" && x.asked(id) || !x.filled[store.Account] && !x.plain[id]
		}))
		if len(ids) == 0 {
			return []string{store.Account}
		}
		return ids
	}
}

// holds reports whether the target could be in the account with this id, and that account is asked about.
func (x *search) holds(t *target, id string) bool {
	return x.asked(id) && (!t.declared || x.flows.Streams[travel.Place{Account: id, Stream: t.stream}] != nil)
}

// hasStreams reports whether JetStream may answer a user in the account of a view.
func (x *search) hasStreams(u *input.User, v travel.View) bool {
	if v.Account == u.AccountID && u.May.NoJetStream {
		return false
	}
	// An account without JetStream may still reach a domain behind a leaf node.
	return !x.plain[v.Account] || slices.ContainsFunc(v.May.Pub.Allow, func(e subject.Entry) bool {
		return jsmodel.Root(e.Pattern) != subject.API
	})
}

func (x *search) views(u *input.User) []travel.View {
	return x.flows.Views(u.AccountID, usable(u))
}

// usable returns a user's permissions, without those to subscribe if a limit allows it no subscription.
func usable(u *input.User) *subject.Permissions {
	if u.JWT != nil && u.Limits.Subs == 0 {
		return &subject.Permissions{Pub: u.May.Pub, Sub: subject.List{AllowNone: true}}
	}
	return &u.May.Permissions
}

// waysOf returns how a user can do what was asked, the strongest way first: its direct grants, and indirect ways that add to them.
func (x *search) waysOf(u *input.User, views []travel.View) (ways []Way) {
	for _, v := range views {
		p, streams := &wayFinder{View: v, user: u, streams: x.flows.Streams}, x.hasStreams(u, v)
		if x.writes() {
			x.writing(p, streams)
		} else {
			x.reading(p, streams)
		}
		x.actsForAccounts(p, x.target)
		for _, w := range p.ways {
			if x.target.stream != "" && x.remote[v.Account] && jsmodel.Root(w.grant.Pattern) == subject.API && x.holds(x.target, v.Account) {
				w.Kind, w.How = viaServer, "reach it only if a server outside these files has JetStream"
			}
			w.Account = cmp.Or(x.names[v.Account], v.Account)
			ways = append(ways, w)
		}
	}
	if len(ways) == 0 && x.writes() && !x.noDeputies {
		ways = x.pastMappings(u)
	}
	slices.SortStableFunc(ways, compareWays)
	if len(ways) > 0 && ways[0].Kind == viaGrant { // keep only the indirect ways that add to the grants
		best := ways[0]
		ways = slices.DeleteFunc(ways, func(w Way) bool { return w.Kind != viaGrant && best.Only == "" && w.Account == best.Account })
	}
	return ways
}

// pastMappings returns the ways to write on a subject that the user's account maps to another.
func (x *search) pastMappings(u *input.User) (ways []Way) {
	for _, v := range x.flows.PastMappings(u.AccountID, usable(u)) {
		p := &wayFinder{View: v, user: u, streams: x.flows.Streams}
		x.writing(p, x.hasStreams(u, v))
		for _, w := range p.ways {
			w.Kind = viaUnmapped
			w.How = "get past the mapping with the first messages of a connection"
			w.Account = cmp.Or(x.names[v.Account], v.Account)
			ways = append(ways, w)
		}
	}
	return ways
}

func compareWays(a, b Way) int {
	return cmp.Or(slices.Index(strongest, a.Kind)-slices.Index(strongest, b.Kind), min(1, len(a.Only))-min(1, len(b.Only)))
}

func (x *search) reading(p *wayFinder, streams bool) {
	t := x.target
	api := streams && p.Stream == "" && !p.Entrance
	if api && t.stream != "" && x.holds(t, p.Account) {
		p.reads(viaGrant, t)
		p.overhears(t)
		x.overhearsCopies(p, t)
	}
	switch {
	case !x.isAt(p.View):
	case t.stream == "" && p.Passing:
		p.subjects(viaPassing, "see messages that also arrive there", subject.Sub, t.parts)
	case t.stream == "":
		p.subjects(viaGrant, "subscribe", subject.Sub, t.parts)
	case (streams || x.subjects != nil) && (t.captures || unlimited(p.May, subject.Sub)):
		p.subjects(viaSubscription, "see new messages as they are published", subject.Sub, t.parts)
	}
	x.schedules(p)
	for _, other := range t.copies {
		if api && other.account == p.Account {
			p.reads(viaStream, other)
			p.overhears(other)
			x.overhearsCopies(p, other)
		}
	}
	x.overhearsReaders(p)
	x.overhearsServers(p)
	if api && (t.near[p.Account] || x.holds(t, p.Account)) {
		p.requests(viaConfig, "configure a stream that copies it", jsmodel.Configures, "*")
		if p.ways == nil && t.stream != "" {
			for _, stored := range append([]*target{t}, t.copies...) {
				p.inOtherDomains(jsmodel.Reads|jsmodel.Pulls, stored.stream)
			}
			p.inOtherDomains(jsmodel.Configures, "*")
		}
	}
}

// schedules adds the way to read by publishing into a stream: a schedule can take its body from any subject of that stream. For the whole
// stream, that adds something only for a user who reads a part.
func (x *search) schedules(p *wayFinder) {
	t := x.target
	s := x.flows.Streams[p.Place]
	if s == nil || !s.Config.AllowMsgSchedules {
		return
	}
	isCopy := slices.ContainsFunc(t.copies, func(other *target) bool { return other.account == s.Account && other.stream == s.Stream })
	readsPart := slices.ContainsFunc(slices.Collect(p.user.May.Allows(subject.Pub)), func(g subject.Grant) bool {
		return len(apiReads(&p.user.May.Permissions, g, s.Stream)) > 0
	})
	if !isCopy && !x.isAt(p.View) || t.whole && !readsPart {
		return
	}
	for g := range p.May.Allows(subject.Pub) {
		p.add(viaSchedule, "have a schedule copy it to another subject of "+s.Stream, g, "")
		return // one grant is enough as an example
	}
}

func (x *search) writing(p *wayFinder, streams bool) {
	t := x.target
	if x.isAt(p.View) && (t.stream == "" || streams || x.subjects != nil) && (t.captures || unlimited(p.May, subject.Pub)) {
		p.subjects(viaGrant, "publish", subject.Pub, t.parts)
	}
	asksStore := t.stream != "" && streams && p.Stream == "" && !p.Entrance && x.holds(t, p.Account)
	if asksStore {
		p.changes(t)
	}
	switch stream := x.flows.Streams[p.Place]; {
	case x.noDeputies || p.Entrance || p.May.Pub.AllowNone && p.Path() != nil:
	case slices.ContainsFunc(p.ways, func(w Way) bool { return w.Only == "" }):
	case stream != nil:
		p.stored(t, stream, x.isAt(p.View))
	case p.Stream == "":
		p.deputies(t, x.given.Stores, x.roles[p.Account], x.flows.MappedAway(p.Account), func(class string) bool {
			// A server with JetStream also answers an account without it, with an error.
			return streams || class == contract.DeputySystem || class == contract.DeputyAPI && x.jetStream
		})
	}
	if asksStore && p.ways == nil {
		p.inOtherDomains(jsmodel.Deletes, t.stream)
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
