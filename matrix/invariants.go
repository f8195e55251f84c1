package matrix

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/profiles"
)

// maxRuleToken is the highest token index. It allows for an API prefix followed by a full subject.
const maxRuleToken = 2*maxSubjectTokens - 1

var (
	checkCode = lazy.Regexp(`^A[0-9]{3,4}$`)     // reserved for the generic checks
	ruleCode  = lazy.Regexp(`^[A-Z][0-9]{3,4}$`) // new codes of built-in contracts have four digits, which no released overlay can have taken
)

// ruleKind lists the keys that one kind of invariant requires and allows, besides the common keys of ruleKeys.
type ruleKind struct {
	need, may []string
	family    famUse
	oneOf     []string // at least one of these keys is required; each is also listed in may
}

// famUse says whether a kind takes "family" or "families".
type famUse int

const (
	noFamily famUse = iota
	mayFamily
	needFamily
)

// ruleKinds lists every kind of invariant.
var ruleKinds = map[string]ruleKind{
	contract.Confined:       {family: mayFamily, need: []string{"within"}, may: []string{"profiles", "direction", "exception"}},
	"deny-present":          {family: needFamily, need: []string{"profiles"}, may: []string{"direction", "account"}},
	"disjoint":              {need: []string{"between"}, may: []string{"by", "profiles"}},
	contract.ExclusiveRead:  {family: needFamily, need: []string{"by"}, may: []string{"queue", "exception"}},
	contract.ExclusiveWrite: {family: needFamily, need: []string{"by"}, may: []string{"exception"}},
	"identity-token":        {family: needFamily, need: []string{"tokens"}, may: []string{"by", "profiles", "direction", "exception"}},
	"lifetime":              {need: []string{"class"}, may: []string{"only", "max", "trust", "profiles"}, oneOf: []string{"only", "max", "trust"}},
	"never":                 {family: needFamily, may: []string{"profiles", "direction", "exception"}},
	"no-deputy":             {need: []string{"on"}, may: []string{"by", "profiles", "classes"}},
	"pinned-token":          {family: needFamily, may: []string{"token", "tokens", "by", "profiles", "direction", "exception"}, oneOf: []string{"token", "tokens"}},
	contract.Placement:      {family: mayFamily, need: []string{"account"}, may: []string{"on", "profiles", "direction"}, oneOf: []string{"on", "profiles", "family", "families"}},
	"queue-only":            {family: needFamily, need: []string{"queue"}, may: []string{"by", "profiles", "exception"}},
	"setting":               {need: []string{"on"}, may: []string{"settings", "protect", "min-age"}, oneOf: []string{"settings", "protect", "min-age"}},
	"size":                  {need: []string{"bytes"}, may: []string{"profiles"}},
	"verb-holders":          {need: []string{"by"}, may: []string{"verb", "verbs", "on", "profiles", "why", "exception"}, oneOf: []string{"verb", "verbs"}},
}

// ruleKeys returns the keys that a kind allows. For an unknown kind it returns the keys of all kinds, so that the only error is the kind.
func ruleKeys(kind string) []string {
	keys := []string{"code", "kind", "title", "severity", "cite", "topologies", "was"}
	add := func(k ruleKind) {
		for _, key := range slices.Concat(k.need, k.may) {
			keys = slice.AppendNew(keys, key)
		}
		if k.family != noFamily && !slices.Contains(keys, "family") {
			keys = append(keys, "family", "families")
		}
	}
	if k, known := ruleKinds[kind]; known {
		add(k)
		return keys
	}
	for _, name := range sorted.Keys(ruleKinds) {
		add(ruleKinds[name])
	}
	return keys
}

// invariants reads the audit rules of the contract, file by file.
func (l *loader) invariants(files []source.Node) {
	for _, file := range files {
		for _, item := range file.Items() {
			kind := item.Peek("kind")
			k := ruleKinds[kind]
			m := item.Map(ruleKeys(kind)...)
			inv := &contract.Invariant{Pos: item.Pos(), Overlay: l.overlay, Kind: m.Need("kind").OneOf(sorted.Keys(ruleKinds)...),
				Severity: m.Need("severity").OneOf("error", "warning", "note"), Cite: profiles.Cite(l.stated(m, "cite"))}
			m.Need("code")
			l.addInvariant(inv, m)
			for _, key := range k.need {
				m.Need(key)
			}
			someOf(m, k.oneOf)
			l.invariant(inv, m, k)
		}
	}
}

// addInvariant reads the codes of an invariant, and adds it to the contract.
func (l *loader) addInvariant(inv *contract.Invariant, m source.Map) {
	at := m.Node
	if n := m.Get("code"); n.Given() {
		at = n
		inv.Code = invariantCode(n)
	}
	if first, twice := l.ruleAt[inv.Code]; twice && inv.Code != "" {
		again(at, fmt.Sprintf("invariant code %s is used twice", inv.Code), "another code", first)
	}
	l.ruleAt[inv.Code] = at.Pos()
	for _, item := range m.Get("was").Items() {
		inv.Was = append(inv.Was, invariantCode(item))
	}
	l.c.Invariants = append(l.c.Invariants, inv)
}

