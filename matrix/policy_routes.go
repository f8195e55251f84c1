package matrix

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

const keyPlacement = "placement"

// nestedKeys returns the settings of a store that are maps. Only a policy can state them.
func nestedKeys(kind *storeKind) []string {
	switch kind {
	case kindStream:
		return []string{keyPlacement, contract.KeyRepublish, contract.KeyTransform}
	case kindBucket:
		return []string{keyPlacement, contract.KeyRepublish}
	}
	return []string{keyPlacement}
}

// policyRoute is the republish or the subject_transform of a store.
type policyRoute struct{ from, to phrase }

// readNested reads those settings, in the server's form.
func (st *policyStore) readNested(m source.Map) {
	st.nested = map[string]any{}
	st.routes = map[string]policyRoute{}
	if n := m.Get(keyPlacement); wantMap(n, keyPlacement, "write {cluster: NAME, tags: [a, b]}, or one of the two") {
		where := n.Map("cluster", "tags")
		tags := slice.Map(asList(where.Get("tags")).Strings(), func(tag string) any { return tag })
		st.nested[keyPlacement] = jsmodel.Pruned(map[string]any{"cluster": where.Get("cluster").Text(), "tags": tags})
		if n.Len() == 0 {
			n.Reject("placement needs cluster or tags", "leave it out to keep what the server has")
		}
	}
	st.readRoute(m.Get(contract.KeyRepublish), "src", "dest", "headers_only")
	st.readRoute(m.Get(contract.KeyTransform), "src", "dest")
	if m.Has("mirror") {
		m.Get(contract.KeyTransform).Reject("a mirror keeps the subjects of its origin", "write sources in place of mirror")
	}
}

func (st *policyStore) readRoute(n source.Node, keys ...string) {
	if !wantMap(n, n.Name(), "write {src: orders.>, dest: feed.>}") {
		return
	}
	m := n.MapRefusing(map[string]string{"source": "write src", "destination": "write dest"}, keys...)
	from, ok := readPhrase(cmp.Or(m.Get("src"), n.Build(">")))
	if !ok || !from.fixed() {
		return
	}
	to, ok := readDestination(m.Need("dest"), from)
	if !ok {
		return
	}
	st.routes[n.Name()] = policyRoute{from, to}
	st.nested[n.Name()] = jsmodel.Pruned(map[string]any{"src": from.text, "dest": to.text, "headers_only": m.Get("headers_only").Bool()})
}

var (
	// routeFunction matches the functions that give one token. The submatches have the numbers of the wildcards that they read.
	routeFunction = lazy.Regexp(`^(?:\$(\d+)|\{\{[wW]ildcard\((\d+)\)\}\}|\{\{[pP]artition\([1-9]\d{0,8}((?:,\d+)+)\)\}\})$`)
	anyFunction   = lazy.Regexp(`\{\{[^{}]*\}\}`)
)

// readDestination reads the new subject of a route. Its reach has * for each function.
func readDestination(n source.Node, from phrase) (phrase, bool) {
	const functions = `write "{{wildcard(1)}}" for the first * of src, or "{{partition(3,1)}}"; each is a whole token`
	tight := func(function string) string { return strings.ReplaceAll(function, " ", "") }
	to := phrase{at: n, text: anyFunction().ReplaceAllStringFunc(phraseText(n), tight)}
	stars := len(slice.Filter(from.reach.Tokens(), func(token string) bool { return token == "*" }))
	tokens := strings.Split(to.text, ".")
	for i, token := range tokens {
		match := routeFunction().FindStringSubmatch(token)
		if match == nil {
			if strings.ContainsAny(token, "{}*") || i > 0 && strings.HasPrefix(token, "$") {
				return to, to.fail("has the token "+token+", which cotalctl cannot follow", functions)
			}
			continue
		}
		for _, number := range strings.FieldsFunc(strings.Join(match[1:], ","), func(r rune) bool { return r == ',' }) {
			if star, _ := strconv.Atoi(number); star < 1 || star > stars {
				return to, to.fail(fmt.Sprintf("reads wildcard %s, but src %q has %d", number, from.text, stars), functions)
			}
		}
		tokens[i] = "*"
	}
	if to.text == "" {
		return to, false
	}
	pattern, ok := readPhrase(n.Build(strings.Join(tokens, ".")))
	to.reach = pattern.reach
	switch {
	case !ok:
		return to, false
	case strings.ContainsAny(tokens[0][:1], "*>$_"):
		return to, to.fail("could be a subject of the server, or an inbox", "begin it with a word")
	case strings.HasSuffix(from.text, ">") != strings.HasSuffix(to.text, ">"):
		return to, to.fail(fmt.Sprintf("and src %q must both end in >, or neither", from.text), "without src, every subject is taken, which is >")
	}
	return to, true
}

