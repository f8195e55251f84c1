package checks

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var scopedChecks = []*Check{{
	Code: "A046", Severity: Note, Title: "a signing key without a scope can issue any permission", Cite: "jwt/v2 SigningKeys",
	Account: ofAccountJWT(unscopedKeys),
	Why:     "Anyone with such a key can issue any user of the account. A scoped key issues only users with the permissions of its template.",
	Fix:     "give the key a scope if it issues one kind of user, and keep the others offline",
	Limits:  "The account's own key can always sign users without a scope. A scope does not restrict the values of tags (A049).",
}, {
	Code: "A048", Severity: Error, Title: "a scope's template loses entries", Cite: fact("templates-can-lose-entries"),
	User: ofScoped(lostEntries), Account: ofAccountJWT(badTemplates),
	Why: "In a list that contains a template, the server cannot use a queue entry, or an entry whose tag the user lacks. It drops such an " +
		"allow, and refuses the login for such a deny. An unknown template function also fails the login.",
	Fix:    "keep queue entries out of a list that contains a template, and give each user every tag that its scope names",
	Limits: "Missing tags are found only for the users that were given.",
}, {
	Code: "A049", Severity: Error, Title: "a tag or name puts wildcards or tokens into a template",
	Cite: fact("tags-and-names-can-contain-wildcards"), User: ofScoped(injected),
	Why: "The server inserts tags and names into a template without escaping, and the owner of the scoped key chooses them. A wildcard " +
		"or template in a value widens the entry. A dot in a value shifts the tokens that follow, and is only a warning.",
	Fix:    "revoke the user, and check tag values wherever users of the key are issued",
	Limits: "Another tenant's name is a valid value, and passes. The other checks examine the user with the values inserted.",
}, {
	Code: "A050", Severity: Warning, Title: "tags with several values multiply in a template",
	Cite: fact("a-template-expands-once-for-each-tag-value"), User: ofScoped(multiplied),
	Why: "Two tags with several values in one entry grant every combination, although often only some pairs are meant. If a list " +
		"expands to more than 4,096 subjects, the server refuses the user, and the finding is an error.",
	Fix:    "use at most one tag with several values in an entry",
	Limits: "The same template function twice in one entry does not multiply, and is not reported.",
}, {
	Code: "A051", Severity: Error, Title: "a user of a scoped key has permissions or limits of its own", Cite: fact("scoped-signing-keys"),
	User:   ownPermissions,
	Why:    "The server refuses such a user, even if the limits are set to unlimited. If the key loses its scope, the user's own permissions apply.",
	Fix:    "issue it with empty permissions and limits: the server refuses it otherwise",
	Limits: "The other checks examine the user's own permissions, although it cannot log in today.",
}}

// ofScoped limits a check to users of a scoped signing key, and passes it the tag rules of the user's profile.
func ofScoped(check func(*inventory.User, map[string]*compile.TagRule) []Hit) func(*Context, *inventory.User) []Hit {
	return func(ctx *Context, u *inventory.User) []Hit {
		if u.Expansion == nil {
			return nil
		}
		return check(u, ctx.Contract.TagRules(u))
	}
}

func unscopedKeys(_ *Context, a *inventory.Account) (hits []Hit) {
	for _, key := range sorted.Keys(a.JWT.SigningKeys) {
		first := hits == nil // provisioning creates one unscoped key, so the first is expected
		hits = append(hits, when(a.JWT.SigningKeys[key] == nil,
			Hit{Says: "the signing key " + key + " has no scope" + asProvisioned(a.Provisioned && first)})...)
	}
	return hits
}

func badTemplates(_ *Context, a *inventory.Account) (hits []Hit) {
	for _, key := range sorted.Values(a.JWT.SigningKeys) {
		scope, ok := key.(*jwt.UserScope)
		if !ok {
			continue
		}
		name, t := scope.Key, scope.Template
		if scope.Role != "" {
			name = strconv.Quote(scope.Role)
		}
		for i, list := range []jwt.StringList{t.Sub.Allow, t.Sub.Deny, t.Pub.Allow, t.Pub.Deny} {
			for _, says := range templateFaults(list, i%2 == 1) {
				hits = append(hits, Hit{Subject: a.Name + " scope " + name, Says: says})
			}
		}
	}
	return hits
}

