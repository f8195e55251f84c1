package accounts

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Revoke writes the revocation set that build returns into the directory's accounts. If it cannot get the lock, or w.PushOnly is set, it defers the
// set for the next command that gets the lock. It skips an account that another copy of the directory has changed, because a later date would hide
// how old this copy is. In all cases w keeps the set, and [Writer.PushAndVerify] pushes it.
// It also defers the set if a damaged file keeps it out of the accounts, and then sets w.Damage.
// build is called only after the attempt to lock the accounts, because another command may renew a credential until then.
func (w *Writer) Revoke(ctx context.Context, build func() (keydir.RevocationSet, error)) (err error) {
	if !w.PushOnly {
		locked := false
		err = w.Update(ctx, func(r Locked) (err error) {
			locked = true
			if w.revocationSet, err = build(); err != nil {
				return err
			}
			return r.revoke(w.revocationSet)
		})
		switch {
		case errors.Is(err, keydir.ErrDamaged):
			w.Damage = err
		case locked || !errors.Is(err, keydir.ErrLocked):
			return err
		}
		w.PushOnly = true
	}
	if w.revocationSet, err = build(); err != nil {
		return err
	}
	return keydir.AddWaiting(w.Dir, w.Space, w.revocationSet)
}

// OutlastRevokeAll reports whether the servers have revoked all users of one of the space's accounts in the last seconds, as another copy of
// the directory can without this one's knowledge. It then waits until a new credential is dated after that revocation.
func (w *Writer) OutlastRevokeAll(ctx context.Context) bool {
	const lately = 5 * time.Second
	all, _ := w.InOrder() // the caller has an error of its own to report
	var latest int64
	for _, a := range all {
		serverJWTs, _ := w.ServerJWTs(ctx, a.Public)
		latest = max(latest, keydir.Revocations(w.Dir.Signed(a.Public, serverJWTs), w.Now())[a.Public][jwt.All])
	}
	wait := time.Unix(latest+1, 0).Sub(w.Now())
	return wait > -lately && retry.Sleep(ctx, max(wait, 0)) == nil
}

// RevokesInSystem reports whether this run revokes a user of the system account.
func (w *Writer) RevokesInSystem() bool { return len(w.revocationSet.Users[w.Dir.SystemAccount()]) > 0 }

// RevocationSpec returns the spec that adds a revocation set to an account, and changes nothing else.
func RevocationSpec(a *keydir.Account, set keydir.RevocationSet, serverJWTs []string, now time.Time) keydir.AccountSpec {
	return keydir.AccountSpec{Space: a.Space, Account: a.Account, Now: now, Keep: true, Held: serverJWTs, Untrust: set.Signers[a.Public],
		Claims: func(c *jwt.AccountClaims) { keydir.KeepRevocations(c, set.Users) }}
}

// revokeDeferred applies a revocation set that has waited for the lock. Its users may have been renewed since, so they are revoked up to now.
// "*" keeps its date, because credentials minted later must work. Listed users that were renewed later are revoked by key.
func (r Locked) revokeDeferred(set keydir.RevocationSet) error {
	if set.Exact { // later credentials of its users must stay valid
		return r.revoke(set)
	}
	listedUsers, err := r.w.Dir.Roster(r.w.Space)
	if err != nil {
		return err
	}
	for _, m := range listedUsers.Users {
		newest := m.Newest()
		allRevokedAt := set.Users[newest.Account][jwt.All] // the date of "*"; 0 if the set does not revoke it
		if allRevokedAt > 0 && newest.IssuedAt > allRevokedAt {
			set.Users[newest.Account].Revoke(newest.User, r.w.Now())
		}
	}
	for _, users := range set.Users {
		for user := range users {
			if user != jwt.All {
				users.Revoke(user, r.w.Now())
			}
		}
	}
	return r.revoke(set)
}

// revoke stores a revocation set in the records, the accounts and server.conf. It skips an account that another copy of the directory has changed.
func (r Locked) revoke(set keydir.RevocationSet) error {
	w := r.w
	all, err := w.InOrder()
	if err != nil {
		return err
	}
	if err := r.stopRenewals(set); err != nil {
		return err
	}
	for _, a := range all {
		serverJWTs := w.lastRead(a.Public)
		unaffected := len(set.Users[a.Public]) == 0 && len(set.Signers[a.Public]) == 0
		if unaffected || w.Dir.CheckCurrent(a, serverJWTs) != nil { // CheckCurrent fails if another copy has changed the account
			continue
		}
		if _, _, err := r.Ensure(RevocationSpec(a, set, serverJWTs, w.Now())); err != nil {
			return err
		}
	}
	system := w.Dir.SystemAccount()
	if serverJWTs := w.lastRead(system); len(set.Users[system]) > 0 && !w.Dir.SystemAhead(serverJWTs) {
		if err := r.mergeSystem(serverJWTs, set.Users[system]); err != nil {
			return err
		}
	}
	return r.writeServerConfig()
}

// lastRead is like [Writer.ServerJWTs], but returns only the cached JWTs and asks no server.
func (w *Writer) lastRead(account string) (serverJWTs []string) {
	for _, byAccount := range w.known {
		serverJWTs = sorted.Set(serverJWTs, byAccount[account].All())
	}
	return serverJWTs
}

// stopRenewals records which listed users apply must not renew, and how long each revocation is needed.
func (r Locked) stopRenewals(set keydir.RevocationSet) error {
	w := r.w
	listedUsers, err := w.Dir.Roster(w.Space)
	if err != nil {
		return err
	}
	for _, m := range listedUsers.Users {
		revoked := set.Users[m.Newest().Account]
		if revoked[jwt.All] > 0 || revoked[m.Newest().User] > 0 {
			m.Revoked = true
			m.Removed = false // it is now revoked by hand, and not only by a restore
		}
	}
	// A killed apply may have ended a user's credential without issuing the next. A revoked entry keeps the next apply from issuing it.
	for _, former := range listedUsers.Ended {
		if listedUsers.Users[former.Name] == nil && slices.Contains(set.Keys, former.User) {
			listedUsers.Users[former.Name] = &keydir.Member{Issued: []keydir.Issued{former}, Revoked: true}
		}
	}
	if err := w.Dir.WriteRoster(w.Space, listedUsers, w.Now()); err != nil {
		return err
	}
	var users []string
	for account, revoked := range set.Users {
		if account != w.Dir.SystemAccount() { // the system account keeps its revocations forever
			users = sorted.Set(users, sorted.Keys(revoked))
		}
	}
	return w.Dir.RecordRevoked(w.Space, users, set.Given, w.Now())
}