// crossing is the way of an export's messages to or from another account.
type crossing struct {
	subjects subject.Pattern
	account  string
}

func (p *policy) addCrossings(e policyExport) {
	for _, to := range e.to {
		from := e.from
		if e.service {
			from, to = to, from
		}
		p.leaving.Add(crossing{e.reach, to}, e.reach.In(from))
		p.arriving.Add(crossing{e.reach, from}, e.reach.In(to))
	}
}

// across returns the same messages at the other end of the crossings of a table.
func (a arrival) across(table *subject.Table[crossing]) []arrival {
	return slice.Map(table.Overlapping(a.subjects.In(a.account)), func(x crossing) arrival {
		part, _ := subject.Intersect(a.subjects, x.subjects)
		return arrival{x.account, nil, part, a.through}
	})
}

// arrival is where some messages are, and under which subjects.
type arrival struct {
	account  string
	store    *policyStore // nil for the subscribers of the account
	subjects subject.Pattern
	through  *policyStore // the last store that has renamed them, or nil
}

// maxArrivals ends a walk through routes that rename in a circle, or in too many ways.
const maxArrivals = 10_000

// follow returns all places that some messages reach, the starts first. It leaves out what the store until republishes.
func (p *policy) follow(c *contract.Contract, until *policyStore, starts ...arrival) (all []arrival) {
	seen := map[arrival]bool{}
	add := func(arrivals ...arrival) {
		for _, a := range arrivals {
			if !seen[a] && a.subjects != "" {
				seen[a] = true
				all = append(all, a)
			}
		}
	}
	enter := func(st *policyStore, from arrival) {
		for _, stored := range contract.StoredAs(c.Resources[st.name], from.subjects) {
			next := arrival{st.account, st, stored, from.through}
			if stored != from.subjects {
				next.through = st
			}
			add(next)
		}
	}
	add(starts...)
	for i := 0; i < len(all) && len(all) < maxArrivals; i++ {
		at := all[i]
		if at.store == nil {
			add(at.across(&p.leaving)...)
			for _, s := range p.captured.Overlapping(at.subjects.In(at.account)) {
				part, _ := subject.Intersect(at.subjects, s.reach)
				enter(s.store, arrival{subjects: part, through: at.through})
			}
			continue
		}
		for _, st := range at.store.copies {
			enter(st, at)
		}
		republished := contract.Rerouted(c.Resources[at.store.name], contract.KeyRepublish, at.subjects)
		if at.store != until && len(republished) <= maxSubjectBytes {
			add(arrival{at.account, nil, republished, at.store})
		}
	}
	return all
}

// addRoutes gives the stores their nested settings, and refuses a route that takes nothing or leads in a circle.
func (p *policy) addRoutes(c *contract.Contract) {
	for _, st := range sorted.Values(p.stores) {
		r := c.Resources[st.name]
		maps.Copy(r.Config, st.nested)
		for _, name := range append([]string{r.Mirror}, r.Sources...) {
			if origin := p.stores[name]; origin != nil {
				origin.copies = append(origin.copies, st)
			}
		}
		if len(st.routes) > 0 {
			p.routed = append(p.routed, st)
		}
	}
	for _, st := range p.routed {
		plain := *c.Resources[st.name]
		plain.Config = nil
		st.routes[contract.KeyTransform].checkTakes(heldIn(c, &plain))
		if route, ok := st.routes[contract.KeyRepublish]; ok {
			route.checkTakes(heldIn(c, c.Resources[st.name]))
			p.checkCircle(c, st, route)
			p.warnRefusedCopies(c, st, route)
			p.warnUnwanted(c, st, route)
		}
	}
}

func (route policyRoute) checkTakes(held []subject.Pattern) {
	if route.from.text != "" && !slices.ContainsFunc(held, route.from.overlaps) {
		route.from.fail(fmt.Sprintf("matches none of %s", held), "a transform reads the subjects that arrive, and republish those that are stored")
	}
}

