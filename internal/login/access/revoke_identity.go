package access

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Subject is an identity that is now refused under every name.
type Subject struct {
	Identity string   `json:"identity"`              // as ISSUER/SUBJECT
	Names    []string `json:"other_names,omitempty"` // with which it was seen
}

// bind finds the identities behind r.Name. entries are those that are revoked for it.
func (s *Session) bind(r *Revocation, connected, closed []Identity, entries []login.Ref) {
	seen := slices.Concat(connected, closed)
	renames := loader.FormerNames(s.Rules.Contract)
	for i, h := range seen {
		if renames.Of(h.Name) == r.Name {
			seen[i].Name = r.Name
		}
	}
	r.isSeen = hasLogin(seen, r.Name)
	named, isIdentity := s.readIdentity(r.Name)
	if s.NameOnly && !isIdentity {
		return
	}
	keys := sorted.Set(slice.Map(entries, func(ref login.Ref) string { return ref.Resource + ":" + ref.Key }))
	candidates := []issuer.Identity{named}
	if !isIdentity {
		candidates = s.identitiesOf(r.Name, seen)
	}
	if len(candidates) == 0 {
		r.NameOnly = "no server remembers a login with this name, and the name does not tell its subject"
	}
	connectionsOf := func(id issuer.Identity) []Identity {
		return slice.Filter(seen, func(h Identity) bool { return h.who.Is(id) })
	}
	for _, id := range candidates {
		if why := s.sharedBy(r.Name, id, connectionsOf(id)); why != "" { // a name with any identity would count as covered
			r.NameOnly = id.String() + " " + why
			return
		}
	}
	for _, id := range candidates {
		own := connectionsOf(id)
		others := slice.Filter(own, func(h Identity) bool { return h.Name != r.Name })
		bound := login.Bind(s.Rules, r.Name, id, keys)
		if len(entries) == 0 && s.isFleeting(r.Name) { // under no rules is the name enough
			bound.Rules = ""
		}
		r.bound = append(r.bound, bound)
		r.Subjects = append(r.Subjects, Subject{Identity: id.String(), Names: sorted.Set(slice.Map(others, func(h Identity) string { return h.Name }))})
		r.isSeen = r.isSeen || isIdentity && (len(own) > 0 || s.isBearer(id))
		r.hasOtherName = r.hasOtherName || bound.Rules == "" || len(others) > len(admittedBy(entries, others))
	}
}

// isFleeting reports whether a name belongs to one connection or token, and never returns.
func (s *Session) isFleeting(name string) bool {
	_, isIdentity := s.readIdentity(name)
	return !isIdentity && slices.ContainsFunc(s.rulesFor(name), login.NamesEachLogin)
}

// bindOwners finds the identities whose own entries are revoked by their keys.
func (s *Session) bindOwners(r *Revocation, connected []Identity, entries []login.Ref) {
	for _, entry := range entries {
		var owners []issuer.Identity
		for _, rule := range s.Rules.Granting() {
			id, known := login.OwnerOf(s.Rules, rule, entry)
			if id = s.withSecret(id); known && id.Source != "" && !s.NameOnly { // an issuer of bearers may have none of that name
				owners = slice.AppendNew(owners, id)
			}
		}
		if len(owners) == 0 && !s.NameOnly {
			r.NameOnly = "the key " + entry.Key + " does not tell a subject"
		}
		for _, id := range owners {
			r.bound = append(r.bound, login.Bind(s.Rules, id.String(), id, []string{entry.Resource + ":" + entry.Key}))
			r.Subjects = append(r.Subjects, Subject{Identity: id.String()})
		}
	}
	own := slice.Filter(connected, r.isBound)
	r.hasOtherName = len(own) > len(admittedBy(entries, own))
}

func (r *Revocation) isBound(h Identity) bool {
	return slices.ContainsFunc(r.bound, func(bound issuer.Revocation) bool { return bound.Is(h.who) })
}

// readIdentity reads ISSUER/SUBJECT.
func (s *Session) readIdentity(text string) (id issuer.Identity, is bool) {
	provider, sub, _ := strings.Cut(text, "/")
	if sub == "" || !slices.ContainsFunc(s.Rules.Issuers, func(is identity.Issuer) bool { return is.Name == provider }) {
		return id, false
	}
	id = login.IdentityOf(s.Rules, provider, sub)
	id.Subject = issuer.EncodeSubject(sub)
	return s.withSecret(id), true
}

