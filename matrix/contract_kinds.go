package matrix

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/profiles"
)

func (l *loader) kinds(n source.Node) {
	for _, f := range n.Fields() {
		if !l.kindName(f) {
			continue
		}
		m := f.Value.Map("key", "split", "never-deleted", "readable", "cite")
		k := &contract.Kind{Name: f.Name, Pos: f.Key.Pos(), Split: m.Get("split").Bool(), NeverDeleted: m.Get("never-deleted").Bool(),
			Readable: m.Get("readable").Bool(), Cite: profiles.Cite(m.Get("cite"))}
		k.Key, _ = profiles.Template(m.Need("key"))
		if l.overlay {
			l.thirdPartyKind(f, m, k)
		}
		l.c.Kinds[f.Name] = k
		l.kindAt[f.Name] = f.Key
		l.later(func() { l.kindKey(m.Get("key"), k.Key) })
	}
}

func (l *loader) kindName(f source.Field) bool {
	if l.overlay {
		return l.thirdPartyName(f)
	}
	return id(f, l.c.Kinds, "kind")
}

// kindKey checks the key template of a kind. Each placeholder must name a grammar, parameter, derived name or record field. Otherwise a
// misspelt placeholder would stay unbound, become "*" and widen a row.
func (l *loader) kindKey(n source.Node, key contract.Template) {
	for _, path := range key.Paths() {
		if name := strings.Join(path, "."); !l.names()[name] {
			n.Undeclared(fmt.Sprintf("placeholder {%s}", name), "a grammar, parameter, derived name or record field",
				source.Suggest(name, sorted.Keys(l.names())))
		}
	}
	if malformed(n, samplesOf(key)...) {
		return
	}
	for _, part := range key.Parts {
		if strings.ContainsAny(part.Lit, "*>") {
			n.Reject(fmt.Sprintf("key %q contains a wildcard; use only literal tokens and placeholders", key.Source),
				"use a placeholder, and unbound: \"*\" in the row")
			return
		}
	}
}

// thirdParty reads which record kinds an overlay of this contract may register.
func (l *loader) thirdParty(n source.Node) {
	if !n.Given() {
		return
	}
	m := n.Map("kinds").Need("kinds").Map("name", "where")
	name := declared(m.Need("name"), l.c.Grammars, "grammar")
	t := &contract.ThirdParty{Kinds: l.c.Grammars[name], Where: profiles.Flags(m.Get("where"))}
	if t.Kinds != nil && t.Kinds.AsToken == nil {
		m.Get("name").Reject(fmt.Sprintf("grammar %q cannot turn a name into one token; use a dotted grammar with as-token", name),
			"a kind is one token of subjects, names and keys")
	}
	l.c.ThirdParty = t
}

// thirdPartyName checks that a kind registered by an overlay has a reverse-DNS name, so that two parties cannot choose the same.
func (l *loader) thirdPartyName(f source.Field) bool {
	t := l.c.ThirdParty
	switch {
	case l.c.Kinds[f.Name] != nil:
		again(f.Key, fmt.Sprintf("kind %q is declared twice", f.Name), "another name", l.c.Kinds[f.Name].Pos)
	case t == nil || t.Kinds == nil:
		f.Key.Reject(fmt.Sprintf("kind %q: contract %s does not allow third-party kinds", f.Name, l.c.Base.Name), "its contract.yaml would need the key third-party")
	case !strings.Contains(f.Name, "."):
		f.Key.Reject(fmt.Sprintf("kind name %q is not reverse-DNS; use two or more labels joined by '.'", f.Name),
			"name it below a domain of your own, such as com.acme."+f.Name)
	case !fitsDotted(t.Kinds, f.Name):
		f.Key.Reject(fmt.Sprintf("kind name %q does not fit grammar %s; use %s joined by '.'%s", f.Name, t.Kinds.Name, t.Kinds.Source,
			atMost(t.Kinds.Max)), t.Kinds.Hint)
	default:
		return true
	}
	return false
}

func atMost(bytes int) string {
	if bytes == 0 {
		return ""
	}
	return fmt.Sprintf(", at most %d bytes", bytes)
}

func fitsDotted(g *contract.Grammar, name string) bool {
	if g.Token == nil || g.Max > 0 && len(name) > g.Max {
		return false
	}
	return !slices.ContainsFunc(strings.Split(name, "."), func(label string) bool { return !g.Token.MatchString(label) })
}