func (p *policy) checkCircle(c *contract.Contract, st *policyStore, route policyRoute) {
	if c.Resources[st.name].Unmanaged { // it only describes what exists
		return
	}
	reached := p.follow(c, st, arrival{account: st.account, subjects: route.to.reach})
	if slices.ContainsFunc(reached, func(a arrival) bool { return a.store == st }) {
		route.to.fail("leads back into "+st.name, "republish on subjects that reach neither it nor a stream that it copies")
	} else if len(reached) >= maxArrivals {
		route.to.fail("leads through too many other routes to follow them all", "use fewer")
	}
}

// warnRefusedCopies is about messages that came from a source. They keep the header Nats-Stream-Source when they are republished, and no
// stream takes a published message with that header.
func (p *policy) warnRefusedCopies(c *contract.Contract, st *policyStore, route policyRoute) {
	if !slices.ContainsFunc(c.Origins(c.Resources[st.name]), func(r *contract.Resource) bool { return len(r.Sources) > 0 }) {
		return
	}
	reached := p.follow(c, st, arrival{account: st.account, subjects: route.to.reach})
	if i := slices.IndexFunc(reached, func(a arrival) bool { return a.store != nil }); i >= 0 {
		p.warnings = append(p.warnings, &problem.Problem{Pos: route.to.at.Pos(),
			What: fmt.Sprintf("from nats-server 2.15 on, stream %s will not store the messages that %s has from a source and republishes", reached[i].store.name, st.name),
			Hint: "the server refuses them: give it sources instead, or republish from the first stream"})
	}
}

// warnUnwanted is about an interest stream, which neither stores nor republishes a message that no consumer wants.
func (p *policy) warnUnwanted(c *contract.Contract, st *policyStore, route policyRoute) {
	r := c.Resources[st.name]
	var wanted []subject.Pattern
	for _, consumer := range st.consumers {
		if len(consumer.filters) == 0 {
			return
		}
		wanted = append(wanted, slice.Map(consumer.filters, subject.Lenient)...)
	}
	unwanted := func(held subject.Pattern) bool { return !subject.CoveredBy(held, wanted) }
	if r.Config["retention"] == "interest" && !r.Unmanaged && slices.ContainsFunc(contract.HeldWithin(c, r, capturedBy, route.from.reach), unwanted) {
		p.warnings = append(p.warnings, &problem.Problem{Pos: route.to.at.Pos(),
			What: "stream " + st.name + " has retention: interest, so it republishes only what a consumer wants",
			Hint: "give it retention: limits, or narrow src to the filters of its consumers"})
	}
}

// republishedIn lists the subjects on which the stores of an account republish.
func (p *policy) republishedIn(account string) (out []phrase) {
	for _, st := range p.routed {
		if route, ok := st.routes[contract.KeyRepublish]; ok && st.account == account {
			out = append(out, route.to)
		}
	}
	return out
}

// checkRoutedDenies refuses a deny whose messages the profile gets under another subject.
func (pr *policyProfile) checkRoutedDenies(c *contract.Contract) {
	if len(pr.policy.routed) == 0 {
		return
	}
	for _, deny := range pr.denies {
		denied := arrival{account: pr.account, subjects: deny.reach}
		reached := pr.policy.follow(c, nil, append(denied.across(&pr.policy.arriving), denied)...)
		if len(reached) >= maxArrivals {
			deny.fail("leads through too many routes to follow them all", "use fewer")
		} else if i := slices.IndexFunc(reached, pr.getsRenamed); i >= 0 {
			deny.fail(fmt.Sprintf("does not apply to %s, as which the profile gets those messages through %s", reached[i].subjects, reached[i].through.name),
				"leave those subjects out of its lines, or out of the store's src")
		}
	}
}

func (pr *policyProfile) getsRenamed(a arrival) bool {
	if a.through == nil || a.account != pr.account {
		return false
	}
	if a.store != nil {
		return slices.ContainsFunc(pr.reads, func(r policyRead) bool {
			return r.store == a.store && subject.Overlaps(cmp.Or(r.filter.reach, ">"), a.subjects)
		})
	}
	fixed := slice.Filter(pr.denies, func(s phrase) bool { return len(s.params) == 0 })
	denied := slice.Map(fixed, func(s phrase) subject.Pattern { return s.reach })
	return slices.ContainsFunc(pr.heard, func(s phrase) bool {
		both, ok := subject.Intersect(s.reach, a.subjects)
		return ok && !subject.CoveredBy(both, denied)
	})
}
