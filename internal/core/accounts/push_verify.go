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

// Proof is what a convergence has read back.
type Proof struct {
	Servers []string // names of the servers that enforce every account, sorted
	// Outdated is set if another copy of the directory has changed an account of the space. The servers then have that copy's claims, with
	// the denials of both.
	Outdated    error
	SystemAhead bool  // the same for the system account
	Lost        error // another broker has stopped answering, another run may undo the push, or server.conf lacks a revocation
}

// Converge brings every account of the space, and the system account, into force on the servers of all links. An account that fails does
// not keep the others back.
func (w *Writer) Converge(ctx context.Context) (Proof, error) { return w.converge(ctx, w.Space != "") }

// ConvergeSystem is [Writer.Converge] for the system account alone.
func (w *Writer) ConvergeSystem(ctx context.Context) (Proof, error) { return w.converge(ctx, false) }

// convergence is one call of [Writer.Converge].
type convergence struct {
	*Writer
	Proof
	ctx    context.Context
	whole  bool
	seen   map[string][]string // every JWT that was read, heard or pushed, by account
	failed map[string]error    // by account
	pushed []string            // names of accounts
	isAway bool                // caches away(), which parses the space's whole record
}

// goal is the JWT that some servers lack.
type goal struct {
	account *keydir.Account
	token   string
	links   []*Link
}

func (w *Writer) converge(ctx context.Context, whole bool) (Proof, error) {
	if len(w.Links) == 0 {
		return Proof{Lost: w.unwritten}, nil
	}
	c := &convergence{Writer: w, ctx: ctx, whole: whole, seen: map[string][]string{}, failed: map[string]error{}}
	err := c.run()
	if err := cmp.Or(err, cmp.Or(sorted.Values(c.failed)...)); err != nil {
		return Proof{}, err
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
	c.Lost = cmp.Or(c.Lost, w.unwritten)
	return c.Proof, nil
}

func (c *convergence) run() error {
	if !c.Urgent {
		if goals, err := c.compare(); err != nil || len(goals) == 0 {
			return err
		}
	}
	t := c.newTurn()
	defer t.end(c.ctx)
	for {
		if err := c.inTurn(t); !errors.Is(err, errYielded) {
			return err
		}
	}
}

// inTurn waits for the turn, and repairs. It does not let a run that seems frozen hold up its pushes, but has proven nothing until that one
// has ended.
func (c *convergence) inTurn(t *turn) error {
	other := t.await(c.ctx, c.Wait)
	if other != nil {
		if err := t.overtake(c.ctx, func() error { return c.pushOnce(t) }); err != nil {
			return err
		}
	}
	for end := time.Now().Add(c.Timeout); ; {
		if other != nil {
			other = t.await(c.ctx, max(time.Until(end), c.Timeout/4))
		}
		if other != nil {
			c.Lost = other.refusal()
			if !c.Urgent { // its next steps rely on the accounts; a revocation goes on to the other brokers
				return cmp.Or(c.ctx.Err(), c.Lost)
			}
			return c.ctx.Err()
		}
		var err error
		if other, err = c.repair(t); other == nil {
			return err
		}
	}
}

// compareAnew begins to listen before it reads, so no push of another program falls between the two unnoticed.
func (c *convergence) compareAnew() ([]goal, error) {
	for _, l := range c.Links {
		l.Listen(c.ctx)
	}
	c.Forget()
	return c.compare()
}

func (c *convergence) pushOnce(t *turn) error {
	goals, err := c.compareAnew()
	if err != nil {
		return err
	}
	return c.push(t, goals)
}

// repair pushes until a reading finds nothing to push. It stops if it meets another run, and returns that one.
func (c *convergence) repair(t *turn) (*rival, error) {
	var end time.Time
	for pause := readAgain(); ; {
		goals, err := c.compareAnew()
		if err != nil || len(goals) == 0 {
			return nil, err
		}
		g := goals[0]
		repeated := slices.Contains(c.seen[g.account.Public], g.token) // otherwise another command has changed the record meanwhile
		if !end.IsZero() && (time.Now().After(end) || repeated && pause.Sleep(c.ctx) != nil) {
			l := g.links[0]
			return nil, cmp.Or(c.ctx.Err(), explained(g.account, l.errLacking(c.known[l][g.account.Public], g.token)))
		}
		if err := c.push(t, goals); err != nil {
			return nil, err
		}
		if other := t.oldestRival(c.ctx); other != nil {
			return other, nil
		}
		if end.IsZero() {
			end = time.Now().Add(c.Timeout)
		}
	}
}

// push records each account's failure, and returns only errYielded.
func (c *convergence) push(t *turn, goals []goal) error {
	for _, g := range goals {
		key := g.account.Public
		c.seen[key] = sorted.Set(c.seen[key], []string{g.token})
		c.pushed = slice.AppendNew(c.pushed, g.account.Name)
		for _, l := range g.links {
			err := l.send(t.guard(c.ctx), key, g.token)
			if errors.Is(err, errYielded) {
				return err
			}
			if err != nil {
				c.failed[key] = explained(g.account, c.lose(l, err))
			}
		}
	}
	return nil
}

func explained(a *keydir.Account, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrNobody), errors.Is(err, ErrNotCached), errors.Is(err, ErrUntrusted), errors.Is(err, ErrNotEnforced):
		// The command knows the remedy.
		return fmt.Errorf("account %s: %w", a.Name, err)
	}
	return connect.Explained("account "+a.Name, err)
}

