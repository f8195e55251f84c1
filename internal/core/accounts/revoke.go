package accounts

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Deny stores a denial, and keeps it for [Writer.Converge] wherever the record does not take it. fresh returns the denial. It is called with
// the accounts locked, if the lock can be had, because a credential may be renewed until then.
//
// The denial is not recorded for an account that another copy of the directory has changed: a later date would hide how old this copy is.
func (w *Writer) Deny(ctx context.Context, fresh func() (keydir.Denial, error)) (err error) {
	if !w.Detached {
		locked := false
		err = w.Update(ctx, func(r Record) (err error) {
			locked = true
			if w.denial, err = fresh(); err != nil {
				return err
			}
			return r.deny(w.denial)
		})
		if locked || !errors.Is(err, keydir.ErrLocked) {
			return err
		}
		w.Detached = true
	}
	if w.denial, err = fresh(); err != nil {
		return err
	}
	return keydir.Defer(w.Dir, w.Space, w.denial)
}

// DeniesInSystem reports whether the denial of this run is about the system account.
func (w *Writer) DeniesInSystem() bool { return len(w.denial.Users[w.Dir.SystemAccount()]) > 0 }

// DenialSpec returns the spec that adds a denial to an account, and changes nothing else.
func DenialSpec(a *keydir.Account, d keydir.Denial, held []string, now time.Time) keydir.AccountSpec {
	return keydir.AccountSpec{Space: a.Space, Account: a.Account, Now: now, Keep: true, Held: held, Untrust: d.Signers[a.Public],
		Claims: func(c *jwt.AccountClaims) { keydir.KeepRevocations(c, d.Users) }}
}

// denyLate applies a deferred denial. Its users may have been renewed since, so they are revoked up to now. "*" keeps its date, because
// whoever was minted afterwards is meant to work, but the listed users are revoked by key.
func (r Record) denyLate(d keydir.Denial) error {
	if d.Exact {
		return r.deny(d)
	}
	roster, err := r.w.Dir.Roster(r.w.Space)
	if err != nil {
		return err
	}
	for _, m := range roster.Users {
		if newest, all := m.Newest(), d.Users[m.Newest().Account][jwt.All]; all > 0 && newest.IssuedAt > all {
			d.Users[newest.Account].Revoke(newest.User, r.w.Now())
		}
	}
	for _, users := range d.Users {
		for user := range users {
			if user != jwt.All {
				users.Revoke(user, r.w.Now())
			}
		}
	}
	return r.deny(d)
}

func (r Record) deny(d keydir.Denial) error {
	w := r.w
	all, err := w.InOrder()
	if err != nil {
		return err
	}
	if err := r.stopRenewals(d); err != nil {
		return err
	}
	for _, a := range all {
		held := w.lastRead(a.Public)
		if len(d.Users[a.Public])+len(d.Signers[a.Public]) == 0 || w.Dir.CheckCurrent(a, held) != nil {
			continue
		}
		if _, _, err := r.Ensure(DenialSpec(a, d, held, w.Now())); err != nil {
			return err
		}
	}
	system := w.Dir.SystemAccount()
	if held := w.lastRead(system); len(d.Users[system]) > 0 && !w.Dir.SystemAhead(held) {
		if err := r.mergeSystem(held, d.Users[system]); err != nil {
			return err
		}
	}
	return r.preload()
}

// lastRead is [Writer.Held] without the network.
func (w *Writer) lastRead(account string) (held []string) {
	for _, byAccount := range w.known {
		held = sorted.Set(held, byAccount[account].All())
	}
	return held
}

// stopRenewals records which listed users apply must not renew, and how long each revocation is needed.
func (r Record) stopRenewals(d keydir.Denial) error {
	w := r.w
	roster, err := w.Dir.Roster(w.Space)
	if err != nil {
		return err
	}
	for _, m := range roster.Users {
		revoked := d.Users[m.Newest().Account]
		if revoked[jwt.All] > 0 || revoked[m.Newest().User] > 0 {
			m.Revoked = true
			m.Removed = false
		}
	}
	for _, i := range roster.Ended { // a killed apply may have been about to replace it
		if roster.Users[i.Name] == nil && slices.Contains(d.Keys, i.User) {
			roster.Users[i.Name] = &keydir.Member{Issued: []keydir.Issued{i}, Revoked: true}
		}
	}
	if err := w.Dir.WriteRoster(w.Space, roster, w.Now()); err != nil {
		return err
	}
	var users []string
	for account, revoked := range d.Users {
		if account != w.Dir.SystemAccount() { // its revocations are never dropped
			users = sorted.Set(users, sorted.Keys(revoked))
		}
	}
	return w.Dir.RecordRevoked(w.Space, users, d.Given, w.Now())
}
