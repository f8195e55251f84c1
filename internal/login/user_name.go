package login

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

const principalTag = "principal"

// Principal returns the template that names a profile's users. That is the derived value "principal", if it is also a tag.
func Principal(p *contract.Profile) (contract.Template, bool) {
	for _, d := range p.Derive {
		if d.Name == principalTag && slices.Contains(p.Tags, principalTag) {
			return d.Text, true
		}
	}
	return contract.Template{}, false
}

// UserName returns the user's [Principal] if there is one. Otherwise it joins the profile and its tag values, as in web.alice.
func UserName(p *contract.Profile, tags []string) string {
	parts, keys := []string{p.Name}, p.Tags
	named := slices.ContainsFunc(tags, func(tag string) bool { return strings.HasPrefix(tag, principalTag+":") })
	if _, ok := Principal(p); ok && named {
		parts, keys = nil, []string{principalTag}
	}
	for _, key := range keys {
		for _, tag := range tags {
			if value, ok := strings.CutPrefix(tag, key+":"); ok {
				parts = append(parts, value)
			}
		}
	}
	return strings.Join(parts, ".")
}

// CanName reports whether the rule could admit a login with the given name. It returns true if the name cannot be split into parameters.
func (r *Rule) CanName(name string) bool {
	if _, derived := Principal(r.Profile); derived {
		return true
	}
	parts := strings.Split(name, ".")
	if parts[0] != r.Profile.Name || len(r.Profile.Tags) == 0 {
		return name == r.Profile.Name
	}
	if len(parts) != 1+len(r.Profile.Tags) {
		return true
	}
	for i, tag := range r.Profile.Tags {
		switch value := r.Params[tag].(type) {
		case string:
			if value != parts[i+1] {
				return false
			}
		case Template:
			if _, ok := value.split(parts[i+1]); !ok {
				return false
			}
		}
	}
	return true
}

// OwnRow returns the rule's first required row for a name such as web.alice. It returns false unless the name alone determines the row's
// key and no other name shares that key.
func (r *Rule) OwnRow(name string) (Ref, bool) {
	if len(r.Must) == 0 || len(r.Must[0].Key.Claims) == 0 {
		return Ref{}, false
	}
	first := r.Must[0]
	for _, tag := range r.Profile.Tags {
		t, _ := r.Params[tag].(Template)
		for _, claim := range t.Claims {
			if !slices.ContainsFunc(first.Key.Claims, func(p Path) bool { return slices.Equal(p, claim) }) {
				return Ref{}, false
			}
		}
	}
	key, err := filler{rule: r, claims: r.claimsIn(name)}.key(first.Key)
	return Ref{first.Resource, key}, err == nil
}

// RowsOf returns the [Rule.OwnRow] of each rule that has one for a name.
func (r *Rules) RowsOf(name string) (refs []Ref) {
	for _, rule := range r.List {
		if ref, own := rule.OwnRow(name); own && !slices.Contains(refs, ref) {
			refs = append(refs, ref)
		}
	}
	return refs
}

// claimsIn is the inverse of [UserName] for a profile without a derived principal. It returns nil if the rule cannot produce the name.
func (r *Rule) claimsIn(name string) (claims map[string]any) {
	parts := strings.Split(name, ".")
	if _, derived := Principal(r.Profile); derived || parts[0] != r.Profile.Name || len(parts) != 1+len(r.Profile.Tags) {
		return nil
	}
	for i, tag := range r.Profile.Tags {
		t, ok := r.Params[tag].(Template)
		if !ok {
			t = Template{Texts: []string{fmt.Sprint(r.Params[tag])}}
		}
		values, ok := t.split(parts[i+1])
		if !ok {
			return nil
		}
		for k, p := range t.Claims {
			if _, encoded := p.Plain(); encoded {
				claims = p.Put(claims, tokenForm(values[k]))
			} else {
				claims = p.Put(claims, values[k])
			}
		}
	}
	return claims
}

// Produces is a stricter [Rule.CanName]: each part of the name must also be a value that its parameter can get.
func (r *Rule) Produces(name string) bool {
	if _, derived := Principal(r.Profile); derived || !r.CanName(name) {
		return derived
	}
	if slices.ContainsFunc(r.Profile.Tags, r.variesInLength) {
		return true
	}
	parts := strings.Split(name, ".")[1:]
	if len(parts) != len(r.Profile.Tags) {
		return false
	}
	for i, tag := range r.Profile.Tags {
		if compile.CheckGrammar(r.Profile.TypeOf(tag).Grammar, parts[i]) != nil {
			return false
		}
		if t, filled := r.Params[tag].(Template); filled && !t.decodes(parts[i]) {
			return false
		}
	}
	return true
}

// variesInLength reports whether a tag may add no token to a name, or several.
func (r *Rule) variesInLength(tag string) bool {
	t := r.Profile.TypeOf(tag)
	return r.Params[tag] == nil || t == nil || t.Kind != contract.TypeScalar || t.Grammar.Dotted
}

// decodes reports whether each part of a text that "|token" has filled is the encoding of something.
func (t Template) decodes(text string) bool {
	values, _ := t.split(text)
	for i, value := range values {
		_, encoded := t.Claims[i].Plain()
		if _, valid := subject.Decode(value); encoded && !valid {
			return false
		}
	}
	return true
}

// NameOfID returns the name that the rule gives to a person, if text ends in their id as the issuer sends it. Otherwise it returns "".
func (r *Rule) NameOfID(text string) string {
	tags := r.Profile.Tags
	parts := strings.SplitN(text, ".", len(tags)+1)
	if len(tags) == 0 || len(parts) <= len(tags) {
		return ""
	}
	t, _ := r.Params[tags[len(tags)-1]].(Template)
	if len(t.Claims) != 1 {
		return ""
	}
	name := subject.NameOfID(text, strings.Join(parts[:len(tags)], ".")+"."+t.Texts[0], t.Texts[1])
	if _, encoded := t.Claims[0].Plain(); encoded && r.Produces(name) {
		return name
	}
	return ""
}
