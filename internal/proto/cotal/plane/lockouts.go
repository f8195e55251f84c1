package plane

import (
	"context"
	"encoding/json"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/wire"
)

// remember records a retirement or revocation outside the ledger, so that a restore does not undo it.
func (s *Server) remember(d deferred) {
	operation, _ := json.Marshal(d) // cannot fail: strings and numbers
	line := keydir.Lockout{At: s.config.Env.Now(), Kind: keydir.ByPlane, Operation: operation}
	if err := keydir.AddLockout(s.space.Dir.Path(), s.space.Name, line); err != nil {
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
