package diff

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// effect says what a fact does to access.
type effect int

const (
	opens   effect = iota // adding the fact is a gain
	closes                // removing the fact is a gain
	decides               // any change may be a gain
)

// fact is anything other than a permission that affects access. A fact is unchanged if the other version covers its extent with facts
// that have the same kind and key, and at least the same level.
type fact struct {
	kind, text string
	effect     effect
	key        string          // never printed
	extent     subject.Pattern // "" means everything
	level      int64
	guards     subject.Pattern // if set, the fact matters only where it overlaps [party.reach]
	span       time.Duration   // from issue to expiry, if the fact is an expiry
	subjects   bool            // the extent is a real subject pattern, so an example subject can be shown
	usual      bool            // not reported when the whole party is added or removed
	quiet      bool            // never reported; it only covers others
	while      string          // if set, the fact matters only if the later version has this among [party.states]
}

func (p *party) note(f fact) { p.facts = append(p.facts, f) }

// grant adds a fact whose presence widens access. Its text is also its key.
func (p *party) grant(kind, text string) { p.note(fact{kind: kind, text: text, key: text}) }

// setting adds a fact for a value whose changes cannot be ranked as wider or narrower. The value is never printed.
func (p *party) setting(name string, value any) {
	p.note(fact{kind: "setting", text: name, effect: decides, key: name + fingerprint(value), usual: true})
}

func fingerprint(values ...any) string {
	text, err := json.Marshal(values)
	if err != nil {
		return fmt.Sprintf("%#v", values)
	}
	return string(text)
}

// compareFacts returns the gains and losses from a to b. An empty list means that the party does not exist.
func compareFacts(a, b []fact) (gained, lost []Change) {
	for _, f := range uncovered(b, a) {
		if f.effect != closes {
			gained = append(gained, f.Change)
		} else if len(a) > 0 {
			lost = append(lost, f.Change)
		}
	}
	for _, f := range uncovered(a, b) {
		if f.effect == opens {
			if f.Kind == "setting" {
				f.What = "an entry of " + f.text
			}
			lost = append(lost, f.Change)
		} else if len(b) > 0 {
			if f.effect == closes || f.Kind != "setting" {
				f.What = "no longer " + f.What
			}
			gained = append(gained, f.Change)
		}
	}
	return gained, lost
}

type changedFact struct {
	Change
	effect effect
	text   string
}

func uncovered(these, others []fact) (out []changedFact) {
	byKey, same := map[[2]string][]fact{}, map[fact]bool{}
	for _, o := range others {
		key := [2]string{o.kind, o.key}
		byKey[key], same[o] = append(byKey[key], o), true
	}
	for _, f := range these {
		if same[f] || f.quiet || f.usual && len(others) == 0 {
			continue
		}
		var cover []subject.Pattern
		for _, o := range byKey[[2]string{f.kind, f.key}] {
			if o.level >= f.level || contract.Renews(f.span, o.span) {
				cover = append(cover, cmp.Or(o.extent, ">"))
			}
		}
		if witness, ok := subject.WitnessOutside(cmp.Or(f.extent, ">"), cover); ok {
			c := Change{Kind: f.kind, What: f.text}
			if f.subjects {
				c.Pattern, c.Witness = f.extent, witness
			} else if f.kind == "setting" {
				c.What += " changed, which may give access"
			}
			out = append(out, changedFact{c, f.effect, f.text})
		}
	}
	return out
}

// token turns any text into one literal token of an extent.
func token(text string) subject.Pattern { return subject.Pattern(fmt.Sprintf("x%x", text)) }

// limitedTo adds the facts for a restriction list, where an empty list allows everything.
func (p *party) limitedTo(verb, all string, values []string, extent func(string) subject.Pattern) {
	if len(values) == 0 {
		p.note(fact{kind: "connection", text: verb + " " + all, key: verb, usual: true})
	}
	for _, v := range slices.Sorted(slices.Values(values)) {
		p.note(fact{kind: "connection", text: verb + " " + v, key: verb, extent: extent(v), usual: true})
	}
}

func (p *party) connects(types, networks []string) {
	p.limitedTo("connects by", "any connection type", types, func(t string) subject.Pattern { return token(strings.ToUpper(t)) })
	p.limitedTo("connects from", "any address", networks, networkExtent)
}

// networkExtent writes a CIDR block with one token for each bit, so that a block covers those inside it.
func networkExtent(cidr string) subject.Pattern {
	block, err := netip.ParsePrefix(cidr)
	if err != nil {
		return token(cidr)
	}
	address := block.Addr().AsSlice()
	text := fmt.Sprint(len(address))
	for i := range block.Bits() {
		text += fmt.Sprint(".", address[i/8]>>(7-i%8)&1)
	}
	return subject.Pattern(text + ".>")
}

// may adds the permissions of one credential.
func (p *party) may(powers *inventory.Powers) {
	p.sets = append(p.sets, &powers.Permissions)
	if powers.Responses {
		p.responds()
	}
}

func (p *party) responds() {
	p.grant("responses", "allow_responses: publishes to any reply subject that it receives")
}
