package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Writer changes the accounts of one space, and the system account. It is not safe for concurrent use, but several may work on one directory.
type Writer struct {
	Dir   *keydir.Dir
	Space string // "" to change only the system account
	Now   func() time.Time
	Wait  time.Duration // how long to wait for each holder of a file lock or of the push lock
	Notes io.Writer

	Links   []*Link           // the broker that the command names, and then the directory's other brokers
	Timeout time.Duration     // how long the servers may take to enforce a push
	Pushed  func(name string) // called for each account that the servers accepted; may be nil

	// NoWait marks a revocation, which another command must not hold up. If it cannot write to the directory, it changes only the servers' JWTs.
	NoWait bool
	// PushOnly forbids changing the directory's accounts, because another run may be changing them elsewhere.
	PushOnly bool
	// Damage is the error of the damaged file that has made [Writer.Revoke] set PushOnly.
	Damage error

	revocationSet keydir.RevocationSet          // what this run revokes; the directory may not have stored it
	known         map[*Link]map[string]Versions // the JWTs that were read since the last push, by account
	lost          map[*Link]error               // other brokers that have stopped answering
	configErr     error                         // why server.conf is out of date
}

// Locked edits a directory whose accounts are locked. Only [Writer.Update] creates one, so no edit can rely on a read before the lock.
type Locked struct{ w *Writer }

// Update locks the accounts, applies the revocation sets that wait for the lock, and calls edit. edit must not wait for a server or a person.
func (w *Writer) Update(ctx context.Context, edit func(Locked) error) error {
	unlock, err := keydir.AwaitAccounts(ctx, w.Dir, w.Wait)
	if err != nil {
		return err
	}
	defer unlock()
	r := Locked{w}
	if w.hasDeferred() {
		if err := keydir.TakeWaiting(w.Dir, w.Space, r.revokeDeferred); err != nil {
			return err
		}
	}
	return edit(r)
}

func (w *Writer) hasDeferred() bool {
	return w.Space != "" && keydir.HasWaiting(w.Dir, w.Space) && !w.migrating()
}

// ApplyWaiting applies the revocation sets that wait for the lock, if there are any.
func (w *Writer) ApplyWaiting(ctx context.Context) error {
	if !w.hasDeferred() {
		return nil
	}
	return w.Update(ctx, func(Locked) error { return nil }) // Update applies them before any edit
}

// migrating reports whether the space is being moved or restored. The servers' JWTs then block all connections; the directory's do not.
func (w *Writer) migrating() bool {
	info, _ := w.Dir.Space(w.Space) // a space that is being made has no record yet
	return info.Away != ""          // the reason why the space is not served here
}

// Ensure creates an account, or updates it to match a spec. See [keydir.Dir.EnsureAccount].
func (r Locked) Ensure(spec keydir.AccountSpec) (*keydir.Account, keydir.Change, error) {
	return r.w.Dir.EnsureAccount(spec)
}

// EditSystem makes the next revision of the system account. It keeps the revocations and renewals in serverJWTs.
func (r Locked) EditSystem(serverJWTs []string, edit func(*jwt.AccountClaims)) error {
	return r.w.Dir.ReviseSystem(serverJWTs, edit, r.w.Now())
}

// AddSystemKey begins or resumes a rotation of the system account's key. The new JWT supersedes serverJWTs.
func (r Locked) AddSystemKey(serverJWTs []string, o keydir.Options) error {
	d := r.w.Dir
	token, err := d.SystemWith(serverJWTs)
	if err != nil {
		return err
	}
	if token != d.System().JWT { // the servers have changes or a later date, so an empty edit first merges their JWTs
		if err := r.EditSystem(serverJWTs, func(*jwt.AccountClaims) {}); err != nil {
			return err
		}
	}
	return d.StageSystem(o)
}

// DropOldSystemKeys removes every signing key of the system account, except the key that [Locked.AddSystemKey] added.
func (r Locked) DropOldSystemKeys() error { return r.w.Dir.DropSystem(r.w.Now()) }

// ReplaceOperator signs all accounts of the directory with a new key. It keeps the revocations in serverJWTs.
func (r Locked) ReplaceOperator(serverJWTs []string, rand io.Reader) error {
	return r.w.Dir.RotateOperatorKeeping(r.w.Now(), rand, serverJWTs)
}

// Resign signs all accounts of a directory under an external operator with another key of that operator. See [keydir.ReplaceSigner].
func (r Locked) Resign(operator string, key nkeys.KeyPair, serverJWTs []string) error {
	return keydir.ReplaceSigner(r.w.Dir, operator, key, serverJWTs, r.w.Now())
}

// Restore writes the accounts and files of a backup. See [keydir.Dir.Unpack].
func (r Locked) Restore(b *keydir.Bundle, state *keydir.Restoring) error {
	return keydir.UnpackJoined(r.w.Dir, r.w.Space, b, state, r.w.Now())
}