// identitiesOf returns the static bearers that get a name, and the subjects that were seen with it. At an issuer where none was, it takes
// the subject that the name spells.
func (s *Session) identitiesOf(name string, seen []Identity) (all []issuer.Identity) {
	all = slices.Clone(s.bearers()[name])
	for _, h := range seen {
		isKnown := func(other issuer.Identity) bool { return other.Is(h.who) }
		if h.Name == name && h.who.Subject != "" && !slices.ContainsFunc(all, isKnown) {
			all = append(all, s.withSecret(h.who))
		}
	}
	certain := slice.Group(all, func(id issuer.Identity) string { return id.Issuer })
	for _, rule := range s.rulesFor(name) {
		id, known := login.IdentityBehind(s.Rules, rule, name)
		switch {
		case known && certain[id.Issuer] == nil:
			all = slice.AppendNew(all, id)
		case !known && len(certain) == 0 && rule.Kind != identity.Bearers: // the name may be that of any subject
			return nil
		}
	}
	return all
}

func (s *Session) isBearer(id issuer.Identity) bool {
	return slices.ContainsFunc(s.Rules.Issuers, func(is identity.Issuer) bool { return is.Name == id.Issuer && is.Kind == identity.Bearers })
}

// withSecret completes the identity of a static bearer, whose tag has no source.
func (s *Session) withSecret(id issuer.Identity) issuer.Identity {
	for _, provider := range s.Rules.Issuers {
		for _, bearer := range provider.Bearers {
			if whole := login.BearerIdentity(provider.Name, bearer); id.Source == "" && whole.Is(id) {
				return whole
			}
		}
	}
	return id
}

// sharedBy says why an identity stands for more than the one who has a name, or returns "". To refuse it would lock out the others.
// own are its connections.
func (s *Session) sharedBy(name string, id issuer.Identity, own []Identity) string {
	rules := slice.Filter(s.rulesFor(name), func(rule *login.Rule) bool { return rule.Issuer == id.Issuer })
	if s.isBearer(id) || name == id.String() {
		return ""
	}
	if slices.ContainsFunc(rules, namesBy(claimsOfParts...)) {
		return "is shared by several actors or pods"
	}
	if slices.ContainsFunc(rules, login.NamesEachLogin) { // its other names tell nothing
		return ""
	}
	for _, underOneRule := range sorted.Values(slice.Group(own, func(h Identity) string { return h.version })) {
		names := sorted.Set(slice.Map(underOneRule, func(h Identity) string { return h.Name }))
		at := slices.Index(names, name)
		rule := s.ruleOf(underOneRule[0].version)
		isOnePerson := rule != nil && namesBy("sub")(rule)
		if at >= 0 && len(names) > 1 && !isOnePerson {
			return "has also logged in as " + names[(at+1)%len(names)]
		}
	}
	return ""
}

// namesBy returns the test of whether a rule puts one of some claims into its names.
func namesBy(claims ...string) func(*login.Rule) bool {
	return func(rule *login.Rule) bool {
		return slices.ContainsFunc(login.NamingClaims(rule), func(p login.Path) bool { return slices.Contains(claims, p[0]) })
	}
}

// claimsOfParts tell apart those who act for one subject: the actor of RFC 8693, and the pod of a service account.
var claimsOfParts = []string{"act", "pod", "kubernetes.io"}

// closedWait bounds the search among closed connections, because the revocation waits for it.
const closedWait = time.Second

// closed lists the connections that the servers still remember, as far as they answer.
func (s *Session) closed(ctx context.Context) (all []Identity) {
	const stateClosed = 1
	ctx, cancel := context.WithTimeout(ctx, 2*closedWait)
	defer cancel()
	for _, l := range s.brokers.Links() {
		servers := census.Audience{Conn: l.Pusher, Servers: l.Servers, Wait: closedWait}
		for _, account := range sorted.Keys(s.accounts) {
			options := map[string]any{"auth": true, "state": stateClosed}
			conns, _ := servers.Connections(ctx, "$SYS.REQ.ACCOUNT."+account+".CONNZ", options) // without them, only the name is revoked
			for _, c := range slice.Filter(conns, func(c census.Connection) bool { return c.JWT == "" }) {
				all = append(all, s.holderOf(evict.Conn{Account: account, User: c.User, Tags: c.Tags}))
			}
		}
	}
	return all
}
