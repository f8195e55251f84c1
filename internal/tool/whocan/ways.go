package whocan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// The values of Way.Kind. The first is a direct grant; all others are indirect access.
const (
	viaGrant        = "grant"
	viaImport       = "import"
	viaMapping      = "mapping"
	viaLeaf         = "leaf node"
	viaPassing      = "same message"
	viaRollup       = "rollup"
	viaServer       = "another server"
	viaStream       = "stream"
	viaSubscription = "subscription"
	viaConfig       = "stream configuration"
	viaSchedule     = "schedule"
	viaConsumer     = "consumer"
	viaResponse     = "response"
	viaDeliver      = "deliver subject"
	viaReply        = "redirected reply"
	viaInbox        = "shared inbox"
	viaSystem       = "system account"
	viaUnmapped     = "skipped mapping"
)

// strongest lists the kinds of [Way], from the most direct to the least.
var strongest = []string{viaGrant, viaImport, viaMapping, viaLeaf, viaStream, viaSubscription, viaPassing, viaConfig, viaRollup, viaSchedule,
	viaConsumer, viaResponse, viaDeliver, viaReply, viaUnmapped, viaSystem, viaInbox, viaServer}

// Values of Way.How and Way.Only that a [Survey] matches on.
const (
	howChanges   = "change or delete what is stored"
	howReply     = "have the server send an answer there"
	onlySelected = "what the consumer selects"
	onlyWithout  = " without "
)

// Way is one way in which a user can do what was asked.
type Way struct {
	Kind    string `json:"kind"`
	How     string `json:"how"`
	Grant   string `json:"grant"`   // the user's entry; ">" where it has no allow list
	Only    string `json:"only"`    // the part that the user reaches, or "" for all
	Account string `json:"account"` // the account in which the access takes effect

	grant   subject.Grant
	through string // the hops on the way, as words
}

// wayFinder collects the ways for one view of a user.
type wayFinder struct {
	travel.View
	user  *input.User
	ways  []Way
	found map[Way]bool // the kind, grant and limit of each way

	streams map[travel.Place]*travel.Stream // may be nil
}

// uses returns the requests on a stream, or on any for "*", that a grant admits and that have one of the effects.
func (p *wayFinder) uses(g subject.Grant, effects jsmodel.Effect, stream string) []jsmodel.Use {
	return jsmodel.Uses(p.May, g, jsmodel.Query{Effects: effects, Stream: stream, Domains: p.user.Domains()})
}

func (p *wayFinder) add(kind, how string, g subject.Grant, only string) {
	via, through := describe(p.View)
	if kind == viaGrant {
		kind = cmp.Or(via, kind)
	}
	g = p.Own(g)
	if p.found == nil {
		p.found = map[Way]bool{}
	}
	if key := (Way{Kind: kind, Only: only, grant: g}); !p.found[key] && !p.found[Way{Kind: kind, grant: g}] {
		p.found[key] = true
		p.ways = append(p.ways, Way{Kind: kind, How: how, Grant: g.String(), Only: only, grant: g, through: through})
	}
}

// subjects adds the grants that reach some of the parts, and says how much of them each one reaches.
func (p *wayFinder) subjects(kind, how string, dir subject.Dir, parts []subject.Pattern) {
	for g := range p.May.Allows(dir) {
		if _, ok := p.May.ReachesAny(g, parts...); !ok {
			continue
		}
		reached := within(parts, p.May.Admits(g))
		denied := slices.DeleteFunc(slices.Clone(p.May.Denied(g)), func(d subject.Pattern) bool { return within(reached, d) == nil })
		only := limit(parts, reached)
		if len(denied) > 0 {
			only = join(reached) + onlyWithout + join(denied)
		}
		if kind == viaGrant && within(parts, g.Pattern) == nil {
			p.add(kind, how+" as "+string(p.May.Admits(g))+", which a final * admits (A005)", g, only)
			continue
		}
		p.add(kind, how, g, only)
	}
}

// requests adds the grants that admit a request with an effect on a stream.
func (p *wayFinder) requests(kind, how string, effect jsmodel.Effect, stream string) {
	for g := range p.May.Allows(subject.Pub) {
		if p.uses(g, effect, stream) != nil {
			p.add(kind, how, g, "")
		}
	}
}