func invariantCode(n source.Node) string {
	code := matching(n, ruleCode(), `a letter and three or four digits, such as "C101"`)
	if checkCode().MatchString(code) {
		n.Reject("code "+code+" is reserved for the generic checks", "use another letter, as in C101")
	}
	return code
}

// someOf reports an error if the map has none of the keys.
func someOf(m source.Map, keys []string) {
	if len(keys) > 0 && m.IsMap() && !slices.ContainsFunc(keys, func(key string) bool { return m.Get(key).Given() }) {
		m.Reject(fmt.Sprintf("missing key %q; write %s", keys[0], strings.Join(keys, " or ")), "")
	}
}

func (l *loader) invariant(inv *contract.Invariant, m source.Map, k ruleKind) {
	inv.Title, inv.Topologies = m.Get("title").Text(), l.declaredTopologies(m.Get("topologies"))
	inv.Families = l.families(m, k.family)
	inv.By = slices.Concat(declaredList(m.Get("by"), l.c.Profiles, "profile"), declaredList(m.Get("only"), l.c.Profiles, "profile"))
	inv.Profiles = l.selectProfiles(inv, m.Get("profiles"))
	inv.Direction = m.Get("direction").OneOf(contract.DirPublish, contract.DirSubscribe, contract.DirBoth)
	inv.Verb, inv.Verbs = m.Get("verb").OneOf(contract.VerbNames()...), verbList(m.Get("verbs"))
	inv.On = l.selectStores(inv, m.Get("on"))
	l.verbsOn(inv.AllVerbs(), m)
	inv.Class = m.Get("class").OneOf(contract.LifetimeOneShot, contract.LifetimeStanding, contract.LifetimeNone)
	inv.Classes = knownList(m.Get("classes"), contract.DeputyClasses(), "deputy class")
	inv.Max, inv.Trust = m.Get("max").Duration(), m.Get("trust").OneOf(trustNames...)
	if inv.Class == contract.LifetimeNone && m.Get("max").Given() {
		m.Get("max").Reject("max cannot be set for the lifetime class none, which never expires", "")
	}
	inv.Bytes = int(size(m.Get("bytes")))
	l.tokensOf(inv, m)
	l.queue(inv, m.Get("queue"))
	l.ruleParts(inv, m)
}

func (l *loader) families(m source.Map, use famUse) []contract.Template {
	one, many := m.Get("family"), m.Get("families")
	items := many.Items()
	switch {
	case use == noFamily:
		return nil
	case one.Given() && many.Given():
		many.Reject("family and families cannot be used together", "")
	case one.Given():
		items = []source.Node{one}
	case !many.Given() && use == needFamily:
		m.Reject(`missing key "family"; write family or families`, "")
	}
	return l.familyList(items)
}

// queue reads the required queue group: a template, or the index of a subject token.
func (l *loader) queue(inv *contract.Invariant, n source.Node) {
	inv.Queued = n.Given()
	switch {
	case !n.Given():
		return
	case n.IsMap():
		inv.Token = int(n.Map("token").Need("token").Int(0, maxRuleToken))
	default:
		t, ok := profiles.Template(n)
		if !ok {
			return
		}
		inv.Queue = t
		for _, path := range t.Paths() {
			if name := path[0]; !l.names()[name] {
				n.Undeclared(fmt.Sprintf("placeholder {%s}", name), "", source.Suggest(name, sorted.Keys(l.names())))
			}
		}
	}
}

// tokens reads a map from token index to parameter. One of the rule's profiles must declare the parameter.
func (l *loader) tokens(n source.Node, inv *contract.Invariant) map[int]string {
	out := map[int]string{}
	for _, f := range n.Fields() {
		i, err := strconv.Atoi(f.Name)
		if err != nil || i < 0 || i > maxRuleToken || strconv.Itoa(i) != f.Name {
			f.Key.Reject(fmt.Sprintf("a token index must be 0 to %d, not %q", maxRuleToken, f.Name), "")
			continue
		}
		name := f.Value.Text()
		if name != "" && !l.someProfileBinds(name, inv.Profiles) {
			f.Value.Undeclared(fmt.Sprintf("parameter %q", name), "a parameter of a profile that the rule is about"+inProfiles(slices.Clone(inv.Profiles)), "")
		}
		out[i] = name
	}
	return out
}

func (l *loader) someProfileBinds(name string, in []string) bool {
	for _, p := range l.c.Profiles {
		if len(in) > 0 && !slices.Contains(in, p.Name) {
			continue
		}
		if slices.ContainsFunc(p.Params, func(q *contract.Param) bool { return q.Name == name }) ||
			slices.ContainsFunc(p.Derive, func(d contract.Derive) bool { return d.Name == name }) {
			return true
		}
	}
	return name == spaceName
}
