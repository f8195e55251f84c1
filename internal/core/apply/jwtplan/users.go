package jwtplan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// userPlan compares the users that a policy lists with the roster.
type userPlan struct {
	*Planner
	outdated map[string]bool   // user keys whose full credential allows too much
	barred   map[string]string // names of the users revoked by hand, by user key
	takenOff map[string]bool   // names of the users that this run takes off the roster
	items    []apply.Item
}

// KeepUnrevoked puts listed users back on the roster if a killed run removed them without revoking them. Call it before PlanUsers.
func (r *Planner) KeepUnrevoked() {
	for _, u := range r.Req.Policy.Users {
		m := r.Roster.Leaving[u.Name]
		delete(r.Roster.Leaving, u.Name)
		if m == nil || len(m.Issued) == 0 || r.Accounts[m.Newest().Account].Revokes(m.Newest()) {
			continue
		}
		r.Roster.Users[u.Name] = m
		r.Roster.Ended = slices.DeleteFunc(r.Roster.Ended, func(i keydir.Issued) bool {
			return slices.ContainsFunc(m.Issued, func(own keydir.Issued) bool { return own.User == i.User && own.IssuedAt == i.IssuedAt })
		})
		r.Plan.Warn(apply.Repair, apply.KindUser, u.Name, "the last run stopped before it revoked this user")
	}
}

// PlanUsers decides who gets a credential and whose are revoked. It edits the roster, which the target writes.
func (r *Planner) PlanUsers() error {
	p := &userPlan{Planner: r, outdated: map[string]bool{}, takenOff: map[string]bool{}}
	for _, i := range r.Revoke {
		p.outdated[i.User] = true
	}
	r.Roster.InUse = r.Roster.InUse || len(r.Req.Policy.Users) > 0
	p.reviewRoster()
	if r.Req.Checking {
		r.Plan.Listed = Listed(r.Roster, r.Req.Policy)
	}
	if r.Req.Policy.Users != nil {
		p.removeUnlisted()
	} else if n := len(r.Roster.Admitted()); n > 0 {
		r.Plan.NoteUnlisted(n)
	}
	for _, u := range r.Req.Policy.Users {
		if p.needsCredential(u) {
			r.due = append(r.due, u)
		}
	}
	p.revokeEnded()
	p.noteLogins()
	r.Plan.Add(p.items...)
	return target.InTurn(r.tryIssuing, r.checkFiles)
}

// noteLogins tells the log which credentials stop working, and which listed users have none.
func (p *userPlan) noteLogins() {
	logins := &p.Plan.Logins
	logins.Barred = slice.Filter(sorted.Keys(p.Roster.Users), func(name string) bool { return p.Roster.Users[name].Revoked })
	listed := slice.Group(p.Roster.Records(), func(i keydir.Issued) string { return i.User })
	for _, i := range append(p.Credentials(func(i keydir.Issued) bool { return slices.Contains(p.Dropped, i.Issuer) }), p.Revoke...) {
		login := changelog.LoginOf(i)
		login.Listed = listed[i.User] != nil
		logins.Ended = append(logins.Ended, login)
	}
}

// Listed returns the users of a roster, without the revoked ones that the policy no longer has.
func Listed(r *keydir.Roster, policy *contract.Contract) (users []apply.Listed) {
	inPolicy := slice.Group(policy.Users, func(u contract.User) string { return u.Name })
	for _, name := range sorted.Keys(r.Users) {
		newest := r.Users[name].Newest()
		removed := policy.Profiles[newest.Profile] == nil || policy.Users != nil && inPolicy[name] == nil
		if r.Users[name].Revoked && removed {
			continue
		}
		users = append(users, apply.Listed{Name: name, Profile: newest.Profile, IssuedAt: newest.IssuedAt, Expires: newest.Expires,
			Revoked: r.Users[name].Revoked})
	}
	return users
}

