package login

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// Decide returns the grant for an identity on a connection. Every error is an [*identity.Refusal]. The first matching rule decides: if its
// values are invalid, no later rule is tried.
func (r *Rules) Decide(id *identity.Identity, conn Connection, now time.Time) (*Grant, error) {
	rule, err := r.Match(id)
	if err != nil {
		return nil, err
	}
	start := now.Truncate(time.Second) // a JWT counts whole seconds
	ttl := rule.Longest()
	if !id.Expires.IsZero() {
		ttl = min(ttl, id.Expires.Sub(start))
	}
	if ttl < time.Second {
		return nil, &identity.Refusal{Reason: Expired, Detail: "the identity expired at " + id.Expires.UTC().Format(time.RFC3339),
			Hint: "get a new token, and compare the clocks of the issuer and this machine"}
	}
	g, err := r.Apply(rule, id.Claims, conn)
	if err != nil {
		return nil, err
	}
	if err := r.checkRevoked(id, &g); err != nil {
		return nil, err
	}
	if r.Barred != nil && r.Barred(id.Claims) {
		return nil, &identity.Refusal{Reason: ByRule, Detail: "the credential of user " + g.Name + " is revoked"}
	}
	g.TTL = ttl.Truncate(time.Second)
	g.Expires = start.Add(g.TTL)
	return &g, nil
}

// Apply returns what a rule grants for the claims. It ignores the rule's conditions and sets no lifetime.
func (r *Rules) Apply(rule *Rule, claims map[string]any, conn Connection) (g Grant, err error) {
	in := compile.Input{Values: map[string]any{compile.SpaceParam: r.Space}, Pos: map[string]problem.Pos{}, UserKey: conn.UserKey}
	for _, name := range sorted.Keys(rule.Params) {
		if in.Values[name], err = (filler{rule, name, claims}).fill(rule.Params[name]); err != nil {
			return g, rule.refuse(BadClaim, err)
		}
	}
	if rule.ClientID {
		if r.ChosenID != nil {
			conn.User = r.ChosenID(claims, conn)
		}
		param := InboxParam(rule.Profile)
		if err := checkClientID(param, conn.User); err != nil {
			return g, rule.refuse(BadConnection, err)
		}
		in.Values[param.Name] = conn.User
	}
	needs, err := rule.needs(claims)
	if err != nil {
		return g, rule.refuse(BadClaim, err)
	}
	g, err = r.cachedGrant(rule, in, rule.rowTags(needs))
	g.Needs = needs
	return g, err
}

// checkClientID never quotes the value: clients put secrets into the user name by mistake.
func checkClientID(param *contract.Param, id string) error {
	problem := &problem.Problem{Hint: "connect with a new random id as the user name: it becomes " + param.Name}
	if err := compile.CheckGrammar(param.Type.Grammar, id); err != nil {
		problem.What = fmt.Sprintf("connect.user (%d bytes) does not meet the rule for an inbox id: %s", len(id), err.Want)
		return problem
	}
	if nkeys.IsValidPublicUserKey(id) {
		problem.What = "connect.user cannot be a user's public key, because that could be the inbox of a minted credential"
		return problem
	}
	return nil
}

// refuse turns err into a refusal. It keeps only the first problem, so that the log line stays short.
func (r *Rule) refuse(reason string, err error) error {
	if all, ok := errors.AsType[problem.Problems](err); ok {
		err = all[0]
	}
	hint := ""
	if p := (*problem.Problem)(nil); errors.As(err, &p) && p.Kind != problem.Missing { // the hint for a missing value names command-line flags
		hint = p.Hint
		if hint != "" && p.Kind == problem.Grammar {
			hint += "; or " + anyFitHint
		}
	}
	return &identity.Refusal{Reason: reason, Detail: "rule " + r.ID + ": " + problem.Redact(err.Error()),
		Hint: cmp.Or(hint, "correct the claim at the issuer, or the rule at "+r.Pos.String())}
}

// SampleConnection returns a made-up client for a dry run. Its id is as long as the grammar admits.
func (r *Rule) SampleConnection() Connection {
	if !r.ClientID {
		return Connection{}
	}
	const variant = 123456789 // differs from all other generated values
	return Connection{User: compile.LongestText(InboxParam(r.Profile).Type.Grammar, variant)}
}