// inOtherDomains adds the grants that reach a stream only through a wildcard in the place of a domain.
func (p *wayFinder) inOtherDomains(effects jsmodel.Effect, stream string) {
	for g := range p.May.Allows(subject.Pub) {
		if jsmodel.InAnyDomain(p.May, g, jsmodel.Query{Effects: effects, Stream: stream}) {
			p.add(viaServer, "reach it only from a server in another JetStream domain", g, "")
		}
	}
}

// apiReads returns the API requests with which a grant gets messages of a stream, or of any for "*".
func apiReads(may *subject.Permissions, g subject.Grant, stream string) []jsmodel.Use {
	uses := jsmodel.Uses(may, g, jsmodel.Query{Effects: jsmodel.Reads | jsmodel.Pulls, Stream: stream})
	return slices.DeleteFunc(uses, func(u jsmodel.Use) bool { return u.Does(jsmodel.Acknowledges) })
}

func howReads(r *jsmodel.Request) string {
	switch {
	case r.Does(jsmodel.Pulls):
		return "pull from a consumer"
	case r.Does(jsmodel.Steers):
		return "create a consumer"
	case r == jsmodel.Snapshot:
		return "take a snapshot"
	}
	return "get messages"
}

func join(patterns []subject.Pattern) string {
	return strings.Join(deputy.Union(nil, patterns...), ", ")
}

func limit(asked, reached []subject.Pattern) string {
	if slices.Equal(asked, reached) {
		return ""
	}
	return join(reached)
}

// reads adds the ways to get a target's messages from the JetStream API.
func (p *wayFinder) reads(kind string, t *target) {
	for g := range p.May.Allows(subject.Pub) {
		for _, u := range apiReads(p.May, g, t.stream) {
			p.read(kind, t, g, u)
			if wide := subject.Widen(u.Filter); wide != u.Filter {
				u.Filter = wide
				p.read(kind, t, g, u)
			}
		}
	}
	if s := p.streams[travel.Place{Account: p.Account, Stream: t.stream}]; s != nil {
		for _, origin := range s.Mirrors {
			p.readsAsOrigin(t, origin)
		}
	}
}

// readsAsOrigin adds the direct gets that a mirror answers in place of its origin. That gives more than the origin would only if the
// mirror renames subjects, or is in another account.
func (p *wayFinder) readsAsOrigin(t *target, origin *server.StreamSource) {
	if len(origin.SubjectTransforms) == 0 && origin.External == nil {
		return
	}
	for g := range p.May.Allows(subject.Pub) {
		for _, u := range p.uses(g, jsmodel.Reads, origin.Name) {
			if reached := within(t.parts, subject.Widen(u.Filter)); reached != nil && u.API == jsmodel.DirectGet.API {
				p.add(viaStream, "get it from "+t.stream+", which answers in place of "+origin.Name, g, limit(t.parts, reached))
			}
		}
	}
}

func (p *wayFinder) read(kind string, t *target, g subject.Grant, u jsmodel.Use) {
	pulled := ""
	if u.Does(jsmodel.Pulls) {
		pulled = u.Consumer
	}
	reached := within(t.parts, u.Filter)
	selected, declared := p.selected(t, pulled)
	switch {
	case reached == nil && t.whole && strings.Contains(string(g.Pattern), "."+t.stream+"."):
		p.add(viaStream, "read what "+t.stream+" may still hold of subjects that it no longer captures", g, string(u.Filter))
	case reached == nil || declared && selected == nil:
	case t.stream == unnamedStream && u.Filter != ">": // a grant with a filter cannot apply to every stream
	case pulled != "" && p.pinned(t, g, pulled):
	case !p.hears():
		p.add(viaReply, "have its messages sent to another subject; they may subscribe to nothing themselves", g, "")
	case declared:
		p.add(kind, "pull from consumer "+pulled+" of "+t.stream, g, limit(t.parts, selected))
	case pulled != "" && !t.whole:
		p.add(viaConsumer, "pull from a consumer of "+t.stream+", if one selects it", g, "")
	case pulled != "":
		p.add(kind, howReads(u.Request), g, onlySelected)
	case kind == viaStream:
		p.add(kind, "read it from stream "+t.stream, g, limit(t.parts, reached))
	default:
		p.add(kind, howReads(u.Request), g, limit(t.parts, reached))
	}
}

// selected returns the parts of a target that a consumer delivers, if a file declares that consumer.
func (p *wayFinder) selected(t *target, consumer string) (parts []subject.Pattern, declared bool) {
	for _, c := range cmp.Or(p.streams[travel.Place{Account: p.Account, Stream: t.stream}], &travel.Stream{}).Consumers {
		for _, filter := range c.Filters {
			if c.Name == consumer && consumer != "" {
				parts, declared = append(parts, within(t.parts, inventory.Pattern(filter))...), true
			}
		}
	}
	return parts, declared
}

