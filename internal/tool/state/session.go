// Package state keeps a target's keys and records as one encrypted object in a git branch, S3 or a Secret, so that a team and its jobs
// share them (docs/team.md, docs/design/keys.md#a-shared-state). A command works on a private copy, which is saved before every effect.
// Start at [Pointer.Use] in session.go; save.go has the lease.
package state

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"sync"
	"time"

	"filippo.io/age"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
)

// Access says what a command does with the state.
type Access int

// The values of Access.
const (
	Plans   Access = iota // saves nothing
	Reads                 // saves only a renewal of the system credentials
	Peeks                 // is Reads, but makes do with the last copy if the store is away
	Edits                 // is run again if another run was faster, as long as it has had no effect
	Revokes               // has its effects at once and without the lease, and saves afterwards; see revoke.go
	Owns                  // cannot be run again, and so gets the lease before it begins
)

// Session is one attempt of a command on the state.
type Session struct {
	*Folder
	*client

	ctx      context.Context
	cancel   context.CancelCauseFunc
	then     []func() error
	detached bool // see Detached
	restored bool // RestoreSite has run
	accepted bool // a command that edits has succeeded
	reserve  int  // bytes that the store must have left at the first save

	mu      sync.Mutex
	next    header // the header of the next save
	saved   bool
	renewed time.Time // when the last save began
	failed  error     // once a save has failed, no other is tried
}

// client has what lasts through all attempts of a command.
type client struct {
	Pointer    *Pointer
	access     Access
	notes      io.Writer
	store      store
	limit      int
	identities []age.Identity
	killed     map[string]bool // the leases of runs that have certainly ended

	stored  object // as last read or written
	version string
	lapsed  string    // a version whose lease has run out
	copied  bool      // stored is the last copy that this machine has seen
	since   time.Time // when this command began to wait for the lease

	records []func(dir string) error // see [Session.Record]
}

// Use calls run with the unpacked state, and saves what it has changed. In run's context, [effect.Before] saves and takes the lease.
func (p *Pointer) Use(ctx context.Context, access Access, notes io.Writer, run func(context.Context, *Session) error) (err error) {
	c := &client{Pointer: p, access: access, notes: notes}
	if c.killed, err = sweep(); err != nil {
		return err
	}
	if c.identities, err = p.identities(ctx); err != nil {
		return err
	}
	if access == Revokes || access == Peeks {
		defer c.saveRecords(ctx)
		return c.hurry(ctx, run)
	}
	if c.store, c.limit, err = p.open(ctx); err != nil {
		return err
	}
	return c.inTurn(ctx, run)
}

// inTurn repeats a command until no other run is faster.
func (c *client) inTurn(ctx context.Context, run func(context.Context, *Session) error) (err error) {
	for err = c.read(ctx); err == nil; err = c.await(ctx) {
		if err = c.attempt(ctx, run); !errors.Is(err, errOvertaken) {
			break
		}
	}
	return err
}

// read fetches the object.
func (c *client) read(ctx context.Context) error {
	data, version, err := get(ctx, c.store)
	return c.take(data, version, err)
}

// take opens what a store has answered.
func (c *client) take(data []byte, version string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return exit.Failed(fmt.Errorf("there is no state at %s", c.Pointer), "check that this is the right remote, store or cluster")
	} else if err != nil || version == c.version {
		return err
	}
	c.version, c.copied = version, false
	first := c.stored.Secret == nil
	if c.stored, err = c.Pointer.unseal(data, c.identities); err != nil {
		return err
	}
	if first && digest(c.stored.Secret) != c.Pointer.ID {
		fmt.Fprintln(c.notes, "cotalctl: warning: a removed recipient could forge the state for this checkout: pull, or repeat cotalctl state keys")
	}
	c.Pointer.keepCopy(data)
	return nil
}

// await waits until the lease is free, or has not been renewed for leaseTime by this machine's clock. It gives up after --timeout.
func (c *client) await(ctx context.Context) error {
	if c.since.IsZero() {
		c.since = time.Now()
	}
	limit := retry.Given(ctx, math.MaxInt64)
	announce := sync.OnceFunc(func() {
		fmt.Fprintf(c.notes, "cotalctl: note: %s has changed the state or is changing it; this one starts again after it, or a minute after its last sign of life\n",
			c.holder())
	})
	var since time.Time
	for pause := retry.NewBackoff(20*time.Millisecond, min(2*time.Second, limit/4)); ; {
		before := c.version
		if err := c.read(ctx); err != nil {
			return err
		}
		announce()
		if c.free() {
			return nil
		}
		if c.version != before || since.IsZero() {
			since = time.Now()
		} else if time.Since(since) >= leaseTime {
			c.lapsed = c.version
			return nil
		}
		if time.Since(c.since) >= limit {
			return exit.Failed(fmt.Errorf("%s %w after %v; nothing was changed", c.holder(), ErrLeased, limit),
				"run it again when that has ended; without --timeout, a run waits for it, and takes over the lease of one that was killed")
		}
		if err := pause.Sleep(ctx); err != nil {
			return err
		}
	}
}

// holder names the run that has the lease.
func (c *client) holder() string {
	if c.stored.Holder == "" {
		return "another run"
	}
	return "another run (" + textfmt.Printable(textfmt.Shorten(c.stored.Holder, 200)) + ")"
}

// free reports whether the lease can be taken. Its holder's own date counts only with a margin, because clocks differ.
func (c *client) free() bool {
	old := c.stored.Renewed > 0 && time.Since(time.Unix(c.stored.Renewed, 0)) > 3*leaseTime
	return c.stored.Lease == "" || c.killed[c.stored.Lease] || c.lapsed == c.version || old
}

