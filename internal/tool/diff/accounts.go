package diff

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

func (s *Side) operator(op *inventory.Operator) {
	p := s.party(identity{kind: "operator", name: op.JWT.Subject}, op.Name)
	p.validity(&op.JWT.ClaimsData, s.now)
	p.unknownKeys(op.Origin)
	for _, key := range op.JWT.SigningKeys {
		p.grant("key", "signs accounts with "+key)
	}
	if !op.JWT.StrictSigningKeyUsage {
		p.note(fact{kind: "key", text: "accepts signatures of identity keys", usual: true})
	}
	p.setting("the system account", op.JWT.SystemAccount)
}

func (p *party) unknownKeys(o inventory.Origin) {
	if o.UnknownSum != "" {
		p.setting("an unknown key ("+textfmt.Some(o.UnknownFields, 3)+")", o.UnknownSum)
	}
}

// signedAccount adds one JWT of an account. If several JWTs were issued in the same second, a server may use any of them, so a revocation
// counts only if all have it.
func (s *Side) signedAccount(a, newest *inventory.Account, known map[string]*inventory.Account) {
	c := a.JWT
	p := s.party(identity{kind: "account", name: c.Subject}, a.Name)
	p.account(a, known)
	p.validity(&c.ClaimsData, s.now)
	p.unknownKeys(a.Origin)
	revoked := jwt.RevocationList{}
	for key, at := range newest.JWT.Revocations {
		for _, other := range newest.SameSecond {
			at = min(at, other.JWT.Revocations[key])
		}
		revoked[key] = at
	}
	p.revocations("credentials", revoked)
	for _, x := range a.Exports {
		p.revocations("tokens for "+string(x.Subject), x.JWT.Revocations)
	}
	p.setting("the auth callout", c.Authorization)
	p.setting("message tracing", c.Trace)
	p.setting("cluster_traffic", a.OwnTraffic)
	p.messageLimits(c.Limits.NatsLimits)
	p.limit("connections", c.Limits.Conn == 0)
	p.limit("leaf node connections", c.Limits.LeafNodeConn == 0)
	var problems jwt.ValidationResults
	if c.Validate(&problems); a.Operator != nil && !problems.IsBlocking(false) {
		p.note(fact{kind: "key", text: "has a valid JWT of a known operator", key: "valid", usual: true})
	}
	if !c.Limits.DisallowBearer {
		p.note(fact{kind: "connection", text: "accepts bearer JWTs", usual: true})
	}
	defaults := s.party(identity{kind: "defaults", account: c.Subject}, "defaults of "+a.Name)
	defaults.may(cmp.Or(a.Defaults, &inventory.Powers{}))
	for _, key := range slices.Sorted(slices.Values(c.SigningKeys.Keys())) {
		if scope, ok := c.SigningKeys[key].(*jwt.UserScope); ok {
			s.party(identity{kind: "key", name: key, account: c.Subject}, "role "+cmp.Or(scope.Role, key)+" ("+a.Name+")").template(&scope.Template, c)
		} else {
			p.grant("key", "signs users with any permissions with "+key)
		}
	}
}

// template adds the permissions of a scoped signing key. A template function such as {{name()}} can expand to any text, so if one is used,
// removing a deny counts as a gain wherever an allow might reach it.
func (p *party) template(t *jwt.UserPermissionLimits, account *jwt.AccountClaims) {
	may := inventory.NewPowers(t.Permissions)
	p.may(may)
	p.terms(inventory.TermsIn(t))
	p.setting("an entry of the template", may.Ignored)
	for i, list := range []jwt.Permission{t.Pub, t.Sub} {
		dir, entries := subject.Dirs[i], slices.Concat(list.Allow, list.Deny)
		for g := range may.Allows(dir) {
			p.reach = append(p.reach, anyExpansion(dir, string(g.Wide())))
		}
		for _, deny := range list.Deny {
			if slices.ContainsFunc(entries, inventory.Mustache().MatchString) {
				p.note(fact{kind: "deny", text: "denies " + dir.Verb() + " " + deny, key: dir.Verb() + deny, effect: closes,
					guards: anyExpansion(dir, deny)})
			}
		}
		for j, entry := range entries {
			for _, fill := range inventory.AccountFills(entry, account) {
				f := fact{kind: "key", text: "has " + fill.Value + " for " + fill.Op + " in " + dir.Verb() + " " + entry}
				if f.key, f.guards = f.text, anyExpansion(dir, entry); j >= len(list.Allow) {
					f.effect = decides // a new value lets in the users that were refused for lack of one
				}
				p.note(f)
			}
		}
	}
}

// anyExpansion returns a pattern that covers every subject that an entry of a template can become, with the direction as its first token.
func anyExpansion(dir subject.Dir, entry string) subject.Pattern {
	entry, _, _ = strings.Cut(entry, " ")
	if fixed, _, open := strings.Cut(entry, "{{"); open {
		entry = fixed[:strings.LastIndex(fixed, ".")+1] + ">"
	}
	return inventory.Pattern(dir.String() + "." + entry)
}

func (p *party) revocations(what string, list jwt.RevocationList) {
	for _, key := range sorted.Keys(list) {
		p.note(fact{kind: "revocation", effect: closes, key: what, extent: inventory.Pattern(key), level: list[key],
			text: fmt.Sprintf("revokes %s of %s issued until %s", what, key, timeText(list[key]))})
	}
}

// account adds the facts that JWT accounts and configured accounts have in common. known maps public keys to JWT accounts.
func (p *party) account(a *inventory.Account, known map[string]*inventory.Account) {
	if a.System {
		p.grant("account", "is the system account")
	}
	if !a.NoJetStream {
		p.note(fact{kind: "jetstream", text: "may have JetStream", usual: true})
	}
	for _, x := range a.Exports {
		p.export(x)
		p.restriction(x, a.Exports)
	}
	for _, in := range a.Imports {
		p.imports(in, known[in.From])
	}
	p.mappings(a)
}