// accounts reads the record. The system account comes last, because its push may end this run's own connections.
func (c *convergence) accounts() (all []*keydir.Account, err error) {
	if c.whole {
		all, err = c.InOrder()
	}
	if err := cmp.Or(err, c.Dir.ReloadSystem()); err != nil {
		return nil, err
	}
	if c.Dir.Guest() && !c.DeniesInSystem() { // it is the operator's to push
		return all, nil
	}
	return append(all, c.Dir.System()), nil
}

// compare reads the servers and then the record, and returns what they lack.
func (c *convergence) compare() (goals []goal, err error) {
	all, err := c.accounts()
	if err != nil {
		return nil, err
	}
	asked := map[string]bool{}
	for _, a := range all {
		held, err := c.Held(c.ctx, a.Public)
		if err != nil {
			return nil, explained(a, err)
		}
		c.seen[a.Public], asked[a.Public] = sorted.Set(c.seen[a.Public], held), true
	}
	c.hear()
	if c.whole && !c.Detached {
		if err := c.tolerate(c.Settle(c.ctx)); err != nil {
			return nil, err
		}
	}
	if all, err = c.accounts(); err != nil {
		return nil, err
	}
	c.isAway = c.away()
	for _, a := range all {
		if !asked[a.Public] || c.failed[a.Public] != nil { // another command has just made it, and will push it
			continue
		}
		g := goal{account: a}
		g.token, c.failed[a.Public] = c.render(a)
		if g.token == "" {
			continue
		}
		g.links = slice.Filter(c.Links, func(l *Link) bool { return c.lost[l] == nil && !c.known[l][a.Public].Only(g.token) })
		if len(g.links) > 0 {
			goals = append(goals, g)
		}
	}
	return goals, nil
}

// hear adds the pushes of others to what was seen.
func (c *convergence) hear() {
	for _, l := range c.Links {
		for _, token := range l.heard(c.ctx) {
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

// tolerate lets a revocation go on without the record, if that is locked.
func (c *convergence) tolerate(err error) error {
	if c.Urgent && errors.Is(err, keydir.ErrLocked) {
		c.Detached = true
		return nil
	}
	return err
}

// render returns the JWT that the servers should have, and stores what is new in those that were seen. It returns "" for an account that
// must be left alone.
func (c *convergence) render(a *keydir.Account) (string, error) {
	merge := c.mergeAccount
	if a.Public == c.Dir.SystemAccount() {
		merge = c.mergeSystem
	}
	if token, err := merge(a); token != "" || c.tolerate(err) != nil {
		return token, err
	}
	seen := c.seen[a.Public]
	if shut := slice.Filter(seen, keydir.IsShut); len(shut) > 0 && c.isAway {
		seen = shut
	}
	return c.Dir.DenyOnly(a, seen, c.denial.Users[a.Public], c.denial.Signers[a.Public], c.Now())
}

// mergeAccount returns the record's JWT of an account, or "" if the record does not count.
func (c *convergence) mergeAccount(a *keydir.Account) (token string, err error) {
	seen := c.seen[a.Public]
	if stale := c.Dir.CheckCurrent(a, seen); stale != nil || c.Detached || c.isAway {
		c.Outdated = cmp.Or(c.Outdated, stale)
		return "", nil
	}
	if !a.HasNews(seen) && !c.Deleted(a) {
		return a.JWT, nil
	}
	err = c.Update(c.ctx, func(r Record) error {
		merged, _, err := r.Ensure(DenialSpec(a, keydir.Denial{}, seen, c.Now()))
		if err != nil {
			return err
		}
		token = merged.JWT
		if c.Deleted(merged) {
			if token, err = c.Dir.Redate(merged, c.Now()); err != nil {
				return err
			}
		}
		return r.preload()
	})
	c.isAway = c.away() // a move may have had the lock meanwhile
	return token, err
}

// mergeSystem is mergeAccount for the system account.
func (c *convergence) mergeSystem(a *keydir.Account) (token string, err error) {
	seen := c.seen[a.Public]
	if !slices.ContainsFunc(seen, func(held string) bool { return held != a.JWT }) && !c.Detached {
		return a.JWT, nil
	}
	c.SystemAhead = c.Dir.SystemAhead(seen)
	if c.SystemAhead || c.Detached {
		return "", nil
	}
	if token, err = c.Dir.SystemWith(seen); err != nil || token == a.JWT {
		return token, err
	}
	err = c.Update(c.ctx, func(r Record) error {
		if err := r.mergeSystem(seen, nil); err != nil {
			return err
		}
		return r.preload()
	})
	if err != nil {
		return "", err
	}
	return c.Dir.System().JWT, nil
}

func (r Record) mergeSystem(held []string, more jwt.RevocationList) error {
	taken, err := r.w.Dir.MergeSystem(held, more, r.w.Now())
	r.w.noteTaken(taken)
	return err
}

// noteTaken reports what the directory has taken over from the servers' system account. The doctor will no longer find those changes.
func (w *Writer) noteTaken(taken []string) {
	if len(taken) > 0 {
		fmt.Fprintf(w.Notes, "cotalctl: note: the system account was changed outside %s, such as by a copy of it, and the changes are kept: %s\n",
			show.Path(w.Dir.Path()), strings.Join(taken, "; "))
	}
}
