package nsc

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// planAdoptions replaces users of the store by listed users. A JWT carries its permissions, so the old one must be revoked, and its
// program needs the new file. Without --force, the revocation therefore waits for a later run, in which the old JWT is not connected.
func (r *rollout) planAdoptions() error {
	adoptions, err := apply.Adoptions(r.Req.Policy, r.store.AdoptLogins)
	if err != nil {
		return err
	}
	for _, u := range r.Req.Policy.Users {
		if contract.IsReturned(r.Req.Policy.Profiles[u.Profile]) {
			r.noteReturn(u)
			continue
		}
		name := adoptions[u.Name]
		if name == "" && u.Login != "" {
			name = r.statedLogin(u)
		}
		if name == "" {
			continue
		}
		if err := r.adopt(u, name); err != nil {
			return err
		}
	}
	return nil
}

// takenOver returns a test for the users as found who have a credential from apply, perhaps under the later name that old has for them.
// Their profile keeps its signing key, which gets the permissions that were found, so that credential stays valid.
func (r *rollout) takenOver(old *contract.Contract) func(contract.Found) bool {
	logins := contract.LoginsOf(old)
	return func(f contract.Found) bool {
		later := logins.User(f.Login)
		return r.rec.Users[f.Name] != nil || later != nil && r.rec.Users[later.Name] != nil
	}
}

func (r *rollout) noteReturn(u contract.User) {
	if r.Edited(apply.KindProfile, u.Profile) {
		r.Plan().Warn(apply.Note, apply.KindUser, u.Name,
			"is as found again: the credential from apply stays valid until it expires, and apply still renews it")
	}
}

// statedLogin returns the store's name for the login that a user states. It returns "" if an earlier run has replaced that.
func (r *rollout) statedLogin(u contract.User) string {
	p := r.Req.Policy.Profiles[u.Profile]
	users := r.accountFor(r.Topology.Account(p.Name, p.Home)).users
	for _, name := range sorted.Keys(users) {
		if name == u.Login || users[name].User == u.Login {
			return name
		}
	}
	if r.rec.Users[u.Name] != nil {
		return ""
	}
	return u.Login
}

// noteLosses says how the new JWT of an adopted user differs from the old one. Dropping a restriction must be confirmed.
func (r *rollout) noteLosses(a *account, old storedUser, u contract.User) {
	var claims jwt.UserClaims
	if keydir.Payload(old.token, &claims) != nil {
		return
	}
	say := func(effect apply.Effect, text string) { r.Plan().Warn(effect, apply.KindUser, u.Name, text) }
	p, was := r.Req.Policy.Profiles[u.Profile], inventory.Effective(a.stored.AccountClaims, &claims)
	if is, _, err := apply.Grants(r.Req.Policy, p, r.Topology.Account(p.Name, p.Home), u.Values, ""); err == nil {
		for _, note := range apply.AccessNotes(was.Permissions, is) {
			say(apply.Note, note)
		}
	}
	if life := p.Lifetime.Default; life != contract.Forever && (claims.Expires == 0 || claims.Expires > r.Req.Now().Add(life).Unix()) {
		say(apply.Note, "its new credential expires sooner than the old one, on "+date(r.Req.Now().Add(life).Unix())[:10]+
			": run apply regularly and hand out the renewed file, or set expires in the profile")
	}
	if why := apply.StaleCeiling(p, was.Permissions); why != "" {
		say(apply.Widens, why)
	}
	had := inventory.TermsIn(&was)
	gets := contract.LoginTerms(p)
	above := func(is, was *int64) bool { return was != nil && (is == nil || *is > *was) }
	dropped := map[string]bool{
		"source networks; write source_networks":          len(was.Src) > 0 && !contract.NetworksWithin(p.SourceNetworks, was.Src),
		"connection types; write connection_types":        apply.GainsConnectionType(was.AllowedConnectionTypes, p),
		"limit on payloads; write max_payload":            above(gets.MaxPayload, had.MaxPayload),
		"limit on subscriptions; write max_subscriptions": above(gets.MaxSubscriptions, had.MaxSubscriptions),
		"limit on data, which a policy cannot state":      was.Data >= 0,
		"hours of login; write times into at_most":        len(had.Times) > 0 && !slices.Equal(had.Times, gets.Times),
		"need for a proxy; write it into at_most":         had.ProxyRequired && !gets.ProxyRequired,
		"need for its key; remove bearer from at_most":    contract.CeilingOf(p) != nil && gets.Bearer && !had.Bearer,
		"later start, which a new credential cannot have": claims.NotBefore > r.Req.Now().Unix(),
	}
	for _, limit := range sorted.Keys(dropped) {
		if dropped[limit] {
			say(apply.Widens, "would lose its "+limit+", or keep it as found")
		}
	}
}

