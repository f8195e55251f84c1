package matrix

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/profiles"
)

var trustNames = []string{contract.TrustUntrusted, contract.TrustSinglePurpose, contract.TrustProvisioning, contract.TrustSystem, contract.TrustSealed}

// whyNames are the values of "why" in a read.
var whyNames = []string{"cas-pinning", "data", "fencing"}

// resourceFlags are the resource keys, other than stream configuration, that a setting invariant may name.
var resourceFlags = []string{"closed", "delete", "update"}

func verbList(n source.Node) []string { return oneOfList(n, contract.VerbNames()) }

// verbsOn refuses the key "on" if one of the API verbs acts on a whole account.
func (l *loader) verbsOn(names []string, m source.Map) {
	for _, name := range names {
		if m.Get("on").Given() && !slices.ContainsFunc(contract.Verbs(name), func(v contract.Verb) bool { return !v.Account }) && len(contract.Verbs(name)) > 0 {
			m.Get("on").Reject("verb "+name+" acts on a whole account, so it takes no on: key", "")
		}
	}
}

// tokensOf reads "token" and "tokens". For pinned-token they are indexes; for other kinds "tokens" maps indexes to parameters.
func (l *loader) tokensOf(inv *contract.Invariant, m source.Map) {
	one, tokens := m.Get("token"), m.Get("tokens")
	inv.Token = int(one.Int(0, maxRuleToken))
	switch {
	case !tokens.Given():
		if one.Given() {
			inv.Pinned = []int{inv.Token}
		}
	case inv.Kind != "pinned-token":
		inv.Tokens = l.tokens(tokens, inv)
	case one.Given():
		tokens.Reject("token and tokens cannot be used together", "")
	default:
		for _, item := range tokens.Items() {
			at := int(item.Int(0, maxRuleToken))
			if slices.Contains(inv.Pinned, at) {
				item.Reject(fmt.Sprintf("tokens lists %d twice", at), "")
			}
			inv.Pinned = append(inv.Pinned, at)
		}
	}
}

// ruleParts reads the keys that only a few kinds have.
func (l *loader) ruleParts(inv *contract.Invariant, m source.Map) {
	inv.Why = oneOfList(m.Get("why"), whyNames)
	if n := m.Get("account"); n.Given() {
		l.ruleAccounts(inv, n)
	}
	if n := m.Get("exception"); n.Given() {
		inv.Exception = l.declaredException(n)
	}
	l.within(inv, m.Get("within"))
	if n := m.Get("between"); n.Given() {
		for _, item := range n.Items() {
			inv.Between = append(inv.Between, l.side(item))
		}
		if k := len(inv.Between); k != 2 && n.IsList() {
			n.Reject(fmt.Sprintf("between must have two sides, not %d", k), "")
		}
	}
	l.ruleSettings(inv, m)
}

// ruleAccounts reads an invariant's account. An invariant of kind placement may list several.
func (l *loader) ruleAccounts(inv *contract.Invariant, n source.Node) {
	in := l.ruleTopologies(inv)
	if inv.Kind != contract.Placement || !n.IsList() {
		inv.Account = l.declaredAccount(n, in)
		return
	}
	n.Strings() // reports duplicates
	for _, item := range n.Elements() {
		if item.IsText() {
			inv.Accounts = append(inv.Accounts, l.declaredAccount(item, in))
		}
	}
}

// ruleTopologies returns the topologies to which an invariant applies.
func (l *loader) ruleTopologies(inv *contract.Invariant) []*contract.Topology {
	return slices.DeleteFunc(slices.Clone(l.c.Topologies), func(t *contract.Topology) bool { return !inv.In(t.Name) })
}

// declaredException reads the name of an exception that some row states.
func (l *loader) declaredException(n source.Node) string {
	name := n.Text()
	known := map[string]bool{}
	for _, row := range l.c.Rows {
		if row.Exception != "" {
			known[row.Exception] = true
		}
	}
	if name != "" && !known[name] {
		n.Reject(fmt.Sprintf("no row has the exception %q", name), source.Suggest(name, sorted.Keys(known)))
	}
	return name
}

// within reads the subject families that the profiles must stay within. Each is a template over the profiles' names, with an optional
// queue.
func (l *loader) within(inv *contract.Invariant, n source.Node) {
	for _, item := range n.Elements() { // an empty list allows nothing
		if item.IsMap() && item.Has("verbs") {
			inv.Within = append(inv.Within, l.withinVerbs(inv, item.Map("verbs", "on")))
			continue
		}
		text, queue, r := item, source.Node{}, &rowReader{l: l, row: &contract.Row{}, envs: l.holderEnvs(inv.Profiles)}
		if item.IsMap() {
			r.m = item.Map("family", "queue", "each", "when", "unbound")
			text, queue = r.m.Need("family"), r.m.Get("queue")
			someOf(r.m, []string{"queue", "each", "when"})
			if queue.Given() && inv.Direction != contract.DirSubscribe {
				queue.Reject("queue cannot be used in a rule about publishing; it needs direction: subscribe", "")
			}
			r.holdersOfLists()
			r.eaches()
			r.row.When = conditions(r.m.Get("when"), r.envs)
			r.unbound(r.m.Get("unbound"))
		}
		b := contract.Bound{Each: r.row.Each, When: r.row.When, Unbound: r.row.Unbound}
		b.Family, _ = profiles.Template(text)
		b.Queue, _ = profiles.Template(queue)
		l.boundSubject(text, b, b.Family, r.envs, len(inv.Profiles) == 0)
		l.boundSubject(queue, b, b.Queue, r.envs, len(inv.Profiles) == 0)
		inv.Within = append(inv.Within, b)
	}
}

