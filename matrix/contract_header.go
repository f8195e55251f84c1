package matrix

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/profiles"
)

const spaceName = "space"

var (
	contractName = lazy.Regexp(`^[a-z][a-z0-9.-]{0,63}$`)
	versionText  = lazy.Regexp(`^[0-9]+\.[0-9]+(\.[0-9]+)?$`)
	dateText     = lazy.Regexp(`^[0-9]{4}-[0-9]{2}-[0-9]{2}$`)
)

// header reads the sections of contract.yaml that do not depend on resources or profiles.
func (l *loader) header(m source.Map) {
	l.c.Name = matching(m.Need("contract"), contractName(), `a name such as "orders-v1"`)
	l.types.Strict, l.defaultInbox = m.Get("strict").Bool(), m.Get("inbox")
	l.c.Strict = l.types.Strict
	for _, item := range m.Get("succeeds").Items() {
		l.c.Succeeds = append(l.c.Succeeds, matching(item, contractName(), `a name such as "orders-v1"`))
	}
	l.origin(m.Get("origin"))
	l.baseParts(m.Get("base"))
	doc := l.stated(m, "document").Map("title", "version", "date", "superseded-by", "table")
	l.c.Table = doc.Get("table").Strings()
	l.c.Document = contract.Document{Title: cmp.Or(doc.Need("title").Text(), l.c.Name), Version: doc.Need("version").Text(),
		Date: matching(doc.Need("date"), dateText(), `a date such as "2026-01-31"`)}
	l.c.Document.SupersededBy = matching(doc.Get("superseded-by"), contractName(), `a name such as "orders-v2"`)
	l.broker(m.Get("broker"))
	l.grammars(m.Get("grammars"))
	l.defaultGrammar(spaceName)
	if l.asks(partConnID) {
		l.types.ConnID = l.defaultGrammar(profiles.ConnID)
	}
	l.symbols(m.Get("subjects"))
	l.placement(l.stated(m, "topologies"), m.Get("accounts"))
	l.thirdParty(m.Get("third-party"))
	l.kinds(m.Get("kinds"))
	l.residuals(l.stated(m, "residuals"))
	l.choices(m.Get("settings"))
}

// defaultGrammar adds a grammar from the base contract, unless the contract declares one of that name.
func (l *loader) defaultGrammar(name string) *contract.Grammar {
	if l.c.Grammars[name] == nil {
		l.c.Grammars[name] = l.builtinGrammar(name)
	}
	return l.c.Grammars[name]
}

// broker reads the contract's requirements on the server. The base contract supplies the defaults.
func (l *loader) broker(n source.Node) {
	keys := []string{"floor", "hardened", "max_control_line", "max_payload", "margin"}
	broker, defaults := n.Map(keys...), l.builtin("broker").Map(keys...)
	get := func(key string) source.Node { return cmp.Or(broker.Get(key), defaults.Get(key)) }
	l.c.Broker = contract.Broker{Floor: matching(get("floor"), versionText(), `a version such as "2.12"`),
		Hardened:       matching(get("hardened"), versionText(), `a version such as "2.15.3"`),
		MaxControlLine: int(get("max_control_line").Int(512, math.MaxInt32)), Margin: contract.DefaultMargin}
	if n := broker.Get("margin"); n.Given() {
		l.c.Broker.Margin = int(n.Int(0, math.MaxInt32))
	}
	if n := cmp.Or(broker.Get("max_control_line"), broker.Get("margin")); l.c.Broker.MaxControlLine > 0 && l.c.Broker.MostGate() <= 0 {
		n.Reject(fmt.Sprintf("max_control_line %d leaves no room for a credential; it must exceed the margin of %d plus the %d bytes of a client",
			l.c.Broker.MaxControlLine, l.c.Broker.Margin, contract.ConnectOverhead), "")
	}
	if n := broker.Get("max_payload"); n.Given() {
		l.c.Broker.MaxPayload = int(n.Int(512, math.MaxInt32))
	}
}

// gates refuses a profile's gate (its limit on JWT size) if a credential of that size could not connect. §13.9: "the policy gate MUST be
// the tighter of the two".
func (l *loader) gates() {
	most := l.c.Broker.MostGate()
	for _, p := range sorted.Values(l.c.Profiles) {
		if p.Gate > most && most > 0 && p.Overlay == l.overlay {
			l.fail(p.Pos, "",
				fmt.Sprintf("gate of profile %s must be at most %d, not %d: max_control_line %d less the margin of %d and the %d bytes of a client", p.Name,
					most, p.Gate, l.c.Broker.MaxControlLine, l.c.Broker.Margin, contract.ConnectOverhead),
				"lower the gate, or raise max_control_line in the contract and on every server")
		}
	}
}