// thirdPartyKind checks a record kind that an overlay adds. Only the base's rows may grant it, so its flags must match them. Its key must
// begin with its own token.
func (l *loader) thirdPartyKind(f source.Field, m source.Map, k *contract.Kind) {
	k.ThirdParty, k.Grammar = true, l.c.ThirdParty.Kinds
	where := l.c.ThirdParty.Where
	for _, flag := range sorted.Keys(where) {
		if k.Has(map[string]bool{flag: where[flag]}) {
			continue
		}
		at := m.Get(flag)
		if !at.Given() {
			at = f.Key
		}
		at.Reject(fmt.Sprintf("kind %q must have %s: %t, because contract %s requires it of third-party kinds", k.Name, flag, where[flag], l.c.Base.Name),
			"no row of the base covers such a kind, and an overlay's rows may not")
	}
	if key, token := m.Get("key"), k.Token(); key.IsText() && k.Key.Source != token && !strings.HasPrefix(k.Key.Source, token+".") {
		key.Reject(fmt.Sprintf("key %q of kind %q must have %q as its first token", k.Key.Source, k.Name, token), "")
	}
}

// kindsApart checks that no two kinds share a key. Otherwise a grant on one kind would reach the other.
func (l *loader) kindsApart() {
	kinds := sorted.Values(l.c.Kinds)
	for i, a := range kinds {
		for _, b := range kinds[i+1:] {
			first, second := a, b // report the error at second: the overlay's kind, else the later one
			if a.ThirdParty != b.ThirdParty && a.ThirdParty || a.ThirdParty == b.ThirdParty && b.Pos.Compare(a.Pos) < 0 {
				first, second = b, a
			}
			if w, ok := l.sharedKey(a, b); ok {
				l.kindAt[second.Name].Reject(fmt.Sprintf("kinds %q and %q (%s) share the key %q; give each its own keys", second.Name, first.Name, first.Pos,
					w), "")
			}
		}
	}
}

func (l *loader) sharedKey(a, b *contract.Kind) (witness string, shared bool) {
	for _, x := range l.keysOf(a) {
		for _, y := range l.keysOf(b) {
			if hit, ok := subject.Intersect(x, y); ok {
				return hit.Witness(), true
			}
		}
	}
	return "", false
}

// keysOf returns patterns that cover every key of a kind, including its spec and status halves. A placeholder becomes "*" if its grammar
// guarantees one token, and ">" otherwise. An overlay's kind owns the whole tree below its token.
func (l *loader) keysOf(k *contract.Kind) []subject.Pattern {
	if k.ThirdParty {
		return []subject.Pattern{subject.Pattern(k.Token()), subject.Pattern(k.Token() + ".>")}
	}
	var b strings.Builder
	for _, part := range k.Key.Parts {
		if part.Path == nil {
			b.WriteString(part.Lit)
			continue
		}
		g := l.c.Grammars[part.Path[0]]
		if len(part.Path) > 1 || g == nil || g.Dotted && g.AsToken == nil {
			return patterns(b.String() + ">")
		}
		b.WriteString("*")
	}
	if k.Split {
		return patterns(b.String() + ".*")
	}
	return patterns(b.String())
}

// patterns converts text to a pattern, widening each token that contains a wildcard to that wildcard. It returns nil for an invalid
// subject, which is reported where it is declared.
func patterns(text string) []subject.Pattern {
	tokens := strings.Split(text, ".")
	for i, t := range tokens {
		switch {
		case strings.HasSuffix(t, ">"):
			tokens[i] = ">"
		case strings.Contains(t, "*"):
			tokens[i] = "*"
		}
	}
	p, err := subject.ParseStrict(strings.Join(tokens, "."))
	if err != nil {
		return nil
	}
	return []subject.Pattern{p}
}

// names returns every name that a template of the contract can bind.
func (l *loader) names() map[string]bool {
	out := map[string]bool{spaceName: true}
	add := func(params []*contract.Param) {
		for _, p := range params {
			out[p.Name] = true
		}
	}
	for name := range l.c.Grammars {
		out[name] = true
	}
	for _, r := range l.c.Records {
		add(r.Fields)
		for _, fields := range r.Cases {
			add(fields)
		}
	}
	for _, p := range l.c.Profiles {
		add(p.Params)
		for _, d := range p.Derive {
			out[d.Name] = true
		}
	}
	return out
}
