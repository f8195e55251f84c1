package compile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

func (b *binder) member(t *contract.Type, name, path string) *value {
	k, ok := b.c.Kinds[name]
	if ok && t.Within.Holds(k) {
		return &value{text: name, kind: k, grammar: k.Grammar}
	}
	var names []string
	for _, k := range sorted.Values(b.c.Kinds) {
		if t.Within.Holds(k) {
			names = append(names, k.Name)
		}
	}
	b.fail(path, misfit(name, "is not a member of "+t.Of, "one of "+strings.Join(names, ", ")), "")
	return nil
}

// subtree binds a pattern for keys of a resource. It must lie within one allowed record kind, and overlap no kind that is not allowed.
func (b *binder) subtree(t *contract.Type, text, path string) *value {
	p, err := subject.ParseStrict(text)
	if err != nil {
		b.fail(path, misfit(text, "is not a subject pattern", "tokens, * and a final >"), "")
		return nil
	}
	within := t.Within == nil
	for _, k := range sorted.Values(b.c.Kinds) {
		forbidden := !k.Admitted(t)
		for _, tree := range kindTrees(k) {
			switch {
			case forbidden && subject.Overlaps(tree, p):
				b.fail(path, misfit(text, "reaches kind "+k.Name, "a subtree outside it"), "allowed: "+b.allowedTrees(t))
				return nil
			case !forbidden && subject.Covers(tree, p):
				if within = true; !b.own(t, k, p, path) {
					return nil
				}
			}
		}
	}
	if !within {
		b.fail(path, misfit(text, "lies in no allowed kind", "a subtree of one allowed kind"), "allowed: "+b.allowedTrees(t))
		return nil
	}
	return textValue(text)
}

// kindTrees returns patterns that cover every key of a record kind, with its spec and status keys: the literal prefix and all below it. Nothing
// narrower is safe, because a row decides how many tokens a placeholder has.
func kindTrees(k *contract.Kind) []subject.Pattern {
	literal, whole := "", true
	for _, part := range k.Key.Parts {
		if part.Path != nil {
			whole = false
			break
		}
		literal += part.Lit
	}
	if whole {
		return []subject.Pattern{subject.Pattern(literal), subject.Pattern(literal + ".>")}
	}
	return []subject.Pattern{subject.Pattern(literal[:strings.LastIndexByte(literal, '.')+1] + ">")}
}

// own checks that a subtree of keys belongs to the user. At each placeholder that t.Own lists, the subtree must have the user's own
// value or be too short to match a key. A profile without that parameter acts on behalf of other users and is exempt.
func (b *binder) own(t *contract.Type, k *contract.Kind, p subject.Pattern, path string) bool {
	got, certain := p.Tokens(), true
	for i, token := range k.Tokens() {
		name := strings.Trim(token, "{}")
		g := b.c.Grammars[name]
		certain = certain && (name == token || g != nil && (!g.Dotted || g.AsToken != nil))
		if name == token || !slices.Contains(t.Own, name) || !b.declares(name) || i >= len(got) && got[len(got)-1] != ">" {
			continue
		}
		mine := b.holderValue(name)
		if certain && i < len(got) && mine != "" && (got[i] == mine || b.holes[got[i]].Type != nil) {
			continue
		}
		b.fail(path, misfit(string(p), "reaches beyond the holder's own "+k.Name, quote(b.ownTree(t, k))),
			"use the user's own "+strings.Join(t.Own, ", "))
		return false
	}
	return true
}

// holderValue returns the value that the user being compiled has for a parameter, or "".
func (b *binder) holderValue(name string) string {
	for _, p := range b.params {
		if p.Name != name {
			continue
		}
		if text, ok := b.input.Values[name].(string); ok {
			return text
		}
		text, _ := b.fallback(p).(string)
		return text
	}
	return ""
}

func (b *binder) declares(name string) bool {
	return slices.ContainsFunc(b.params, func(p *contract.Param) bool { return p.Name == name })
}

// ownTree returns the widest subtree of a kind's keys that belongs to the user being compiled.
func (b *binder) ownTree(t *contract.Type, k *contract.Kind) string {
	var tokens []string
	last := 0
	for i, token := range k.Tokens() {
		name := strings.Trim(token, "{}")
		switch v := b.holderValue(name); {
		case name == token:
			tokens = append(tokens, token)
		case !slices.Contains(t.Own, name):
			tokens = append(tokens, "*")
		default:
			tokens, last = append(tokens, cmp.Or(v, "<"+name+">")), i
		}
	}
	return strings.Join(tokens[:last+1], ".") + ".>"
}

// allowedTrees lists, for a hint, one covering pattern for each kind that t allows.
func (b *binder) allowedTrees(t *contract.Type) string {
	var out []string
	for _, k := range sorted.Values(b.c.Kinds) {
		if k.Admitted(t) {
			trees := kindTrees(k)
			out = append(out, string(trees[len(trees)-1]))
		}
	}
	return strings.Join(out, ", ")
}