// withinVerbs reads an item of "within" that lists API verbs instead of a subject family.
func (l *loader) withinVerbs(inv *contract.Invariant, m source.Map) contract.Bound {
	b := contract.Bound{Verbs: verbList(m.Need("verbs")), On: declaredList(m.Get("on"), l.c.Resources, "resource")}
	l.verbsOn(b.Verbs, m)
	if inv.Direction == contract.DirSubscribe {
		m.Get("verbs").Reject("verbs cannot be used in a rule about subscribing; use families", "API verbs are publish permissions")
	}
	return b
}

// holderEnvs returns the scopes of the named profiles, or of all. Templates may use optional values, since an item of "within" applies only
// where they are set.
func (l *loader) holderEnvs(holders []string) []*env {
	var envs []*env
	if len(holders) == 0 {
		holders = sorted.Keys(l.c.Profiles)
	}
	for _, name := range holders {
		if e := l.envs[name]; e != nil {
			envs = append(envs, e.given(true))
		}
	}
	return envs
}

// holdersOfLists keeps only the profiles that have the list parameters named in "each". If no profile has them it keeps all, so that
// the error is reported.
func (r *rowReader) holdersOfLists() {
	some := slices.DeleteFunc(slices.Clone(r.envs), func(e *env) bool {
		for _, item := range r.m.Get("each").Elements() {
			over, as, err := splitEach(textOf(item))
			if err != "" || strings.HasPrefix(over, "[") {
				continue
			}
			b, p := e.element(strings.Split(over, "."))
			if p.found() {
				return true
			}
			e = e.with(as, b)
		}
		return false
	})
	if len(some) > 0 {
		r.envs = some
	}
}

// boundSubject checks a template in the scope of each profile that declares all its placeholders. There must be such a profile, unless the
// invariant covers all profiles and the template uses only names of the space. The remaining profiles never get this subject.
func (l *loader) boundSubject(n source.Node, b contract.Bound, t contract.Template, envs []*env, all bool) {
	var some []*env
	for _, e := range envs {
		if len(e.text(t)) == 0 {
			some = append(some, e)
		}
	}
	switch {
	case len(some) > 0:
	case all:
		some = []*env{l.spaceEnv()}
	default:
		some = envs
	}
	if len(some) > 0 {
		l.checkSubject(n, t, some...)
		l.wholeTokens(n, b, t, some)
	}
}

// wholeTokens refuses placeholders for record fields, because credentials do not carry them. Fields of "each" elements and of resources are
// allowed.
func (l *loader) wholeTokens(n source.Node, b contract.Bound, t contract.Template, envs []*env) {
	for _, path := range t.Paths() {
		known := len(path) == 1 || slices.ContainsFunc(b.Each, func(e contract.Each) bool { return e.As == path[0] })
		for _, e := range envs {
			if b, p := e.resolve(path[:1]); !p.found() && len(b.resources) > 0 {
				known = true
			}
		}
		if !known {
			n.Reject("placeholder {"+strings.Join(path, ".")+
				"} cannot be used in an invariant; a credential states only parameters and derived names", "")
		}
	}
}

// side reads one of the two sides of a disjoint invariant.
func (l *loader) side(n source.Node) contract.Side {
	m := n.Map("publish", "subscribe", "verbs", "on")
	someOf(m, []string{"publish", "subscribe", "verbs"})
	s := contract.Side{Publish: l.familyList(m.Get("publish").Items()), Subscribe: l.familyList(m.Get("subscribe").Items()), Verbs: verbList(m.Get("verbs")),
		On: declaredList(m.Get("on"), l.c.Resources, "resource")}
	if m.Get("on").Given() && !m.Get("verbs").Given() {
		m.Get("on").Reject("on cannot be used without verbs", "")
	}
	l.verbsOn(s.Verbs, m)
	return s
}

func (l *loader) familyList(items []source.Node) []contract.Template {
	var out []contract.Template
	for _, item := range items {
		if t, ok := profiles.Template(item); ok {
			l.checkSubject(item, t, l.spaceEnv())
			out = append(out, t)
		}
	}
	return out
}

// ruleSettings reads the settings that a resource must have, written as in resources.yaml, and the keys that it must protect.
func (l *loader) ruleSettings(inv *contract.Invariant, m source.Map) {
	inv.Protect = protect(m.Get("protect"))
	inv.MinAge = m.Get("min-age").Duration()
	n := m.Get("settings")
	if !n.Given() {
		return
	}
	n.Fields() // reports an empty map
	fixed := append(slices.Clone(contract.AbsentKeys), "subjects")
	given := n.MapRefusing(refused(streamKeys, fixed), slices.Concat(resourceFlags, []string{"sync"}, fixed, sorted.Keys(bucketAliases), writable(streamKeys))...)
	inv.Settings = settings(given, streamKeys, bucketAliases)
	for _, flag := range resourceFlags {
		if v := given.Get(flag); v.Given() {
			inv.Settings[flag] = v.Bool()
		}
	}
	if v := given.Get("sync"); v.Given() {
		inv.Settings["sync"] = v.OneOf(contract.SyncAlways)
	}
	for _, key := range fixed {
		switch v := given.Get(key); {
		case v.Given() && key == "subjects" && v.IsList():
			inv.Settings[key] = contract.SubjectList(l.familyList(v.Items()))
		case v.Given() && key == "sources" && v.IsList():
			inv.Settings[key] = contract.SourceList(declaredList(v, l.c.Resources, "resource"))
		case v.Given():
			v.OneOf("none")
			inv.Settings[key] = nil
		}
	}
}
