package diff

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/found"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// describes returns the policy of a side that has nothing else, if that says which logins of a target its users have.
func (s *Side) describes() *contract.Contract {
	if len(s.contracts) != 1 || len(s.Files) > 0 {
		return nil
	}
	c := s.contracts[0]
	if len(contract.AsFound(c)) == 0 && !slices.ContainsFunc(c.Users, func(u contract.User) bool { return u.Login != "" }) {
		return nil
	}
	return c
}

// isTarget reports whether a side is something other than policies.
func (s *Side) isTarget() bool { return s.files != nil && (len(s.Files) > 0 || len(s.contracts) == 0) }

// byLogin returns the two sides reduced to their users' access, if one is a policy that describes the other. Exports, limits and the
// like stay in the target, so the policy says nothing about them.
func byLogin(old, next *Side) (*Side, *Side) {
	if c := next.describes(); c != nil && old.isTarget() {
		return old.usersFor(c), next.usersOf(c)
	}
	if c := old.describes(); c != nil && next.isTarget() {
		listed := old.usersOf(c)
		return listed, next.usersFor(c).withOpenedPorts(c, listed)
	}
	return old, next
}

// withOpenedPorts adds the ports that may have opened because a login of the policy is gone. Without its last login, a port admits
// everybody, or the logins of the client port. A policy does not say which ports were open before.
func (s *Side) withOpenedPorts(c *contract.Contract, listed *Side) *Side {
	gone := slice.Filter(listed.parties, func(p *party) bool { return s.byID[p.identity] == nil })
	leafGone := slices.ContainsFunc(contract.AsFound(c), func(f contract.Found) bool {
		return strings.HasPrefix(f.Login, inventory.LeafPrefix) && slices.ContainsFunc(gone, func(p *party) bool { return p.name == f.Name })
	})
	for _, server := range s.servers {
		var opened party
		if len(gone) > 0 {
			opened.findings(server, "A060")
		}
		if port := server.Listener("leafnodes"); leafGone && port != nil && len(port.Logins) == 0 {
			opened.grant("server", "the leafnodes port accepts the logins of the client port")
		}
		if opened.facts != nil {
			p := s.party(identity{kind: "server", name: server.At.File}, "a port without logins")
			p.facts = append(p.facts, opened.facts...)
		}
	}
	return s
}

// Described compares the users of a target with a policy that describes them, as [Compare] does for their files.
func Described(c *contract.Contract, e *inventory.Estate, now time.Time) *Report {
	target := &Side{now: now, files: e, servers: e.Servers}
	return Compare(target.usersFor(c), target.usersOf(c))
}

// usersOf returns the users of a policy.
func (s *Side) usersOf(c *contract.Contract) *Side {
	out := newSide(s.now)
	out.Unknown = s.Unknown
	for _, f := range contract.AsFound(c) {
		out.login(f.Name, f.Account, inventory.FoundPowers(f.Access), f.Terms).namedIn(f.Roles)
	}
	for _, u := range c.Users {
		p := c.Profiles[u.Profile]
		account := c.Topologies[0].Account(p.Name, p.Home)
		may, _, err := apply.Grants(c, p, account, u.Values, "")
		if !out.fail(err) {
			out.login(u.Name, account, inventory.NewPowers(may), contract.Terms{ConnectionTypes: p.ConnectionTypes(), SourceNetworks: p.SourceNetworks})
		}
	}
	return out
}

// usersFor returns the users of a target, under the names that a policy has for them.
func (s *Side) usersFor(c *contract.Contract) *Side {
	out := newSide(s.now)
	out.servers = s.servers
	users, _, err := found.Read(s.files, s.now)
	out.fail(err)
	logins := contract.LoginsOf(c)
	homes := map[string]string{}
	recorded := map[string]contract.Terms{}
	described := map[string]*contract.User{}
	for _, f := range contract.AsFound(c) {
		described[f.Name] = &f.User
		homes[f.Profile] = f.Account
		recorded[f.Name] = f.Terms
	}
	for _, p := range apply.Profiles(c) {
		homes[p.Name] = c.Topologies[0].Account(p.Name, p.Home)
	}
	for _, u := range users {
		name, account := u.Name, u.Home
		listed := logins.User(u.Names...)
		if listed == nil && u.WrittenFor(c) { // apply has made its login before it went back to as found
			listed = described[u.Names[len(u.Names)-1]]
		}
		if listed != nil {
			name = listed.Name
			if u.In(homes[listed.Profile]) {
				account = homes[listed.Profile]
			}
		}
		terms := contract.Terms{ConnectionTypes: u.Access.ConnectionTypes, SourceNetworks: u.Access.SourceNetworks} // apply compares the rest
		if was, asFound := recorded[name]; asFound {
			terms = u.Access.Against(was, s.now)
		}
		if u.Applied == nil || !u.Applied.Own {
			out.login(name, account, u.May, terms).namedIn(u.Access.Roles)
		}
	}
	return out
}