// reviewRoster records revocations by other programs, and the effect of changed profiles on credentials. It also runs for a policy without
// users.
func (p *userPlan) reviewRoster() {
	p.barred = map[string]string{}
	for _, name := range sorted.Keys(p.Roster.Users) {
		m := p.Roster.Users[name]
		newest := m.Newest()
		switch {
		case m.Revoked || p.Accounts[newest.Account].Revokes(newest):
			m.Revoked, p.barred[newest.User] = true, name
		case p.outdated[newest.User] && p.Req.Policy.Users == nil: // otherwise a later run would assume that it was revoked by hand
			p.Roster.End(name)
		case slices.ContainsFunc(p.Plan.Reissue, func(r apply.Reissue) bool { return r.Profile == newest.Profile && !r.Ended }):
			m.Digest = ""
		}
	}
}

func (p *userPlan) say(mark string, effect apply.Effect, name, text string) {
	p.items = append(p.items, apply.Item{Mark: mark, Kind: apply.KindUser, Name: name, Text: text, Effect: effect})
}

// takeOff marks a user's credentials for revocation. If they may have leaked, they stay marked even if the run is killed.
func (p *userPlan) takeOff(name string) {
	p.takenOff[name] = true
	if p.Altered[name] || slices.Contains(p.Req.Renew, name) || slices.Contains(p.Req.Renew, p.Roster.Users[name].Newest().Profile) {
		p.Roster.End(name)
		p.LockedOut = append(p.LockedOut, name)
	} else {
		p.Roster.Leave(name)
	}
}

// removeUnlisted revokes the users that the policy no longer lists. Users revoked by hand stay on the roster, so that an older version of
// the policy cannot readmit them.
func (p *userPlan) removeUnlisted() {
	gone := p.Roster.Admitted()
	before, listed := len(gone), map[string]bool{}
	for _, u := range p.Req.Policy.Users {
		delete(gone, u.Name)
		listed[u.Name] = true
	}
	for _, u := range cmp.Or(p.Old, p.Req.Policy).Users {
		if !listed[u.Name] { // also one who was revoked by hand: a restored roster may not know of a later --renew
			p.LockedOut = append(p.LockedOut, u.Name)
		}
	}
	for _, name := range sorted.Keys(p.Roster.Users) {
		if p.Roster.Users[name].Removed && !listed[name] {
			p.Roster.End(name)
		}
	}
	byAlias := map[string]*keydir.Member{}
	for _, m := range sorted.Values(gone) {
		byAlias[cmp.Or(m.Newest().Alias, m.Newest().Name)] = m
	}
	for _, i := range p.Issued {
		if m := byAlias[i.Name]; m != nil && m.Newest().User != i.User && !slices.Contains(p.Dropped, i.Issuer) {
			p.say(apply.Look, apply.Note, i.Name, "a credential from mint stays valid; to revoke it, pass the name to cotalctl revoke")
		}
	}
	for _, name := range sorted.Keys(gone) {
		p.takeOff(name)
		p.LockedOut = append(p.LockedOut, name)
		p.say(apply.Remove, apply.Change, name, apply.Revoked)
	}
	p.Plan.NoteRemoved(len(gone), before)
}

// needsCredential plans one listed user, and reports whether it needs a new credential.
func (p *userPlan) needsCredential(u contract.User) bool {
	m := p.Roster.Users[u.Name]
	if other := p.barred[u.Key]; other != "" && (m == nil || m.Newest().User != u.Key) && !slices.Contains(p.Req.Renew, u.Name) {
		p.say(apply.Look, apply.Refused, u.Name,
			"refused: its key was revoked by hand as "+other+"; use another key, or pass the name to --renew")
		return false
	}
	if m == nil {
		p.say(apply.Add, apply.Change, u.Name, "")
		return true
	}
	reason := p.whyReplaced(u, m)
	if slices.Contains(p.Req.Renew, u.Name) || slices.Contains(p.Req.Renew, u.Profile) && (!m.Revoked || p.Req.Force) {
		if reason = "--renew"; m.Revoked {
			reason += ", although it was revoked by hand"
		}
	} else if m.Removed {
		p.say(apply.Look, apply.Note, u.Name, "removed before the restore; no credential is issued until you pass the name to --renew")
		return false
	} else if m.Revoked {
		p.say(apply.Look, apply.Note, u.Name, "revoked by hand; no credential is issued until you pass the name to --renew")
		return false
	}
	if reason != "" {
		p.takeOff(u.Name)
		p.say(apply.Look, apply.Change, u.Name, "gets a new credential, and the old one is revoked: "+reason)
		return true
	}
	if reason = p.whyRenewed(u, m); reason != "" {
		p.say(apply.Add, apply.Change, u.Name, "renewed: "+reason)
	}
	return reason != ""
}

