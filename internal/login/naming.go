package login

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// IdentityBehind returns the identity to which a rule gives a name, if the name alone tells it.
func IdentityBehind(r *Rules, rule *Rule, name string) (id issuer.Identity, known bool) {
	if rule.Kind == identity.Bearers { // their claims are known
		return id, false
	}
	return identityWith(r, rule, rule.claimsIn(name))
}

// OwnerOf returns the identity that a rule admits by an entry, if the key of its first entry says nothing but the subject.
func OwnerOf(r *Rules, rule *Rule, entry Ref) (id issuer.Identity, known bool) {
	if len(rule.Must) == 0 || len(rule.Must[0].Key.Claims) != 1 || !rule.Must[0].Covers(entry) {
		return id, false
	}
	key := rule.Must[0].Key
	values, _ := key.split(entry.Key)
	var value any = values[0]
	if _, encoded := key.Claims[0].Plain(); encoded {
		value = tokenForm(values[0])
	}
	return identityWith(r, rule, key.Claims[0].Put(nil, value))
}

func identityWith(r *Rules, rule *Rule, claims map[string]any) (id issuer.Identity, known bool) {
	sub := claims["sub"]
	switch rule.Kind {
	case identity.Certificate:
		if cn := claims["cn"]; cn != nil {
			sub = cn
		}
	case identity.Kubernetes:
		namespace := plainText(claims["namespace"])
		account := plainText(claims["serviceaccount"])
		if namespace != "" && account != "" {
			sub = "system:serviceaccount:" + namespace + ":" + account
		}
	}
	id = IdentityOf(r, rule.Issuer, plainText(sub))
	if encoded, is := sub.(tokenForm); is { // it may be a hash
		id.Subject = string(encoded)
	}
	return id, id.Subject != ""
}

// plainText returns the text of a claim that was read from a name, or "" if it is not known.
func plainText(claim any) string {
	if encoded, is := claim.(tokenForm); is {
		text, _ := subject.Decode(string(encoded))
		return text
	}
	text, _ := claim.(string)
	return text
}

// NamingClaims returns the claims that go into the names of a rule's logins.
func NamingClaims(rule *Rule) (claims []Path) {
	for param, value := range rule.Params {
		if t, filled := value.(Template); filled && isInName(rule.Profile, param) {
			for _, claim := range t.Claims {
				plain, _ := claim.Plain()
				claims = append(claims, plain)
			}
		}
	}
	return claims
}

// NamesEachLogin reports whether a rule gives one person a new name with each connection or token, so that to refuse a name is no use.
func NamesEachLogin(rule *Rule) bool {
	isOfConnection := func(p *contract.Param) bool {
		return p.Default == contract.DefaultUserKey && rule.Params[p.Name] == nil && isInName(rule.Profile, p.Name)
	}
	isOfToken := func(p Path) bool {
		return slices.Contains([]string{"jti", "sid", "nonce", "uti", "session_state"}, p[0])
	}
	return slices.ContainsFunc(rule.Profile.Params, isOfConnection) || slices.ContainsFunc(NamingClaims(rule), isOfToken)
}

func isInName(p *contract.Profile, param string) bool {
	names := p.Tags
	if _, derived := Principal(p); derived {
		names = []string{principalTag}
	}
	carriers := []string{param} // it, and the derived values that have it
	for _, d := range p.Derive {
		mentions := func(name string) bool {
			return strings.Contains(d.Text.Source, "{"+name+"}") || strings.Contains(d.Text.Source, "{"+name+".")
		}
		if slices.ContainsFunc(carriers, mentions) {
			carriers = append(carriers, d.Name)
		}
	}
	return slices.ContainsFunc(carriers, func(name string) bool { return slices.Contains(names, name) })
}