func (c *client) attempt(ctx context.Context, run func(context.Context, *Session) error) (err error) {
	s := &Session{client: c, next: c.stored.header, detached: c.copied || (c.access == Revokes || c.access == Peeks) && !c.free()}
	if s.Folder, err = newFolder(); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, s.remove()) }()
	show.Alias(s.Path(Dir), show.Path(c.Pointer.Path))
	show.Alias(s.Path(), show.Path(c.Pointer.Path))
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	defer s.cancel(nil)
	stop := s.keepLease()
	if err = s.unpack(c.stored.files); err == nil && c.access == Owns {
		err = s.save(true)
	}
	if err == nil {
		err = run(effect.Guard(s.ctx, s.beforeEffect), s)
	}
	stop()
	if s.detached {
		return s.finishDetached(err)
	}
	return s.finish(err)
}

// finish makes the last save. result is the command's own.
func (s *Session) finish(result error) error {
	if result != nil && !s.saved {
		s.next.Commits = s.stored.Commits // the policy was not applied
	}
	s.accepted = result == nil && s.access >= Edits
	err := s.save(false)
	if before := s.version; err == nil && result != nil && !s.saved && s.Repeats() && s.read(s.ctx) == nil && s.version != before {
		err = errOvertaken // it may have failed because it saw the servers after another run's push, but the state before it
	}
	if err != nil {
		return s.unrecorded(result, err)
	}
	for _, step := range s.then {
		err = cmp.Or(err, step())
	}
	if err == nil || result == nil {
		return cmp.Or(result, err)
	}
	return errors.Join(result, err)
}

// Repeats reports whether the command is run again if another run is faster.
func (s *Session) Repeats() bool { return s.access == Edits || s.access == Revokes }

// Unsaved reports whether a save has failed, so that the command's own result does not hold.
func (s *Session) Unsaved() bool { return s.failed != nil || s.copied && s.access == Revokes }

// Then runs step once the state is saved for the last time. Without a session it runs it now.
func (s *Session) Then(step func() error) error {
	if s == nil {
		return step()
	}
	s.then = append(s.then, step)
	return nil
}

// Create makes a state from what fill puts into the session's folder, and sets the pointer's id. The caller writes the pointer.
func (p *Pointer) Create(ctx context.Context, recipients []string, fill func(*Session) error) (err error) {
	s := &Session{client: &client{Pointer: p, access: Owns}, ctx: ctx, cancel: func(error) {}, restored: p.Conf != "", reserve: spare,
		next: header{Schema: schema, Secret: newSecret(), Recipients: recipients}}
	p.ID = digest(s.next.Secret)
	if s.identities, err = p.identities(ctx); err == nil {
		err = p.checkOpens(ctx, s.next, s.identities, "add it with --recipient, or unset "+IdentityVariable+" if the state is only for others")
	} else if !errors.Is(err, backup.ErrPassphrase) {
		err = nil // the state is for others
	}
	if err != nil {
		return err
	}
	if err := p.noteRepository(ctx); err != nil {
		return err
	}
	if s.store, s.limit, err = p.open(ctx); err != nil {
		return err
	}
	if _, err := sweep(); err != nil {
		return err
	}
	if s.Folder, err = newFolder(); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, s.remove()) }()
	if err := fill(s); err != nil {
		return err
	}
	o, err := s.collect(true)
	if err != nil {
		return err
	}
	data, err := s.seal(o)
	if err != nil {
		return err
	}
	if s.version, err = p.claim(ctx, s.store); err == nil {
		_, err = swap(ctx, s.store, data, s.version)
	}
	return err
}

func newSecret() []byte {
	secret := make([]byte, 32)
	rand.Read(secret)
	return secret
}

// Recipients returns the public keys that the state is encrypted to.
func (s *Session) Recipients() []string { return s.next.Recipients }

// SetRecipients replaces the recipients. If it removes one, it also replaces the secret with which that one could forge the state. It
// rewrites the pointer if that lacks the newest id.
func (s *Session) SetRecipients(keys []string) (rewritten bool, err error) {
	next, p := s.next, *s.Pointer
	if slices.ContainsFunc(next.Recipients, func(key string) bool { return !slices.Contains(keys, key) }) {
		next.Secret, next.Former = newSecret(), append(slices.Clone(next.Former), next.Secret)
	}
	next.Recipients, p.ID = keys, digest(next.Secret)
	const hint = "add it, and let a remaining recipient remove it: that proves that one of them can open the state"
	if err := p.checkOpens(s.ctx, next, s.identities, hint); err != nil {
		return false, err
	}
	if s.next, rewritten = next, p.ID != s.Pointer.ID; rewritten {
		s.then = append(s.then, p.Write)
	}
	return rewritten, nil
}

// checkOpens fails unless one of the identities could open an object with this header.
func (p *Pointer) checkOpens(ctx context.Context, h header, identities []age.Identity, hint string) error {
	trial, err := object{header: h}.seal(ctx)
	if err != nil {
		return err
	}
	if _, err = p.unseal(trial, identities); err != nil && !errors.Is(err, backup.ErrPlugin) {
		return exit.Refused(errors.New("your own key is not among the recipients; nothing was changed"), hint)
	}
	return err
}

// ErrLeased says that another run has kept the state for longer than this one may wait.
var ErrLeased = errors.New("still has the lease of the state")
