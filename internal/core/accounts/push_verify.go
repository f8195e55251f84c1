package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// PushResult says what the servers enforced when they were read after the pushes.
type PushResult struct {
	Servers []string // names of the servers that enforce every account, sorted
	// Superseded is set if another copy of the directory has changed an account of the space. The servers then have that copy's claims, with the
	// revocations and key removals of both copies.
	Superseded  error
	SystemAhead bool  // another copy or program has changed the system account
	Lost        error // another broker has stopped answering, another run may undo the push, or server.conf lacks a revocation
}

// PushAndVerify makes all linked servers enforce the space's accounts and the system account. It continues after an account fails.
func (w *Writer) PushAndVerify(ctx context.Context) (PushResult, error) {
	return w.pushAndVerify(ctx, w.Space != "")
}

// PushAndVerifySystem is like [Writer.PushAndVerify], but only for the system account.
func (w *Writer) PushAndVerifySystem(ctx context.Context) (PushResult, error) {
	const withSpace = false
	return w.pushAndVerify(ctx, withSpace)
}

// pushRun holds the state of one call of [Writer.PushAndVerify].
type pushRun struct {
	*Writer
	PushResult
	ctx         context.Context
	withSpace   bool                // also push the accounts of the space
	seen        map[string][]string // every JWT that was read, or pushed by any program, by account
	failed      map[string]error    // by account
	pushed      []string            // names of accounts
	isMigrating bool                // caches migrating(), which parses the space's whole record
}

// pendingPush is an account JWT, with the links whose servers lack it.
type pendingPush struct {
	account *keydir.Account
	token   string
	links   []*Link
}

func (w *Writer) pushAndVerify(ctx context.Context, withSpace bool) (PushResult, error) {
	if len(w.Links) == 0 {
		return PushResult{Lost: w.configErr}, nil
	}
	c := &pushRun{Writer: w, ctx: ctx, withSpace: withSpace, seen: map[string][]string{}, failed: map[string]error{}}
	err := c.run()
	if err := cmp.Or(err, cmp.Or(sorted.Values(c.failed)...)); err != nil {
		return PushResult{}, err
	}
	for _, name := range c.pushed {
		if w.Pushed != nil {
			w.Pushed(name)
		}
	}
	for _, l := range w.Links {
		c.Lost = cmp.Or(c.Lost, w.lost[l])
		if w.lost[l] == nil {
			c.Servers = sorted.Set(c.Servers, sorted.Values(l.Servers))
		}
	}
	c.Lost = cmp.Or(c.Lost, w.configErr)
	return c.PushResult, nil
}

// run pushes under the push lock, and starts over whenever it had to release the lock early.
func (c *pushRun) run() error {
	// Skip the lock if the servers lack nothing. A revocation (NoWait) always takes it, because another run's push could still undo the revocation.
	if !c.NoWait {
		if pending, err := c.compare(); err != nil || len(pending) == 0 {
			return err
		}
	}
	lock := c.newPushLock()
	defer lock.release(c.ctx)
	for {
		if err := c.pushUnderLock(lock); !errors.Is(err, errLockReleased) {
			return err
		}
	}
}

// pushUnderLock waits for the push lock, and pushes what the servers lack. If the lock's holder seems frozen, it pushes without the lock, but
// confirms nothing until that holder has finished.
func (c *pushRun) pushUnderLock(lock *pushLock) error {
	other := lock.acquire(c.ctx, c.Wait)
	if other != nil {
		if err := lock.bypass(c.ctx, func() error { return c.pushOnce(lock) }); err != nil {
			return err
		}
	}
	for end := time.Now().Add(c.Timeout); ; {
		if other != nil { // wait for the other run until end, but at least for a quarter of the timeout
			other = lock.acquire(c.ctx, max(time.Until(end), c.Timeout/4))
		}
		if other != nil { // it still has the lock, and may undo the push
			c.Lost = other.refusal()
			if c.NoWait { // a revocation only records that, and continues with the other brokers
				return c.ctx.Err()
			}
			return cmp.Or(c.ctx.Err(), c.Lost) // any other command fails, because its next steps need the accounts
		}
		var err error
		other, err = c.pushMissing(lock)
		if other == nil { // no other run has claimed the lock meanwhile, so the result holds
			return err
		}
	}
}

// compareAgain listens for pushes before it reads the servers again, so that it misses no push of another program.
func (c *pushRun) compareAgain() ([]pendingPush, error) {
	for _, l := range c.Links {
		l.Listen(c.ctx)
	}
	c.DropReadings()
	return c.compare()
}

func (c *pushRun) pushOnce(lock *pushLock) error {
	pending, err := c.compareAgain()
	if err != nil {
		return err
	}
	return c.push(lock, pending)
}