func (s *Side) login(name, account string, may *inventory.Powers, terms contract.Terms) *party {
	p := s.party(identity{kind: "login", name: name, account: account}, name)
	p.may(may)
	p.facts = append(p.facts, statedTerms(terms, s.now)...)
	return p
}

// statedTerms returns the facts for terms as a policy has them, with a lifetime in place of an expiry.
func statedTerms(t contract.Terms, now time.Time) []fact {
	var p party
	p.terms(t)
	if t.NoPassword {
		p.note(fact{kind: "connection", text: "logs in without a password", key: "password", usual: true})
	}
	p.start(t.NotBefore, now)
	p.lifetime(t.Lifetime)
	return p.facts
}

// termsOf returns the terms that a profile gives to its users.
func termsOf(p *contract.Profile) contract.Terms {
	t := contract.LoginTerms(p)
	if contract.CeilingOf(p) == nil {
		t.MaxSubscriptions = nil
	}
	if p.Lifetime.Class != contract.LifetimeNone {
		t.Lifetime = max(p.Lifetime.Default, p.Lifetime.Max)
	}
	return t
}

// responses adds the allow_responses of a profile's ceiling, if it has that.
func (p *party) responses(of *contract.Profile) {
	if ceiling := contract.CeilingOf(of); ceiling != nil && ceiling.Responses {
		p.responds()
		p.responseLimits(ceiling.ResponseLimits)
	}
}

func (p *party) responseLimits(l contract.ResponseLimits) {
	limit := func(key string, most int64) {
		if most < 0 {
			most = math.MaxInt64
		}
		p.note(fact{kind: "responses", text: "allow_responses: " + l.String(), key: key, level: most, usual: true})
	}
	limit("max", int64(cmp.Or(l.MaxMsgs, 1)))
	limit("expires", int64(cmp.Or(l.Expires, contract.ResponseTime)))
}

// tightens reports whether a party is a profile that old has as found, and that is now below a ceiling. Its users show what changes.
func (s *Side) tightens(old *Side, id identity) bool {
	c := s.policies[id.file]
	tightened := id.kind == "profile" && c != nil && contract.IsTightened(c, c.Profiles[id.name])
	return tightened && contract.FoundProfile(old.policies[id.file], id.name) != nil
}

// lifetime adds how long credentials last; 0 is for ever.
func (p *party) lifetime(most time.Duration) {
	f := fact{kind: "lifetime", text: "credentials last up to " + most.String(), level: int64(most), usual: true}
	if most == 0 {
		f.text = "never expires"
		f.level = math.MaxInt64
	}
	p.note(f)
}

func (p *party) namedIn(settings []string) {
	for _, setting := range settings {
		p.grant("login", "is named in "+setting)
	}
}

// foundUsers adds the users as found, for the comparison with another version of the policy.
func (c placed) foundUsers() {
	for _, f := range contract.AsFound(c.Contract.Contract) {
		p := c.party("user", f.Name, f.Account)
		p.setting("its key", f.Key)
		p.loginIs(f.Login)
		p.namedIn(f.Roles)
		p.may(inventory.FoundPowers(f.Access))
		if f.Responses {
			p.responseLimits(f.ResponseLimits)
		}
		p.asFound = true
		p.login = statedTerms(f.Terms, c.side.now)
	}
}

func (p *party) loginIs(login string) {
	if login != "" {
		p.grant("login", "has the login "+login)
	}
}
