package space

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/apply/target"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/describe"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// userPlan compares the users that a policy lists with the roster.
type userPlan struct {
	*Rollout
	accounts map[string]*trust.Account       // by public key
	revoked  map[string][]jwt.RevocationList // by account: what the directory and the servers hold
	outdated map[string]bool                 // user keys whose full credential allows too much
	barred   map[string]string               // by key: the users who were revoked by hand
	items    []apply.Item
}

// planUsers decides who gets a credential and whose are revoked. It edits the roster, which is written only by Apply.
func (r *Rollout) planUsers() error {
	p := &userPlan{Rollout: r, accounts: map[string]*trust.Account{}, revoked: map[string][]jwt.RevocationList{}, outdated: map[string]bool{}}
	if err := p.read(); err != nil {
		return err
	}
	if !r.roster.InUse && r.old != nil && len(r.old.Users) > 0 && !r.req.Force {
		return exit.Refused(errors.New("users.json is missing, so the listed users' credentials cannot be revoked"), trust.LostRosterHint)
	}
	r.roster.InUse = r.roster.InUse || len(r.s.contract.Users) > 0
	p.reviewRoster()
	if r.s.contract.Users != nil {
		p.removeUnlisted()
	} else if n := len(r.roster.Admitted()); n > 0 {
		r.plan.Warn(apply.Note, apply.KindPolicy, r.s.name, describe.Count(n, "user")+" listed earlier: neither renewed nor revoked; users: {} revokes all")
	}
	for _, u := range r.s.contract.Users {
		if p.needsCredential(u) {
			r.due = append(r.due, u)
		}
	}
	p.revokeEnded()
	r.plan.Add(p.items...)
	return target.InTurn(r.tryIssuing, r.checkFiles)
}

func (p *userPlan) read() (err error) {
	s := p.s
	if s.dir == nil {
		p.roster = &trust.Roster{}
		return nil
	}
	if p.roster, err = s.dir.Roster(s.name); err != nil || len(p.roster.Users)+len(p.roster.Ended) == 0 {
		return err
	}
	for _, i := range s.edit.outdated {
		p.outdated[i.User] = true
	}
	for _, name := range s.topology.Accounts {
		acc, err := s.dir.Account(s.name, trust.AccountID(s.topology.Accounts, name))
		if errors.Is(err, trust.ErrNotFound) {
			continue
		} else if err != nil {
			return err
		}
		held, err := s.heldByServers(acc.Public)
		if err != nil {
			return err
		}
		p.accounts[acc.Public] = acc
		for _, token := range slices.Compact(append(held, acc.JWT)) {
			if claims, err := jwt.DecodeAccountClaims(token); err == nil { // planAccounts reports the others
				p.revoked[acc.Public] = append(p.revoked[acc.Public], claims.Revocations)
			}
		}
	}
	return nil
}

// reviewRoster notes what other programs revoked, and what the changed profiles do to credentials. It also runs for a policy without users.
func (p *userPlan) reviewRoster() {
	p.barred = map[string]string{}
	for _, name := range contract.SortedKeys(p.roster.Users) {
		m := p.roster.Users[name]
		newest := m.Newest()
		switch {
		case m.Revoked || slices.ContainsFunc(p.revoked[newest.Account], func(l jwt.RevocationList) bool { return isRevoked(l, newest) }):
			m.Revoked, p.barred[newest.User] = true, name
		case p.outdated[newest.User] && p.s.contract.Users == nil: // else it would look revoked by hand afterwards
			p.roster.End(name)
		case slices.ContainsFunc(p.plan.Reissue, func(r apply.Reissue) bool { return r.Profile == newest.Profile && !r.Ended }):
			m.Digest = ""
		}
	}
}

func (p *userPlan) say(mark string, effect apply.Effect, name, text string) {
	p.items = append(p.items, apply.Item{Mark: mark, Kind: apply.KindUser, Name: name, Text: text, Effect: effect})
}