// pinned reports whether the user's profile creates the consumer itself. The create grant then shows the filter.
func (p *wayFinder) pinned(t *target, g subject.Grant, consumer string) bool {
	if p.user.Profile == "" || !subject.IsToken(consumer) {
		return false
	}
	_, ok := p.May.MaySome(subject.Pub, jsmodel.CreateFiltered.Below(jsmodel.Root(g.Pattern), t.stream, consumer))
	return ok
}

func (p *wayFinder) hears() bool {
	_, ok := usable(p.user).MaySome(subject.Sub, ">")
	return ok
}

// changes adds the ways to write a store other than publishing on its subjects.
func (p *wayFinder) changes(t *target) {
	p.requests(viaGrant, howChanges, jsmodel.Deletes, t.stream)
	if kind, _ := kindOf(t.stream); kind != "kv" {
		return
	}
	for g := range p.May.Allows(subject.Pub) {
		if root := jsmodel.Root(g.Pattern); root != subject.API && p.May.CanReach(g, subject.Pattern(root)+t.parts[0]) {
			p.add(viaGrant, "publish through a domain", g, "")
		}
	}
}

// deputies adds one way for each kind of message that the user's requests can make the server publish towards the target.
func (p *wayFinder) deputies(t *target, stores *deputy.Stores, role string, mapped []subject.Pattern, answers func(class string) bool) {
	for g := range p.May.Allows(subject.Pub) {
		if p.repeats(g) {
			continue
		}
		for _, power := range stores.Requests(p.May, g, role) {
			kind, how := deputyWay(power)
			in := origin{account: p.Account}
			if kind == viaReply {
				in = p.replies()
				in.imported = in.imported || power.Class == contract.DeputyAPI || power.Class == contract.DeputySystem
			}
			if answers(power.Class) && !p.has(kind) && t.arrives(in, power.Targets, power.Except) {
				p.add(kind, how, g, "")
			}
		}
	}
	if p.Path() == nil && p.user.May.Responses && p.hears() && t.arrives(origin{account: p.Account}, everything, mapped) {
		p.add(viaResponse, "answer a request that names it as the reply subject", subject.Grant{}, "")
	}
}

func (p *wayFinder) replies() (in origin) {
	in.account, in.imported = p.RepliesIn(p.user.AccountID)
	return in
}

var everything = []subject.Pattern{">"}

// stored adds what a message does once a stream has it: it may erase others, the stream may publish it again, and acknowledges it.
func (p *wayFinder) stored(t *target, s *travel.Stream, isTarget bool) {
	for g := range p.May.Allows(subject.Pub) {
		if isTarget && s.Config.AllowRollup {
			p.add(viaRollup, "erase it with a Nats-Rollup header", g, "")
		}
		if s.Config.AllowMsgSchedules && t.arrives(origin{account: s.Account}, slice.Map(s.Config.Subjects, inventory.Pattern), nil) {
			p.add(viaSchedule, "schedule a message for it", g, "")
		}
		if !s.Config.NoAck && t.arrives(p.replies(), everything, deputy.Reserved) {
			p.add(viaReply, howReply, g, "")
		}
		return // one grant is enough as an example
	}
}

func (p *wayFinder) has(kind string) bool {
	return slices.ContainsFunc(p.ways, func(w Way) bool { return w.Kind == kind })
}

// repeats is a fast path for the most common grants. It reports whether g can be skipped, because all kinds of Way that it could add were found.
func (p *wayFinder) repeats(g subject.Grant) bool {
	if !p.has(viaReply) {
		return false
	}
	if strings.HasPrefix(string(g.Pattern), subject.Ack) {
		return !subject.OfDomain(g.Pattern)
	}
	r, _ := jsmodel.Named(g.Pattern)
	return r != nil && p.has(viaDeliver) && !r.Does(jsmodel.Configures)
}

func deputyWay(power deputy.Power) (kind, how string) {
	switch class := power.Class; {
	case class == contract.DeputyConfig:
		return viaConfig, "configure a stream that republishes there"
	case class == contract.DeputySnapshot, class == contract.DeputyStored && power.Delivers():
		return viaDeliver, "have stored messages delivered there"
	}
	return viaReply, howReply
}