func (l *loader) grammars(n source.Node) {
	for _, f := range n.Fields() {
		if id(f, l.c.Grammars, "grammar") {
			g := profiles.Grammar(f.Name, f.Value)
			g.Pos, l.c.Grammars[f.Name] = f.Key.Pos(), g
		}
	}
}

// symbols reads the subject prefixes. Each may use the space and earlier prefixes.
func (l *loader) symbols(n source.Node) {
	for _, f := range n.Fields() {
		if f.Name == spaceName {
			f.Key.Reject(`symbol "space" would hide the space's name; use another name`, "")
			continue
		}
		t, ok := profiles.Template(f.Value)
		if !id(f, l.symbolAt, "symbol") || !ok {
			continue
		}
		l.symbolAt[f.Name] = f.Key.Pos()
		e := l.spaceEnv()
		l.checkSubject(f.Value, t, e)
		l.c.Symbols[f.Name], l.symbolText[f.Name] = t, e.samples(t)
	}
}

func (l *loader) residuals(n source.Node) {
	for _, f := range n.Fields() {
		if id(f, l.c.Residuals, "residual") {
			l.c.Residuals[f.Name] = l.residual(f)
		}
	}
}

func (l *loader) residual(f source.Field) *contract.Residual {
	m := f.Value.Map("who", "can", "bound", "covers", "warn", "reaches", "deputy", "probe", "cite")
	r := &contract.Residual{ID: f.Name, Pos: f.Key.Pos(), Who: m.Need("who").Text(), Can: m.Need("can").Text(),
		Bound: m.Need("bound").Text(), Covers: checkCodes(m.Get("covers")), Warn: l.declaredTopologies(m.Get("warn")),
		Deputy: knownList(m.Get("deputy"), contract.DeputyClasses(), "deputy class"),
		Probe:  knownList(m.Get("probe"), contract.ProbeActions(), "probe action"), Cite: profiles.Cite(m.Get("cite"))}
	for _, item := range m.Get("reaches").Items() {
		if t, ok := profiles.Template(item); ok {
			r.Reaches = append(r.Reaches, t)
			l.later(func() { l.checkSubject(item, t, l.spaceEnv()) })
		}
	}
	return r
}

// checkCodes reads codes of generic audit checks. It validates only their form, because the loader cannot import the audit.
func checkCodes(n source.Node) []string {
	var out []string
	for _, item := range n.Items() {
		out = append(out, matching(item, checkCode(), `a code of a generic check, such as "A014"`))
	}
	return out
}

// choices reads the settings that are chosen when a space is provisioned.
func (l *loader) choices(n source.Node) {
	for _, f := range n.Fields() {
		if !id(f, l.c.Settings, "setting") {
			continue
		}
		m := f.Value.Map("default", "values", "cite")
		c := &contract.Choice{Name: f.Name, Pos: f.Key.Pos(), Values: map[string]map[string]string{}, Cite: profiles.Cite(m.Get("cite"))}
		var first []string
		for i, v := range m.Need("values").Fields() {
			names := l.choiceValues(v, f.Name)
			keys := sorted.Keys(names)
			if i == 0 {
				first = keys
			} else if !slices.Equal(first, keys) {
				v.Value.Reject(fmt.Sprintf("choice %q must bind the same names as the first choice (%s), not %s", v.Name, strings.Join(first, ", "),
					strings.Join(keys, ", ")), "")
			}
			c.Values[v.Name] = names
		}
		c.Default = declared(m.Need("default"), c.Values, "choice")
		l.c.Settings[f.Name] = c
	}
}

func (l *loader) choiceValues(v source.Field, setting string) map[string]string {
	names := map[string]string{}
	for _, e := range v.Value.Fields() {
		if !contract.IsName(e.Name) {
			e.Key.Reject(fmt.Sprintf("name %q is not valid; use a letter, then letters, digits, '-' or '_'", e.Name), "")
			continue
		}
		if owner, taken := l.bound[e.Name]; taken && owner != setting {
			e.Key.Reject(fmt.Sprintf("name %q is already bound by setting %q", e.Name, owner), "")
		} else if l.taken[e.Name] {
			e.Key.Reject(fmt.Sprintf("name %q is already used by the templates of %s", e.Name, l.c.Base.Name), "")
		}
		l.bound[e.Name] = setting
		names[e.Name] = e.Value.Text()
	}
	return names
}
