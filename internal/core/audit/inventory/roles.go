package inventory

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Roles returns a stand-in for each scoped signing key, and each account's default permissions, that no valid user of the input has.
// Such users are often signed at run time, and are in no file. Where a template takes a value from the user, the stand-in has a
// placeholder such as {name}.
func (e *Estate) Roles(now time.Time) (roles []*User) {
	system := e.systemKeys()
	for _, a := range e.Current() {
		if a.At.File == "" { // it is known, but not in the input
			continue
		}
		if a.Defaults != nil && !slices.ContainsFunc(a.Users, func(u *User) bool { return u.inherits && !u.Ended(now) }) {
			u := standIn(a, "default permissions")
			u.Name = a.Name + " " + u.Label // as the audit names them
			u.May = a.Defaults
			roles = append(roles, u)
		}
		for _, scope := range a.idleScopes(now) {
			u := standIn(a, "role "+problem.Redact(cmp.Or(scope.Role, scope.Key)))
			u.JWT = placeholderClaims(a.JWT, scope)
			u.May = NewPowers(u.inherit(a.JWT))
			u.Types = scope.Template.AllowedConnectionTypes
			u.Servers = slice.Filter(e.Servers, func(s *Server) bool { return s.Trusts(a) })
			u.May = u.effectivePowers(system)
			if len(u.Expansion.Refused) == 0 {
				roles = append(roles, u)
			}
		}
	}
	return roles
}

func standIn(a *Account, label string) *User {
	return &User{Origin: Origin{Name: label + " (account " + a.Label + ")", At: a.At, Server: a.Server}, Label: label, Account: a, Role: true}
}

// idleScopes returns the scopes of the account that no valid user of the input has.
func (a *Account) idleScopes(now time.Time) (idle []*jwt.UserScope) {
	if a.JWT == nil {
		return nil
	}
	used := map[*jwt.UserScope]bool{}
	for _, u := range a.Users {
		showsAll := u.Expansion != nil && len(u.Expansion.Dropped) == 0 // a user who lacks a tag has only a part of the template
		used[u.Scope] = used[u.Scope] || showsAll && !u.Ended(now)
	}
	for _, key := range sorted.Values(a.JWT.SigningKeys) {
		if scope, ok := key.(*jwt.UserScope); ok && !used[scope] {
			idle = append(idle, scope)
		}
	}
	return idle
}

// placeholderClaims returns a user of a scope that has every tag of the template.
func placeholderClaims(account *jwt.AccountClaims, scope *jwt.UserScope) *jwt.UserClaims {
	c := &jwt.UserClaims{ClaimsData: jwt.ClaimsData{Name: "{name}", Subject: "{key}", Issuer: scope.Key}}
	c.IssuerAccount = account.Subject
	x := &Expansion{user: c, account: account}
	t := scope.Template
	for _, entry := range slices.Concat(t.Pub.Allow, t.Pub.Deny, t.Sub.Allow, t.Sub.Deny) {
		for _, op := range Mustache().FindAllString(entry, -1) {
			if _, tag, _ := x.values(entry, op); tag != "" {
				c.Tags.Add(tag + ":{" + nonWord().ReplaceAllString(tag, "_") + "}")
			}
		}
	}
	return c
}

var (
	nonWord     = lazy.Regexp(`\W`)
	placeholder = lazy.Regexp(`\{\w+\}`)
)

// Widest returns what the users of a role could do together. A placeholder becomes a wildcard. Where that would say too much, in the first
// token or beside other text, it becomes each of the words that fits.
func (p *Powers) Widest(words []string) *Powers {
	widest := *p
	for _, dir := range subject.Dirs {
		list := widest.List(dir)
		list.Deny = slice.Filter(list.Deny, func(e subject.Entry) bool { return !placeholder().MatchString(e.String()) })
		list.Allow = nil
		for _, e := range p.List(dir).Allow {
			for _, pattern := range instances(e.Pattern, words) {
				list.Allow = append(list.Allow, subject.Entry{Pattern: subject.Pattern(pattern), Queue: e.Queue})
			}
		}
	}
	return &widest
}

func instances(p subject.Pattern, words []string) []string {
	patterns := []string{""}
	for i, token := range p.Tokens() {
		choices := []string{token}
		if fixed := placeholder().Split(token, -1); len(fixed) > 1 {
			choices = append(choices, slice.Filter(words, func(word string) bool {
				return subject.IsToken(word) && strings.HasPrefix(word, fixed[0]) && strings.HasSuffix(word, fixed[len(fixed)-1])
			})...)
			if i > 0 && strings.Join(fixed, "") == "" || len(patterns)*len(choices) > MaxExpansions {
				choices = []string{"*"}
			}
		}
		var longer []string
		for _, start := range patterns {
			for _, choice := range choices {
				longer = append(longer, strings.TrimPrefix(start+"."+choice, "."))
			}
		}
		patterns = longer
	}
	return patterns
}