// pushMissing pushes until the servers lack nothing, and gives up c.Timeout after its first push. If it finds another run that claims the push
// lock, it stops and returns that run.
func (c *pushRun) pushMissing(lock *pushLock) (*otherRun, error) {
	var end time.Time // zero until the first push
	for pause := readBackoff(); ; {
		pending, err := c.compareAgain()
		if err != nil || len(pending) == 0 {
			return nil, err
		}
		p := pending[0]
		isRetry := !end.IsZero()
		if isRetry && time.Now().After(end) {
			return nil, c.errGaveUp(p)
		}
		sameJWT := slices.Contains(c.seen[p.account.Public], p.token) // otherwise another command has changed the account meanwhile
		if isRetry && sameJWT {
			if err := pause.Sleep(c.ctx); err != nil {
				return nil, c.errGaveUp(p)
			}
		}
		if err := c.push(lock, pending); err != nil {
			return nil, err
		}
		if other := lock.oldestOtherRun(c.ctx); other != nil {
			return other, nil
		}
		if end.IsZero() {
			end = time.Now().Add(c.Timeout)
		}
	}
}

// errGaveUp says that the run was cancelled, or else which servers still lack the JWT.
func (c *pushRun) errGaveUp(p pendingPush) error {
	l := p.links[0]
	return cmp.Or(c.ctx.Err(), explained(p.account, l.errNotPushed(c.known[l][p.account.Public], p.token)))
}

// push stores each account's error in c.failed. The only error that it returns is errLockReleased.
func (c *pushRun) push(lock *pushLock, pending []pendingPush) error {
	for _, p := range pending {
		key := p.account.Public
		c.seen[key] = sorted.Set(c.seen[key], []string{p.token})
		c.pushed = slice.AppendNew(c.pushed, p.account.Name)
		for _, l := range p.links {
			err := l.send(lock.guard(c.ctx), key, p.token)
			if errors.Is(err, errLockReleased) {
				return err
			}
			if err != nil {
				c.failed[key] = cmp.Or(c.failed[key], explained(p.account, c.dropLink(l, err)))
			}
		}
	}
	return nil
}

// explained adds the account's name to an error, and for most errors a hint.
func explained(a *keydir.Account, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrNoResolver), errors.Is(err, ErrNotCached), errors.Is(err, ErrUntrusted), errors.Is(err, ErrNotEnforced):
		// No hint is added here, because the calling command knows the remedy.
		return fmt.Errorf("account %s: %w", a.Name, err)
	}
	return connect.Explained("account "+a.Name, err)
}

// accounts reads the directory's accounts. The system account comes last, because its push may disconnect this run.
func (c *pushRun) accounts() (all []*keydir.Account, err error) {
	if c.withSpace {
		all, err = c.InOrder()
	}
	if err := cmp.Or(err, c.Dir.ReloadSystem()); err != nil {
		return nil, err
	}
	if c.Dir.Guest() && !c.RevokesInSystem() { // under an external operator, that operator pushes the system account
		return all, nil
	}
	return append(all, c.Dir.System()), nil
}

// compare reads the servers and then the directory, and returns the JWTs that the servers lack. On the way it may write to the directory: it
// applies deferred revocation sets, and merges the servers' changes. An account whose merge fails is recorded in c.failed.
func (c *pushRun) compare() (pending []pendingPush, err error) {
	all, err := c.accounts()
	if err != nil {
		return nil, err
	}
	asked := map[string]bool{}
	for _, a := range all {
		serverJWTs, err := c.ServerJWTs(c.ctx, a.Public)
		if err != nil {
			return nil, explained(a, err)
		}
		c.seen[a.Public] = sorted.Set(c.seen[a.Public], serverJWTs)
		asked[a.Public] = true
	}
	c.addOtherPushes()
	if c.withSpace && !c.PushOnly {
		err := c.ApplyWaiting(c.ctx) // revocations that other commands have deferred
		if err := c.pushOnlyIfLocked(err); err != nil {
			return nil, err
		}
	}
	if all, err = c.accounts(); err != nil { // again, because they may have changed while the servers were read
		return nil, err
	}
	c.isMigrating = c.migrating()
	for _, a := range all {
		isNew := !asked[a.Public] // another command has just created the account, and will push it
		if isNew || c.failed[a.Public] != nil {
			continue
		}
		p := pendingPush{account: a}
		p.token, c.failed[a.Public] = c.wantedJWT(a)
		if p.token == "" {
			continue
		}
		p.links = slice.Filter(c.Links, func(l *Link) bool { return c.lost[l] == nil && !c.known[l][a.Public].Only(p.token) })
		if len(p.links) > 0 {
			pending = append(pending, p)
		}
	}
	return pending, nil
}