// Unblock returns an account's JWT, dated after serverJWTs, so that it replaces a JWT that blocks all connections.
func (r Locked) Unblock(id string, serverJWTs []string) (string, error) {
	a, err := r.w.Dir.Account(r.w.Space, id)
	if err != nil {
		return "", err
	}
	return r.w.Dir.Reopen(a, serverJWTs, r.w.Now())
}

// writeServerConfig writes the accounts into server.conf. It skips a copied directory, where only that file names the old location.
func (r Locked) writeServerConfig() error {
	d := r.w.Dir
	if d.CopiedFrom() != "" {
		return nil
	}
	_, _, err := d.WriteServerConfig(d.ConfigOptions())
	isRevocation := r.w.NoWait
	if err != nil && isRevocation { // server.conf needs all spaces, but a damaged space must not stop a revocation
		r.w.configErr = exit.WithHint(fmt.Errorf("the revocation is recorded, but server.conf lacks it: %w", err), "repair that, and run it again")
		return nil
	}
	return err
}

// ServerJWTs returns an account's distinct JWTs on the servers of all brokers, sorted. "" stands for a server that has no JWT of the account. The
// answers are cached until this run's next push.
func (w *Writer) ServerJWTs(ctx context.Context, account string) (serverJWTs []string, err error) {
	for _, l := range w.Links {
		v, err := w.read(ctx, l, account)
		if err != nil {
			return nil, err
		}
		serverJWTs = sorted.Set(serverJWTs, v.All())
	}
	return serverJWTs, nil
}

// Unknown reports whether no server of the first broker has an account.
func (w *Writer) Unknown(ctx context.Context, account string) (bool, error) {
	if len(w.Links) == 0 {
		return true, nil
	}
	v, err := w.read(ctx, w.Links[0], account)
	return !slices.ContainsFunc(v.All(), func(token string) bool { return token != "" }), err
}

// Deleted reports whether, at the last read, a broker still had an account's JWT loaded that none of its resolvers stored. A server refuses the
// users of a deleted account until it gets a different JWT.
func (w *Writer) Deleted(a *keydir.Account) bool {
	for _, byAccount := range w.known {
		v := byAccount[a.Public]
		storedByNone := len(v.Stored) > 0 && slices.Max(v.Stored) == "" // every resolver has answered with ""
		if storedByNone && slices.Contains(sorted.Values(v.Enforced), a.JWT) {
			return true
		}
	}
	return false
}

// DropReadings drops the cached JWTs, so that the next read asks the servers again.
func (w *Writer) DropReadings() { w.known = nil }

// read returns an account's JWTs on one broker, and caches them in w.known. It returns an error only for the first broker. If another broker
// fails, or has a JWT that this operator has not signed, the run continues without that broker.
func (w *Writer) read(ctx context.Context, l *Link, account string) (Versions, error) {
	if v, has := w.known[l][account]; has || w.lost[l] != nil {
		return v, nil
	}
	v, err := l.Read(ctx, account)
	serverJWTs := slice.Filter(v.All(), func(token string) bool { return token != "" })
	if l != w.Links[0] && len(w.Dir.Signed(account, serverJWTs)) < len(serverJWTs) {
		err = errForeign
	}
	if err != nil {
		return Versions{}, w.dropLink(l, err)
	}
	if w.known == nil {
		w.known = map[*Link]map[string]Versions{}
	}
	if w.known[l] == nil {
		w.known[l] = map[string]Versions{}
	}
	w.known[l][account] = v
	return v, nil
}

var errForeign = errors.New("it has accounts that this operator has not signed")

// dropLink returns err for the first broker. It records any other broker as lost, and returns nil.
func (w *Writer) dropLink(l *Link, err error) error {
	if l == w.Links[0] {
		return err
	}
	if w.lost == nil {
		w.lost = map[*Link]error{}
	}
	names := strings.Join(sorted.Set(sorted.Values(l.Servers)), ", ")
	hint := "run it again"
	if errors.Is(err, errForeign) || errors.Is(err, ErrUntrusted) {
		hint = "restart it on the output of cotalctl broker config; if it is gone for good, give its address to cotalctl broker forget"
	}
	w.lost[l] = exit.Refused(fmt.Errorf("the change is not confirmed on %s: %w", names, err), hint)
	return nil
}

// InOrder returns the space's accounts in the order in which servers accept them: exporters before importers, and the callout account last.
func (w *Writer) InOrder() ([]*keydir.Account, error) {
	ids, err := w.Dir.AccountIDs(w.Space)
	if err != nil {
		return nil, err
	}
	out := make([]*keydir.Account, len(ids))
	for i, id := range ids {
		if out[i], err = w.Dir.Account(w.Space, id); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(out, func(a, b *keydir.Account) int {
		calloutLast := cmp.Compare(len(a.Claims.Authorization.AuthUsers), len(b.Claims.Authorization.AuthUsers))
		importersLater := cmp.Compare(len(a.Claims.Imports), len(b.Claims.Imports))
		return cmp.Or(calloutLast, importersLater)
	})
	return out, nil
}
