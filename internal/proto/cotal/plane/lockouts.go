package plane

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/wire"
)

// remember records a retirement or revocation outside the ledger, so that a restore does not undo it. The restore itself revokes the entries
// of creds, because another instance of the callout may run before the plane does.
func (s *Server) remember(d deferred, creds ...cotal.Credential) {
	now := s.config.Env.Now()
	operation, _ := json.Marshal(d) // cannot fail: strings and numbers
	lines := []keydir.Lockout{{At: now, Kind: keydir.ByPlane, Operation: operation}}
	rules := s.issuing().rules
	account := keydir.AccountID(s.space.Topology.Accounts, rules.Reader.Account)
	ledger := rules.List[0].Must[0].Bucket // see credentialRow
	for _, c := range creds {
		lines = append(lines, keydir.Lockout{At: now, Kind: keydir.RevokedEntry, Account: account, Bucket: ledger, Key: credentialKey(c), Ledgered: true})
	}
	if err := keydir.AddLockout(s.space.Dir.Path(), s.space.Name, lines...); err != nil {
		s.log.Error("a restore would undo this "+d.Kind, "principal", d.Principal, "error", err)
	}
}

func barOf(h wire.Holder) cotal.Bar {
	return cotal.Bar{Principal: h.Dot(), LifecycleUID: h.LifecycleUID}
}

// repeatLockouts defers the operations that a restore has undone. Their bars count before the first login.
func (s *Server) repeatLockouts(context.Context) error {
	all, err := keydir.Lockouts(s.space.Dir.Path(), s.space.Name)
	var undone []keydir.Lockout
	for at, l := range all {
		switch l.Kind {
		case keydir.Restored:
			undone = append(undone, keydir.LockoutsSince(all[:at], keydir.ByPlane, l.At)...)
		case keydir.Repeated:
			undone = nil
		}
	}
	if err != nil || len(undone) == 0 {
		return err
	}
	operations := make([]deferred, len(undone))
	for at, l := range undone {
		if err := json.Unmarshal(l.Operation, &operations[at]); err != nil {
			return err
		}
	}
	if err := s.editDeferred(func(all []deferred) []deferred { return append(all, operations...) }); err != nil {
		return err
	}
	return keydir.AddLockout(s.space.Dir.Path(), s.space.Name, keydir.Lockout{At: s.config.Env.Now(), Kind: keydir.Repeated})
}

// retireForGood retires a lifecycle, and remembers that. One that waits for a server counts too, because the plane finishes it by itself.
func (s *Server) retireForGood(ctx context.Context, op cotal.Op, h wire.Holder, creds []cotal.Credential) error {
	err := s.plane.Retire(ctx, op, h)
	if errors.Is(err, cotal.ErrRetired) {
		err = nil
	}
	if err == nil || cotal.CodeOf(err) == cotal.Unavailable && !cotal.NoRoom(err) {
		own := func(c cotal.Credential) bool { return c.LifecycleUID == h.LifecycleUID } // the alias may have a successor
		s.remember(deferred{Kind: retirement, Bar: barOf(h)}, slice.Filter(creds, own)...)
	}
	return err
}