func (r *rollout) adopt(u contract.User, name string) error {
	p := r.Req.Policy.Profiles[u.Profile]
	a := r.accountFor(r.Topology.Account(p.Name, p.Home))
	old, found := a.users[name]
	switch ours := r.recordedUsers(); {
	case ours[[2]string{name, old.User}], !found && slices.ContainsFunc(r.rec.Ended, func(i keydir.Issued) bool { return i.Name == name }):
		return nil // an earlier run has adopted it
	case old.User == "" || old.Account != a.stored.Subject:
		return exit.Refused(fmt.Errorf("account %s has no user %s to adopt", a.name, name),
			cmp.Or(source.Suggest(name, sorted.Keys(a.users)), r.store.nsc("list users -a ")+show.Word(a.name)+" shows its users"))
	case slices.ContainsFunc(old.Tags, isMark):
		return exit.Refused(fmt.Errorf("user %s belongs to a policy already", name), "take it out of that policy")
	}
	for _, note := range apply.AdoptionNotes(r.Req.Policy, p) {
		r.Plan().Warn(apply.Note, apply.KindUser, u.Name, note)
	}
	if r.beginsAdoption(u) {
		r.noteLosses(a, old, u)
	}
	switch why := r.stillNeeded(a, old.User, u); {
	case why == "" || r.Req.Force:
	case name == u.Name:
		return exit.Refused(fmt.Errorf("the new JWT of %s replaces the old one at once, which disconnects its clients", name), "add --force if you intend that")
	default:
		r.waiting = append(r.waiting, name)
		r.Plan().Warn(apply.Unmet, apply.KindUser, name, "keeps its old permissions for now: "+why)
		return nil
	}
	old.Name = name
	r.rec.Ended = append(r.rec.Ended, old.Issued)
	r.Plan().Add(apply.Item{Mark: apply.Look, Kind: apply.KindUser, Name: name, Stranger: name != u.Name, Effect: apply.Change,
		Text: "is revoked and removed from the store: its clients must reconnect with the file of " + u.Name})
	return nil
}

// beginsAdoption reports whether this is the first run that adopts a user, or the first since it went back.
func (r *rollout) beginsAdoption(u contract.User) bool {
	return r.rec.Users[u.Name] == nil || r.Old != nil && contract.IsReturned(r.Old.Profiles[u.Profile])
}

// stillNeeded says why a program may still depend on the old JWT of an adopted user, or returns "".
func (r *rollout) stillNeeded(a *account, key string, u contract.User) string {
	if r.beginsAdoption(u) {
		return "its programs do not have the file of " + u.Name + " yet"
	}
	if contract.CeilingOf(r.Req.Policy.Profiles[u.Profile]) != nil && r.Edited(apply.KindProfile, u.Profile) {
		return "this run takes a further step, and its programs may still lack the file of " + u.Name
	}
	if a.connected == nil {
		a.connected = sync.OnceValues(func() ([]keydir.Issued, bool) { return r.connected(a) })
	}
	switch live, complete := a.connected(); {
	case slices.ContainsFunc(live, func(i keydir.Issued) bool { return i.User == key && !slices.ContainsFunc(i.Tags, isMark) }):
		return "it is connected"
	case !complete || !r.reachesAll():
		return "not every server has said who is connected"
	}
	return ""
}

// concludeAdoptions fails while an adopted user still has its old permissions.
func (r *rollout) concludeAdoptions() error {
	if r.waiting == nil {
		return nil
	}
	return exit.Refused(fmt.Errorf("the old credential of %s is not revoked yet", apply.Names(r.waiting)),
		"give its programs the new file, and run the same command again; --force revokes it now")
}

// listOutsiders adds the store's users that can log in and that the policy does not cover.
func (r *rollout) listOutsiders() error {
	plan, ours := r.Plan(), r.recordedUsers()
	plan.Outside = []apply.Outsider{}
	for _, a := range r.accounts {
		next, used := jwtplan.Account{Claims: a.next.AccountClaims}, len(r.profilesIn(a.role)) > 0
		for _, name := range sorted.Keys(a.users) {
			u := a.users[name]
			var claims jwt.UserClaims
			if !used || keydir.Payload(u.token, &claims) != nil || ours[[2]string{name, u.User}] || r.Recorded(u.Issuer) ||
				!next.Trusts(u.Issuer) || next.Revokes(u.Issued) || u.Expires < r.Req.Now().Unix() {
				continue
			}
			plan.AddOutsider(name, a.name, inventory.Effective(next.Claims, &claims).Permissions)
		}
	}
	return nil
}