// whyReplaced returns why a user's credential must be revoked and replaced, or "".
func (p *userPlan) whyReplaced(u contract.User, m *keydir.Member) string {
	newest := m.Newest()
	returned := contract.IsReturned(p.Req.Policy.Profiles[u.Profile])
	switch acc := p.Accounts[newest.Account]; {
	case (u.Key == "") != (m.Seed != nil || m.Stored) || u.Key != "" && u.Key != newest.User:
		return "its key changed"
	case !returned && !maps.Equal(u.Values, m.Values):
		return "its parameters changed"
	case acc == nil || !acc.Trusts(newest.Issuer) || slices.Contains(p.Dropped, newest.Issuer):
		return "its signing key is gone"
	case p.outdated[newest.User]:
		return "it holds the old grants"
	case p.Altered[u.Name]:
		return "another program changed its JWT"
	case !returned && mint.Unlimited(newest.IssuedAt, newest.Expires) && p.Req.Policy.Profiles[u.Profile].Lifetime.Default != contract.Forever:
		return "it never expires"
	}
	return ""
}

// whyRenewed returns why a user needs a new credential for the same key, or "".
func (p *userPlan) whyRenewed(u contract.User, m *keydir.Member) string {
	switch newest := m.Newest(); {
	case p.Req.Checking:
		return ""
	case p.Req.Now().Unix() > m.RenewAt:
		return "less than a third of the lifetime is left"
	case p.renamed[u.Name]:
		return "hand out the file with the new name; the old one works until it expires"
	case m.Digest == "":
		return "the profile changed"
	case !p.Recorded(newest.Issuer) && newest.Issuer != cmp.Or(p.Accounts[newest.Account].Signing, newest.Issuer):
		return "the account has a new signing key"
	}
	if text, err := target.ReadFile(p.fileOf(u)); err != nil || Digest(text) != m.Digest || p.Unfiled[u.Name] {
		return "the file is missing or out of date"
	}
	return ""
}

// revokeEnded revokes every credential in Roster.Ended that is still valid, including those that a killed run did not revoke. With
// LosesRenewals it also covers later renewals, unless the key still belongs to a listed user.
func (p *userPlan) revokeEnded() {
	ended, held := slices.Clone(p.Roster.Ended), map[string]bool{}
	for _, m := range sorted.Values(p.Roster.Users) {
		if m.Revoked {
			ended = append(ended, m.Issued...)
		} else {
			held[m.Newest().User] = true
		}
	}
	told := map[string]bool{}
	for _, item := range slices.Concat(p.Plan.Items, p.items) {
		told[item.Name] = told[item.Name] || item.Kind == apply.KindUser && item.Effect == apply.Change
	}
	for _, i := range ended {
		acc := p.Accounts[i.Account]
		if acc == nil || i.Expires < p.Req.Now().Unix() && !p.takenOff[i.Name] || !acc.Trusts(i.Issuer) ||
			slices.Contains(p.Dropped, i.Issuer) || IsRevoked(acc.Claims.Revocations, i) {
			continue
		}
		if p.LosesRenewals && !held[i.User] {
			i = i.Renewed(p.Req.Now())
		}
		p.Revoke = append(p.Revoke, i)
		if !told[i.Name] {
			p.say(apply.Remove, apply.Repair, i.Name, apply.Revoked)
		}
	}
}