func templateFaults(list jwt.StringList, deny bool) (faults []string) {
	if !slices.ContainsFunc(list, inventory.Mustache().MatchString) {
		return nil
	}
	lost := "the broker drops this entry, because another of its list holds a template: "
	if deny {
		lost = "the broker refuses every user of the key, because this entry is no plain subject and another of its list holds a template: "
	}
	for _, entry := range list {
		if _, err := subject.Parse(inventory.Mustache().ReplaceAllString(entry, "x")); err != nil {
			faults = append(faults, lost+entry)
		}
		for _, op := range inventory.Mustache().FindAllString(entry, -1) {
			if err := inventory.CheckOp(entry, op); err != nil {
				faults = append(faults, "the broker refuses every user of the key: "+err.Error())
			}
		}
	}
	return faults
}

func lostEntries(u *inventory.User, rules map[string]*compile.TagRule) []Hit {
	hits := refusals(u, false)
	for _, d := range u.Expansion.Dropped {
		switch rule := rules[strings.ToLower(d.Tag)]; {
		case rule != nil && rule.Optional: // the row applies only to users that have the tag
		case d.Tag != "":
			hits = append(hits, Hit{Severity: Warning, Says: fmt.Sprintf("the user lacks the tag %q: the entry is dropped: %s", d.Tag, d.Entry)})
		case len(strings.Fields(d.Entry)) < 2: // badTemplates reports a queue entry once for all users
			hits = append(hits, Hit{Severity: Warning, Says: "an entry expands to an invalid subject for this user and is dropped: " + d.Entry,
				Was: "becomes no subject for this user: the entry is dropped: " + d.Entry})
		}
	}
	return hits
}

func refusals(u *inventory.User, tooMany bool) (hits []Hit) {
	for _, err := range u.Expansion.Refused {
		hits = append(hits, when(errors.Is(err, inventory.ErrTooMany) == tooMany,
			Hit{Severity: Error, LocksOut: true, Says: "the broker refuses the user: " + err.Error()})...)
	}
	return hits
}

// injected checks each tag value of a user against the profile's rule for that tag. Without a rule, the value must be one literal token.
func injected(u *inventory.User, rules map[string]*compile.TagRule) (hits []Hit) {
	for _, tag := range u.JWT.Tags {
		if name, value, _ := strings.Cut(tag, ":"); rules[name] != nil && !rules[name].Fits(value) {
			hits = append(hits, Hit{Says: fmt.Sprintf("the tag %s is %q, which does not fit %s", name, value, rules[name].About)})
		}
	}
	for _, f := range u.Expansion.Injected {
		if rules[strings.ToLower(f.Tag)] != nil && !strings.Contains(f.Op, "account-tag") {
			continue
		}
		severity, brings := Error, "a wildcard"
		if !strings.ContainsAny(f.Value, "*>") && !strings.Contains(f.Value, "{{") {
			severity, brings = errorIf(rules != nil, Warning), fmt.Sprintf("%d tokens", 1+strings.Count(f.Value, "."))
		}
		hits = append(hits, Hit{Severity: severity, Says: fmt.Sprintf("%s is %q for this user: it brings %s: %s", f.Op, f.Value, brings, f.Entry)})
	}
	return hits
}

func multiplied(u *inventory.User, _ map[string]*compile.TagRule) []Hit {
	hits := refusals(u, true)
	for _, p := range u.Expansion.Multiplied {
		hits = append(hits, Hit{Says: fmt.Sprintf("%d tags with several values each multiply to %d subjects: %s", p.Tags, p.Subjects, p.Entry)})
	}
	return hits
}

func ownPermissions(_ *Context, u *inventory.User) []Hit {
	return when(u.Scope != nil && u.Expansion == nil,
		Hit{LocksOut: true, Why: "its signing key has a scope, and it has permissions or limits of its own",
			Was: "its issuer has a scope: the broker refuses the user"})
}
