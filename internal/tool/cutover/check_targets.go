package cutover

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

const (
	kindPlane = "plane"
	kindStore = "store"
	kindNote  = "note"
	howAPI    = "api"
)

// target is one way to reach one part of the new space.
type target struct {
	Overlap
	dir      subject.Dir
	families []subject.Pattern
	of       string // the contract or generation that a note applies to
}

// surface holds all targets in one account of the new space. Each user of that account is checked against them.
type surface struct {
	account string
	stores  *deputy.Stores
	planes  []subject.Pattern
	targets []target
}

// surface lists the targets that the contract's cutover section declares for an account. Errors are recorded in placed.
func (c *Cut) surface(placed *grantee.Contract, account string) *surface {
	space := placed.Space(placed.SampleSpace)
	s := &surface{account: account, stores: space.Stores}
	resolve := func(t contract.Template) []subject.Pattern {
		patterns, err := space.Patterns([]contract.Template{t})
		placed.Fail(err)
		return patterns
	}
	for _, plane := range c.Planes {
		s.addPlane(plane.Name, resolve(plane.Subject))
	}
	for _, id := range c.Stores {
		s.addStore(s.store(id))
	}
	for _, n := range c.Notes {
		dir := subject.Pub
		if n.Subscribe {
			dir = subject.Sub
		}
		for _, p := range resolve(n.Subject) {
			note := Overlap{Kind: kindNote, Name: n.Name, How: dir.Verb(), Says: n.Says, store: s.store(n.Stream), filter: p}
			s.targets = append(s.targets, target{note, dir, []subject.Pattern{p}, n.Of})
		}
	}
	return s
}

func (s *surface) store(id string) *deputy.Store {
	return slice.Find(s.stores.All, func(st *deputy.Store) bool { return st.ID == id })
}

func (s *surface) add(kind, name, how string, dir subject.Dir, families []subject.Pattern) {
	if len(families) > 0 {
		s.targets = append(s.targets, target{Overlap: Overlap{Kind: kind, Name: name, How: how}, dir: dir, families: families})
	}
}

// addPlane adds a plane's subjects as targets. If only other accounts have streams for them, it adds just those exported or imported here.
func (s *surface) addPlane(name string, families []subject.Pattern) {
	s.planes = append(s.planes, families...)
	near := s.stores.Near(families...)
	if len(near) > 0 && !slices.ContainsFunc(near, func(st *deputy.Store) bool { return st.Account == s.account }) {
		families = s.shared(families, func(sh deputy.Share) bool { return sh.To == s.account || sh.From == s.account })
	}
	for _, dir := range subject.Dirs {
		s.add(kindPlane, name, dir.Verb(), dir, families)
	}
}

func (s *surface) addStore(st *deputy.Store) {
	writes := st.Captures
	requests := slice.Map(jsmodel.With(jsmodel.Reads|jsmodel.Pulls), func(r *jsmodel.Request) subject.Pattern { return r.On(st.Stream) })
	hears := slices.DeleteFunc(slices.Clone(writes), func(p subject.Pattern) bool { return subject.CoveredBy(p, s.planes) })
	for _, verb := range contract.APIVerbs() {
		for _, api := range []string{subject.API, subject.DomainAPI} {
			p := subject.Pattern(api + verb.API + "." + st.Stream)
			requests = append(requests, p, p+".>")
		}
	}
	requests = append(requests, subject.Pattern(subject.Ack+st.Stream+".>"))
	if st.Account != s.account {
		sends := func(sh deputy.Share) bool {
			return sh.Service && sh.From == st.Account && sh.To == s.account || !sh.Service && sh.From == s.account && sh.To == st.Account
		}
		writes, requests = s.shared(writes, sends), s.shared(requests, sends)
		hears = s.shared(hears, func(sh deputy.Share) bool { return sh.To == s.account })
	}
	s.add(kindStore, st.ID, subject.Pub.Verb(), subject.Pub, writes)
	s.add(kindStore, st.ID, subject.Sub.Verb(), subject.Sub, hears)
	s.add(kindStore, st.ID, howAPI, subject.Pub, requests)
}

// shared returns the parts of the subject patterns that cross accounts through a share for which chosen returns true.
func (s *surface) shared(families []subject.Pattern, chosen func(deputy.Share) bool) (parts []subject.Pattern) {
	for _, share := range s.stores.Shares {
		for _, family := range families {
			if part, ok := subject.Intersect(family, share.Subject); ok && chosen(share) {
				parts = append(parts, part)
			}
		}
	}
	return parts
}

// reach returns an operation on the target that the permissions allow, or else one that they refuse.
func (t target) reach(may *subject.Permissions) (probe.Op, bool) {
	for g := range may.Allows(t.dir) {
		if witness, ok := may.ReachesAny(g, t.families...); ok {
			op := probe.Op{Dir: t.dir, Subject: witness}
			if g.Queue != "" {
				op.Queue = subject.Pattern(g.Queue).Witness()
			}
			return op, true
		}
	}
	return probe.Op{Dir: t.dir, Subject: t.families[0].Witness()}, false
}

func (s *surface) judge(c *Credential) {
	may, inside := &c.user.May.Permissions, c.Place == InPlace && c.Ended == ""
	for _, t := range s.targets {
		op, reached := t.reach(may)
		c.ops = append(c.ops, op)
		found := t.Overlap
		found.op, found.Witness = op, op.String()
		switch {
		case !reached || !inside:
		case t.Kind != kindNote:
			c.Errors = append(c.Errors, &found)
		case t.of == "" || slices.Contains(c.Of, t.of):
			c.Notes = append(c.Notes, &found)
		}
	}
	if request := s.answered(may); inside && request != "" && len(s.planes) > 0 {
		op := probe.Op{Dir: subject.Pub, Subject: request, Reply: s.planes[0].Witness()}
		c.Notes = append(c.Notes, &Overlap{Kind: kindNote, Name: "REPLY", How: op.Dir.Verb(), Witness: op.String(), op: op,
			Says: "the broker answers on any reply subject, also on a plane; new credentials can do this too, and only revocation stops it"})
	}
}

// accountInfo is a request that changes nothing and needs no stream.
const accountInfo = subject.API + "INFO"

// answered returns a subject that the user may publish and that the server answers, or "".
func (s *surface) answered(may *subject.Permissions) string {
	if may.CanPublish(accountInfo).Allowed {
		return accountInfo
	}
	for g := range may.Allows(subject.Pub) {
		if powers := s.stores.Powers(may, g, s.account); len(powers) > 0 {
			return powers[0].Request
		}
	}
	return ""
}
