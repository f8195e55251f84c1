package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// Consumer is a consumer that exists on a server.
type Consumer struct {
	Name      string   // STREAM/NAME
	Filters   []string // empty means the whole stream
	DeliverTo string   // "" for a pull consumer
	Durable   bool
	Declared  bool     // the policy knows the consumer's name
	Granted   []string // the filters that the policy grants; empty allows any
}

// Readers records which profiles may read which subjects of one store. The server checks a filter only when a consumer is created, so an
// existing consumer can deliver more than the policy now grants.
type Readers struct {
	stored   []string
	profiles []*contract.Profile // the profiles in the store's account
	filters  map[string][]string // filters with their placeholders, by profile
	pullAny  bool                // some profile may pull a consumer of any name
	trusted  map[string]bool     // profiles with admin or raw rows, whose consumers are not checked
}

// NewReaders collects the grants on a store. stored lists the subjects that the store captures.
func NewReaders(c *contract.Contract, resource, account string, stored []string) *Readers {
	topology, _ := c.Topology("")
	r := &Readers{stored: stored, filters: map[string][]string{}, trusted: map[string]bool{}}
	r.profiles = slices.DeleteFunc(Profiles(c), func(p *contract.Profile) bool { return topology.Account(p.Name, p.Home) != account })
	for _, row := range c.Rows {
		switch op := row.Op; {
		case row.Builtin || row.Deny:
		case row.Short == "admin" || row.Short == "":
			r.trusted[row.Profiles[0]] = true
		case op.Kind == contract.OpConsume && op.Resource == resource && op.Consumer == "":
			r.filters[row.Profiles[0]] = append(r.filters[row.Profiles[0]], filterText(op.Filter))
			r.pullAny = r.pullAny || row.Short == "read"
		}
	}
	return r
}

// Exceeds returns an item if a consumer delivers more than the policy grants to the profiles that can use it.
func (r *Readers) Exceeds(c Consumer) []Item {
	granted, effect := r.granted(c)
	if len(c.Filters) == 0 {
		c.Filters = []string{">"}
	}
	stored := r.stored
	if len(stored) == 0 {
		stored = []string{">"}
	}
	for _, filter := range c.Filters {
		for _, s := range stored {
			part, ok := subject.Intersect(subject.Pattern(filter), subject.Pattern(s))
			if !ok || effect == "" {
				continue
			}
			if _, outside := subject.WitnessOutside(part, granted); outside {
				return []Item{{Mark: Look, Kind: KindConsumer, Name: c.Name, Effect: effect,
					Text: fmt.Sprintf("this consumer still delivers %s, which is more than the policy grants", part)}}
			}
		}
	}
	return nil
}

// granted returns the subjects that a consumer may deliver, and the effect to report if it delivers more. The effect is "" if the policy
// does not limit the consumer.
func (r *Readers) granted(c Consumer) (granted []subject.Pattern, effect Effect) {
	if c.Declared {
		for _, filter := range c.Granted {
			granted, effect = append(granted, bindFilter(filter, nil, nil)), Unmet
		}
		return granted, effect
	}
	if c.DeliverTo == "" && (c.Durable || !r.pullAny) {
		return nil, ""
	}
	trusted := false
	for _, p := range r.profiles {
		values, own := inboxValues(p.Inbox.Source, c.DeliverTo)
		if !own && c.DeliverTo != "" {
			continue
		}
		if trusted = trusted || r.trusted[p.Name]; !r.trusted[p.Name] {
			effect = Unmet
		}
		for _, filter := range r.filters[p.Name] {
			granted = append(granted, bindFilter(filter, values, p))
		}
	}
	if trusted && effect != "" { // a trusted profile may have created it; the server does not say
		effect = Note
	}
	return granted, effect
}

// inboxValues reads the placeholders of an inbox prefix from a subject below it.
func inboxValues(prefix, to string) (map[string]string, bool) {
	values, tokens := map[string]string{}, strings.Split(to, ".")
	for i, want := range strings.Split(prefix, ".") {
		if i >= len(tokens) || want != tokens[i] && !strings.HasPrefix(want, "{") {
			return nil, false
		}
		values[want] = tokens[i]
	}
	return values, true
}

// bindFilter fills in a filter's placeholders. A placeholder without a value becomes "*" if it is a single token in profile p. Otherwise it
// and the rest of the filter become ">".
func bindFilter(filter string, values map[string]string, p *contract.Profile) subject.Pattern {
	tokens := strings.Split(filter, ".")
	for i, token := range tokens {
		switch {
		case !strings.HasPrefix(token, "{"):
		case values[token] != "":
			tokens[i] = values[token]
		case p != nil && strings.Contains(p.Inbox.Source, token):
			tokens[i] = "*"
		default:
			return subject.Pattern(strings.Join(append(tokens[:i], ">"), "."))
		}
	}
	return subject.Pattern(strings.Join(tokens, "."))
}

func filterText(filter *contract.Template) string {
	if filter == nil {
		return ">"
	}
	return filter.Source
}
