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
	Space string // "" for the system account alone
	Now   func() time.Time
	Wait  time.Duration // for one holder of a lock or of the turn
	Notes io.Writer

	Links   []*Link           // the broker that the command names, and then the directory's other brokers
	Timeout time.Duration     // how long the servers may take to enforce a push
	Pushed  func(name string) // called for each account that the servers took; may be nil

	// Urgent marks a revocation. If it cannot write the record, it changes only the servers' JWTs.
	Urgent bool
	// Detached says that another run may be changing the record elsewhere, so that this one must not.
	Detached bool

	denial    keydir.Denial                 // of this run; it may not be on record
	known     map[*Link]map[string]Versions // readings since the last push, by account
	lost      map[*Link]error               // other brokers that have stopped answering
	unwritten error                         // why server.conf is out of date
}

// Record is a directory whose accounts are locked. Only [Writer.Update] makes one, so nobody can act on what it read before the lock.
type Record struct{ w *Writer }

// Update locks the accounts, applies the denials that wait for the lock, and calls edit. edit must not wait for a server or a person.
func (w *Writer) Update(ctx context.Context, edit func(Record) error) error {
	unlock, err := keydir.AwaitAccounts(ctx, w.Dir, w.Wait)
	if err != nil {
		return err
	}
	defer unlock()
	r := Record{w}
	if w.defers() {
		if err := keydir.TakeDeferred(w.Dir, w.Space, r.denyLate); err != nil {
			return err
		}
	}
	return edit(r)
}

func (w *Writer) defers() bool {
	return w.Space != "" && keydir.HasDeferred(w.Dir, w.Space) && !w.away()
}

// Settle applies the denials that wait for the lock, if there are any.
func (w *Writer) Settle(ctx context.Context) error {
	if !w.defers() {
		return nil
	}
	return w.Update(ctx, func(Record) error { return nil })
}

// away reports whether the space is being moved or restored. The servers then have JWTs that admit no connection, while the directory
// keeps the usual ones.
func (w *Writer) away() bool {
	info, _ := w.Dir.Space(w.Space) // a space that is being made has no record yet
	return info.Away != ""
}

// Ensure creates an account, or brings it in line with a spec. See [keydir.Dir.EnsureAccount].
func (r Record) Ensure(spec keydir.AccountSpec) (*keydir.Account, keydir.Change, error) {
	return r.w.Dir.EnsureAccount(spec)
}

// EditSystem makes the next revision of the system account. It keeps the revocations and renewals in held, the servers' JWTs.
func (r Record) EditSystem(held []string, edit func(*jwt.AccountClaims)) error {
	return r.w.Dir.ReviseSystem(held, edit, r.w.Now())
}

// AddSystemKey begins or resumes a rotation of the system account's key. Its result supersedes the JWTs in held.
func (r Record) AddSystemKey(held []string, o keydir.Options) error {
	d := r.w.Dir
	token, err := d.SystemWith(held)
	if err != nil {
		return err
	}
	if token != d.System().JWT {
		if err := r.EditSystem(held, func(*jwt.AccountClaims) {}); err != nil {
			return err
		}
	}
	return d.StageSystem(o)
}

// DropOldSystemKeys leaves the system account only the key of [Record.AddSystemKey].
func (r Record) DropOldSystemKeys() error { return r.w.Dir.DropSystem(r.w.Now()) }

// ReplaceOperator signs all accounts of the directory with a new key. It keeps the revocations in held.
func (r Record) ReplaceOperator(held []string, rand io.Reader) error {
	return r.w.Dir.RotateOperatorKeeping(r.w.Now(), rand, held)
}

// Resign signs all accounts of a guest with another key of its operator. See [keydir.ReplaceSigner].
func (r Record) Resign(operator string, key nkeys.KeyPair, held []string) error {
	return keydir.ReplaceSigner(r.w.Dir, operator, key, held, r.w.Now())
}

// Restore writes the accounts and files of a backup. See [keydir.Dir.Unpack].
func (r Record) Restore(b *keydir.Bundle, note *keydir.Restoring) error {
	return keydir.UnpackJoined(r.w.Dir, r.w.Space, b, note, r.w.Now())
}

// Supersede dates an account's JWT after those in held, such as the one that shut it, and returns it.
func (r Record) Supersede(id string, held []string) (string, error) {
	a, err := r.w.Dir.Account(r.w.Space, id)
	if err != nil {
		return "", err
	}
	return r.w.Dir.Reopen(a, held, r.w.Now())
}

// preload writes the accounts into server.conf. That of a copied directory stays, because only it names the old location.
func (r Record) preload() error {
	d := r.w.Dir
	if d.CopiedFrom() != "" {
		return nil
	}
	_, _, err := d.WriteServerConfig(d.ConfigOptions())
	if err != nil && r.w.Urgent { // it reads the accounts of all spaces, whose damage must not stop a revocation
		r.w.unwritten = exit.WithHint(fmt.Errorf("the revocation is recorded, but server.conf lacks it: %w", err), "repair that, and run it again")
		return nil
	}
	return err
}

// Held returns the distinct JWTs that the servers of all brokers have for an account, sorted. "" stands for a server that has none. It asks
// the servers only if this run has not done so since its last push.
func (w *Writer) Held(ctx context.Context, account string) (held []string, err error) {
	for _, l := range w.Links {
		v, err := w.read(ctx, l, account)
		if err != nil {
			return nil, err
		}
		held = sorted.Set(held, v.All())
	}
	return held, nil
}

// Unknown reports whether no server of the first broker has an account.
func (w *Writer) Unknown(ctx context.Context, account string) (bool, error) {
	if len(w.Links) == 0 {
		return true, nil
	}
	v, err := w.read(ctx, w.Links[0], account)
	return !slices.ContainsFunc(v.All(), func(token string) bool { return token != "" }), err
}

// Deleted reports whether, at the last reading, a broker still had an account's JWT loaded that none of its resolvers stored. A server
// locks the users of a deleted account out until it gets another JWT than that one.
func (w *Writer) Deleted(a *keydir.Account) bool {
	for _, byAccount := range w.known {
		v := byAccount[a.Public]
		if len(v.Stored) > 0 && slices.Max(v.Stored) == "" && slices.Contains(sorted.Values(v.InForce), a.JWT) {
			return true
		}
	}
	return false
}

// Forget makes the next reading ask the servers again.
func (w *Writer) Forget() { w.known = nil }

// read returns an error only for the first broker. Another one that fails is left out from then on, so that it does not stop the run.
func (w *Writer) read(ctx context.Context, l *Link, account string) (Versions, error) {
	if v, has := w.known[l][account]; has || w.lost[l] != nil {
		return v, nil
	}
	v, err := l.Read(ctx, account)
	if held := slice.Filter(v.All(), func(token string) bool { return token != "" }); l != w.Links[0] && len(w.Dir.Signed(account, held)) < len(held) {
		err = errForeign
	}
	if err != nil {
		return Versions{}, w.lose(l, err)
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

func (w *Writer) lose(l *Link, err error) error {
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

// InOrder returns the accounts of the space in the order in which servers can take them: exporters before importers, and the callout's last.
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
	rank := func(a *keydir.Account) int { return len(a.Claims.Imports) + len(a.Claims.Authorization.AuthUsers)<<20 }
	slices.SortStableFunc(out, func(a, b *keydir.Account) int { return cmp.Compare(rank(a), rank(b)) })
	return out, nil
}