// addOtherPushes adds to c.seen the JWTs that other programs have pushed.
func (c *pushRun) addOtherPushes() {
	for _, l := range c.Links {
		for _, token := range l.receivedPushes(c.ctx) {
			var claims jwt.ClaimsData
			if keydir.Payload(token, &claims) != nil {
				continue
			}
			if seen, ours := c.seen[claims.Subject]; ours && !slices.Contains(seen, token) {
				c.seen[claims.Subject] = sorted.Set(seen, c.Dir.Signed(claims.Subject, []string{token}))
			}
		}
	}
}

// pushOnlyIfLocked lets a revocation continue without writing to the directory, if another command has locked the accounts. It returns any
// other error unchanged.
func (c *pushRun) pushOnlyIfLocked(err error) error {
	if c.NoWait && errors.Is(err, keydir.ErrLocked) {
		c.PushOnly = true
		return nil
	}
	return err
}

// wantedJWT stores the changes of other programs in the directory, and returns the JWT that the servers should have: normally the directory's.
// If that JWT must not be pushed, it is the servers' newest JWT with only revocations and key removals added, or "" if no server has the account.
func (c *pushRun) wantedJWT(a *keydir.Account) (string, error) {
	merge := c.mergeAccount
	if a.Public == c.Dir.SystemAccount() {
		merge = c.mergeSystem
	}
	token, err := merge(a)
	if token != "" { // the directory's JWT may be pushed
		return token, err
	}
	if err := c.pushOnlyIfLocked(err); err != nil {
		return "", err
	}
	seen := c.seen[a.Public]
	if blocked := slice.Filter(seen, keydir.BlocksConnections); len(blocked) > 0 && c.isMigrating { // the account must stay blocked
		seen = blocked
	}
	return c.Dir.DenyOnly(a, seen, c.revocationSet.Users[a.Public], c.revocationSet.Signers[a.Public], c.Now())
}

// mergeAccount merges the servers' changes into the directory's JWT and returns the result. It returns "" if that JWT must not be
// pushed: another copy of the directory has changed the account, this run may not write, or the space is being moved or restored.
func (c *pushRun) mergeAccount(a *keydir.Account) (token string, err error) {
	seen := c.seen[a.Public]
	superseded := c.Dir.CheckCurrent(a, seen)
	if superseded != nil || c.PushOnly || c.isMigrating {
		c.Superseded = cmp.Or(c.Superseded, superseded)
		return "", nil
	}
	untouched := !a.HasNews(seen) && !c.Deleted(a) // no other program has changed or deleted the account
	if untouched && !keydir.NeedsDate(c.Dir, a.JWT, seen) {
		return a.JWT, nil
	}
	err = c.Update(c.ctx, func(r Locked) error {
		merged, _, err := r.Ensure(RevocationSpec(a, keydir.RevocationSet{}, seen, c.Now())) // an empty set, so it only merges
		if err != nil {
			return err
		}
		token = merged.JWT
		if c.Deleted(merged) { // only a different JWT brings the account back
			if token, err = keydir.Outdate(c.Dir, merged, seen, c.Now()); err != nil {
				return err
			}
		}
		return r.writeServerConfig()
	})
	c.isMigrating = c.migrating() // a move may have started while Update waited for the lock
	return token, err
}

// mergeSystem is like mergeAccount, but for the system account. It sets c.SystemAhead if the servers have changes that cannot be merged.
func (c *pushRun) mergeSystem(a *keydir.Account) (token string, err error) {
	seen := c.seen[a.Public]
	serversDiffer := slices.ContainsFunc(seen, func(serverJWT string) bool { return serverJWT != a.JWT })
	if !serversDiffer && !c.PushOnly && !keydir.NeedsDate(c.Dir, a.JWT, seen) {
		return a.JWT, nil
	}
	c.SystemAhead = c.Dir.SystemAhead(seen)
	if c.SystemAhead || c.PushOnly {
		return "", nil
	}
	if token, err = c.Dir.SystemWith(seen); err != nil || token == a.JWT { // the directory's JWT has all of the servers' changes
		return token, err
	}
	err = c.Update(c.ctx, func(r Locked) error {
		if err := r.mergeSystem(seen, nil); err != nil {
			return err
		}
		return r.writeServerConfig()
	})
	if err != nil {
		return "", err
	}
	return c.Dir.System().JWT, nil
}

// mergeSystem stores the system account with the changes in serverJWTs and the revocations in more, and prints a note of what it merged.
func (r Locked) mergeSystem(serverJWTs []string, more jwt.RevocationList) error {
	merged, err := r.w.Dir.MergeSystem(serverJWTs, more, r.w.Now())
	r.w.reportMerged(merged)
	return err
}

// reportMerged prints the changes that were merged from the servers' system account, because the doctor will no longer find them.
func (w *Writer) reportMerged(merged []string) {
	if len(merged) > 0 {
		fmt.Fprintf(w.Notes, "cotalctl: note: the system account was changed outside %s, such as by a copy of it, and the changes are kept: %s\n",
			show.Path(w.Dir.Path()), strings.Join(merged, "; "))
	}
}