// removeUnlisted leaves those who were revoked by hand on the roster, so that an older version of the policy does not let them in again.
func (p *userPlan) removeUnlisted() {
	gone := p.roster.Admitted()
	before := len(gone)
	for _, u := range p.s.contract.Users {
		delete(gone, u.Name)
	}
	byAlias := map[string]*trust.Member{}
	for _, m := range contract.Sorted(gone) {
		byAlias[cmp.Or(m.Newest().Alias, m.Newest().Name)] = m
	}
	for _, i := range p.issued {
		if m := byAlias[i.Name]; m != nil && m.Newest().User != i.User && !slices.Contains(p.s.dropped, i.Issuer) {
			p.say(apply.Look, apply.Note, i.Name, "a credential from mint goes on working: give the name to cotalctl revoke to end it")
		}
	}
	for _, name := range contract.SortedKeys(gone) {
		p.roster.End(name)
		p.say(apply.Remove, apply.Change, name, "revoked")
	}
	if 2*len(gone) > before {
		p.plan.Warn(apply.Revokes, apply.KindPolicy, p.s.name, fmt.Sprintf("takes out %d of %s", len(gone), describe.Count(before, "user")))
	}
}

// needsCredential plans one listed user.
func (p *userPlan) needsCredential(u contract.User) bool {
	m := p.roster.Users[u.Name]
	if other := p.barred[u.Key]; other != "" && (m == nil || m.Newest().User != u.Key) && !slices.Contains(p.req.Renew, u.Name) {
		p.say(apply.Look, apply.Refused, u.Name, "refused: its key was revoked by hand as "+other+"; use another key, or give the name to --renew")
		return false
	}
	if m == nil {
		p.say(apply.Add, apply.Change, u.Name, "")
		return true
	}
	reason := p.whyReplaced(u, m)
	if slices.Contains(p.req.Renew, u.Name) || slices.Contains(p.req.Renew, u.Profile) && (!m.Revoked || p.req.Force) {
		if reason = "--renew"; m.Revoked {
			reason += ", although it was revoked by hand"
		}
	} else if m.Revoked {
		p.say(apply.Look, apply.Note, u.Name, "revoked by hand: stays out until you give the name to --renew")
		return false
	}
	if reason != "" {
		p.roster.End(u.Name)
		p.say(apply.Look, apply.Change, u.Name, "new credential, and the old one ends: "+reason)
		return true
	}
	if reason = p.whyRenewed(u, m); reason != "" {
		p.say(apply.Add, apply.Change, u.Name, "renewed: "+reason)
	}
	return reason != ""
}

// whyReplaced is why a user's credential must stop working, or "".
func (p *userPlan) whyReplaced(u contract.User, m *trust.Member) string {
	newest := m.Newest()
	switch acc := p.accounts[newest.Account]; {
	case (u.Key == "") != (m.Seed != nil) || u.Key != "" && u.Key != newest.User:
		return "another key"
	case !maps.Equal(u.Values, m.Values):
		return "other parameters"
	case acc == nil || !acc.Claims.SigningKeys.Contains(newest.Issuer) || slices.Contains(p.s.dropped, newest.Issuer):
		return "its signing key is gone"
	case p.outdated[newest.User]:
		return "it holds the old grants"
	}
	return ""
}

// whyRenewed is why a user gets a further credential for the same key, or "".
func (p *userPlan) whyRenewed(u contract.User, m *trust.Member) string {
	switch newest := m.Newest(); {
	case p.s.env.Now().Unix() > m.RenewAt:
		return "less than a third of the lifetime is left"
	case m.Digest == "":
		return "the profile changed"
	case !p.recorded(newest.Issuer) && newest.Issuer != p.accounts[newest.Account].Signing:
		return "the account has a new signing key"
	}
	if text, err := target.ReadFile(p.fileOf(u)); err != nil || digest(text) != m.Digest {
		return "the file is missing or out of date"
	}
	return ""
}

// revokeEnded revokes every ended credential that its account still admits, also those that a killed run left.
func (p *userPlan) revokeEnded() {
	ended := slices.Clone(p.roster.Ended)
	for _, m := range contract.Sorted(p.roster.Users) {
		if m.Revoked {
			ended = append(ended, m.Issued...)
		}
	}
	told := map[string]bool{}
	for _, item := range p.items {
		told[item.Name] = told[item.Name] || item.Effect == apply.Change
	}
	for _, i := range ended {
		acc := p.accounts[i.Account]
		if acc == nil || i.Expires < p.s.env.Now().Unix() || !acc.Claims.SigningKeys.Contains(i.Issuer) ||
			slices.Contains(p.s.dropped, i.Issuer) || isRevoked(acc.Claims.Revocations, i) {
			continue
		}
		p.s.edit.outdated = append(p.s.edit.outdated, i)
		if !told[i.Name] {
			p.say(apply.Remove, apply.Repair, i.Name, "revoked")
		}
	}
}
