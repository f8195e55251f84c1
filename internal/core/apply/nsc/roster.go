package nsc

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/found"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

const markTag = found.MarkTag

func isMark(tag string) bool { return strings.HasPrefix(tag, markTag+":") }

// repairRoster repairs the record after a killed run, a damaged file or a restored backup.
func (r *rollout) repairRoster() error {
	mark := markTag + ":" + r.state.Policy
	r.Roster, r.Marks = &r.rec.Roster, []string{mark}
	r.KeepUnrevoked()
	latest := map[string]int64{} // latest issue time, by user key
	for _, i := range r.rec.Records() {
		latest[i.User] = max(latest[i.User], i.IssuedAt)
	}
	for _, a := range r.accounts {
		var found []keydir.Issued
		for _, name := range sorted.Keys(a.users) {
			r.forgetDamaged(a, name)
			if u, m := a.users[name], r.rec.Users[name]; m != nil && m.Newest().User == u.User { // reviewFile handles this user
				latest[u.User] = max(latest[u.User], u.IssuedAt)
			} else {
				u.Name = name
				found = append(found, u.Issued)
			}
		}
		live, _ := r.connected(a)
		for n, i := range append(found, live...) {
			if slices.Contains(i.Tags, mark) && (latest[i.User] == 0 || i.IssuedAt > latest[i.User]) {
				i.IssuedAt = cmp.Or(i.IssuedAt, r.Req.Now().Unix()) // a server may not show the JWT
				latest[i.User] = i.IssuedAt
				r.endUnrecorded(i, n < len(found))
			}
		}
	}
	return r.Req.Context.Err()
}

// forgetDamaged marks a listed user's file for rewriting if it contains no valid JWT.
func (r *rollout) forgetDamaged(a *account, name string) {
	u, m := a.users[name], r.rec.Users[name]
	if m == nil || m.Newest().Account != a.stored.Subject || jwtplan.Digest([]byte(u.token)) == r.rec.Filed[name] {
		return
	}
	if _, err := jwt.DecodeUserClaims(u.token); err != nil {
		a.users[name] = storedUser{Issued: m.Newest(), path: u.path}
		delete(r.rec.Filed, name)
	}
}

// connected lists the clients of an account. A failure is only noted, so that it blocks no revocation.
func (r *rollout) connected(a *account) (users []keydir.Issued, complete bool) {
	complete = true
	for _, l := range r.servers.Links() {
		if !slices.ContainsFunc(sorted.Keys(l.Servers), func(id string) bool { return a.held[id].token != "" }) {
			continue
		}
		live, err := l.LiveUsers(r.Req.Context, a.stored.Subject)
		if err != nil {
			complete = false
			r.Plan().Warn(apply.Note, apply.KindAccount, a.name, "connected users are not compared with the record: "+err.Error())
		}
		for _, u := range live {
			users = append(users, keydir.Issued{User: u.User, Account: a.stored.Subject, Issuer: u.Issuer, Name: u.Name, Tags: u.Tags,
				IssuedAt: u.IssuedAt, Expires: cmp.Or(u.Expires, credential.Never)})
		}
	}
	return users, complete
}

// endUnrecorded revokes a credential that apply issued but the record lacks. A user who was revoked by hand stays revoked. If filed is
// true, the JWT is in the store, and a revocation of the user's recorded credential counts as made by a later apply, not by hand.
func (r *rollout) endUnrecorded(i keydir.Issued, filed bool) {
	const text = "has a credential of this policy that " + recordFile + " lacks"
	if r.Req.Policy.Users == nil {
		r.Plan().Warn(apply.Note, apply.KindUser, i.Name, text+"; users: {} revokes all")
		return
	}
	r.Plan().Warn(apply.Repair, apply.KindUser, i.Name, text+": it is revoked")
	m := r.rec.Users[i.Name]
	barred := m != nil && (m.Revoked || !filed && r.Accounts[m.Newest().Account].Revokes(m.Newest()))
	if m != nil {
		r.rec.End(i.Name)
	}
	if barred || r.Accounts[i.Account].Revokes(i) {
		r.rec.Users[i.Name] = &keydir.Member{Issued: []keydir.Issued{i}, Revoked: true}
	} else {
		r.rec.Ended = append(r.rec.Ended, i)
	}
}
