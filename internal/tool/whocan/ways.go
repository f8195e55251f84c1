package whocan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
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
)

// strongest lists the kinds of [Way], from the most direct to the least.
var strongest = []string{viaGrant, viaImport, viaMapping, viaLeaf, viaStream, viaSubscription, viaPassing, viaConfig, viaRollup, viaSchedule,
	viaConsumer, viaResponse, viaDeliver, viaReply, viaInbox, viaServer}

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

// requests adds the grants that reach any of the given families of API subjects.
func (p *wayFinder) requests(kind, how string, families func(api string) []subject.Pattern) {
	local := families(subject.API)
	for g := range p.May.Allows(subject.Pub) {
		list := local
		if api := apiOf(g); api != subject.API {
			list = families(api)
		}
		if _, ok := p.May.ReachesAny(g, list...); ok {
			p.add(kind, how, g, "")
		}
	}
}

// apiOf returns the JetStream API prefix of the domain that a grant names, or else the local prefix.
func apiOf(g subject.Grant) string {
	rest, ok := strings.CutPrefix(string(g.Pattern), "$JS.")
	if domain, _, _ := strings.Cut(rest, "."); ok && domain != "API" && subject.OfDomain(g.Pattern) &&
		(subject.IsToken(domain) || strings.HasPrefix(rest, "*.API.")) {
		return "$JS." + domain + ".API."
	}
	return subject.API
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
		for _, r := range t.reader(apiOf(g)).Reads(p.May, g) {
			reached := within(t.parts, r.Filter)
			selected, declared := p.selected(t, r.Consumer)
			switch {
			case reached == nil || declared && selected == nil:
			case t.stream == unnamedStream && r.Filter != ">": // a grant with a filter cannot apply to every stream
			case r.Consumer != "" && p.pinned(t, g, r.Consumer):
			case !p.hears():
				p.add(viaReply, "have its messages sent to another subject; they may subscribe to nothing themselves", g, "")
			case declared:
				p.add(kind, "pull from consumer "+r.Consumer+" of "+t.stream, g, limit(t.parts, selected))
			case r.Consumer != "" && !t.whole:
				p.add(viaConsumer, "pull from a consumer of "+t.stream+", if one selects it", g, "")
			case r.Consumer != "":
				p.add(kind, r.How, g, onlySelected)
			case kind == viaStream:
				p.add(kind, "read it from stream "+t.stream, g, limit(t.parts, reached))
			default:
				p.add(kind, r.How, g, limit(t.parts, reached))
			}
		}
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
	_, ok := p.May.MaySome(subject.Pub, subject.Pattern(apiOf(g)+"CONSUMER.CREATE."+t.stream+"."+consumer+".>"))
	return ok
}

func (p *wayFinder) hears() bool {
	_, ok := usable(p.user).MaySome(subject.Sub, ">")
	return ok
}

// overhears adds the ways to see what other clients read from a stream.
func (p *wayFinder) overhears(t *target) {
	ack, long := subject.Pattern(subject.Ack+t.stream+".*.*.*.*.*.*"), subject.Pattern(subject.LongAck+t.stream+".>")
	for g := range p.May.Allows(subject.Pub) {
		if !p.May.CanReach(g, ack) && !subject.Covers(long, g.Pattern) {
			continue
		}
		_, rest, _ := strings.Cut(string(g.Pattern), "."+t.stream+".")
		consumer, _, _ := strings.Cut(rest, ".")
		if t.whole || !p.pinned(t, g, consumer) {
			p.add(viaConsumer, "ask a consumer for its next message with an acknowledgement", g, "")
		}
	}
	for g := range p.May.Allows(subject.Sub) {
		if p.May.CanReach(g, subject.Inbox+".*.*") && subject.Covers(p.May.Admits(g), subject.Inbox+".*.*") {
			p.add(viaInbox, "overhear what readers receive on _INBOX.>", g, "")
		}
	}
}

// managing returns the requests with these verbs for the target's stream.
func (t *target) managing(verbs ...string) func(api string) []subject.Pattern {
	return func(api string) (list []subject.Pattern) {
		for _, verb := range verbs {
			list = append(list, subject.Pattern(api+"STREAM."+verb+"."+t.stream))
		}
		return list
	}
}

// changes adds the ways to write a store other than publishing on its subjects.
func (p *wayFinder) changes(t *target) {
	p.requests(viaGrant, howChanges, t.managing("PURGE", "MSG.DELETE", "UPDATE", "DELETE"))
	if kind, _ := kindOf(t.stream); kind == "kv" {
		p.requests(viaGrant, "publish through a domain", func(api string) []subject.Pattern {
			if api == subject.API {
				return nil
			}
			return []subject.Pattern{subject.Pattern(api) + t.parts[0]}
		})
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
	return p.has(viaReply) && (strings.HasPrefix(string(g.Pattern), subject.Ack) && !subject.OfDomain(g.Pattern) ||
		p.has(viaDeliver) && strings.HasPrefix(string(g.Pattern), subject.API+"CONSUMER."))
}

func deputyWay(power deputy.Power) (kind, how string) {
	switch class := power.Class; {
	case class == contract.DeputyConfig:
		return viaConfig, "configure a stream that republishes there"
	case class == contract.DeputySnapshot, class == contract.DeputyStored && strings.Contains(power.Request, ".CREATE"):
		return viaDeliver, "have stored messages delivered there"
	}
	return viaReply, howReply
}
