package plane

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// remember records a retirement or revocation outside the ledger, so that a restore does not undo it. The restore itself revokes the entries
// of creds, because another instance of the callout may run before the plane does.
func (s *Server) remember(d deferred, creds ...cotal.Credential) {
	s.addLockouts(byPlane(d, ""), s.entriesOf(creds))
}

func byPlane(d deferred, step string) []keydir.KVRevocation {
	operation, _ := json.Marshal(d) // cannot fail: strings and numbers
	return []keydir.KVRevocation{{Kind: keydir.ByPlane, Operation: operation, Step: step}}
}

// entry returns the line that revokes an entry of the bucket auth or records.
func (s *Server) entry(bucket, key string) keydir.KVRevocation {
	account := keydir.AccountID(s.space.Topology.Accounts, s.issuing().rules.Reader.Account)
	return keydir.KVRevocation{Kind: keydir.RevokedEntry, Account: account, Bucket: ep.Space(s.space.Name).Bucket(bucket), Key: key, Ledgered: true}
}

func (s *Server) entriesOf(creds []cotal.Credential) []keydir.KVRevocation {
	return slice.Map(creds, func(c cotal.Credential) keydir.KVRevocation { return s.entry("auth", credentialKey(c)) })
}

func (s *Server) addLockouts(parts ...[]keydir.KVRevocation) {
	lines := slices.Concat(parts...)
	now := s.config.Env.Now()
	for at := range lines {
		lines[at].At = now
	}
	if err := keydir.AddKVRevocation(s.space.Dir.Path(), s.space.Name, lines...); err != nil {
		s.log.Error("a restore would undo this revocation", "operation", string(lines[0].Operation), "entry", lines[0].Key, "error", err)
	}
}

// rememberSigner needs no operation of the plane, because every verifier reads the status.
func (s *Server) rememberSigner(keyID string) {
	s.addLockouts([]keydir.KVRevocation{s.entry("records", "signer."+keyID+".status")})
}

// rememberHandle also freezes a source gate that the backup lacks, because a live handle has no other record.
func (s *Server) rememberHandle(h api.HandleName) {
	name := h.KeyID + "." + h.ID
	gate := s.entry("auth", "srcgate."+name)
	gate.State = "frozen"
	gate.Ledgered = false
	s.addLockouts(byPlane(deferred{Kind: revocation, Handle: h}, ""), []keydir.KVRevocation{gate, s.entry("records", "handle."+name+".status")})
}

// rememberEnd records what an operation of the operator has begun to end: a lifecycle, or the epoch in before.
//
// A takeover is repeated as a revocation of the login. A second takeover would keep evicting the holder of the new file, which the restored
// ledger lacks. step says how to admit the principal again.
func (s *Server) rememberEnd(ctx context.Context, h wire.Holder, before cotal.Status, step string) {
	after, err := s.plane.Show(context.WithoutCancel(ctx), h.Principal)
	retires := after.State == retired || pending(after) == retirement
	advances := after.Epoch > before.Epoch || pending(after) == takeover
	switch {
	case registration.Own(h.Principal): // the secret of the services outlasts a takeover, and the keys of hosts are revoked in their accounts
	case retires:
		s.remember(deferred{Kind: retirement, Bar: barOf(h)}, before.Credentials...)
	case advances || err != nil:
		s.addLockouts(byPlane(deferred{Kind: revocation, Epoch: before.Epoch, Bar: barOf(h)}, step), s.entriesOf(before.Credentials))
	}
}

// takeoverForGood is a takeover by the operator, as after a leak.
func (s *Server) takeoverForGood(ctx context.Context, in api.Operation) (none api.Outcome, err error) {
	h, before, err := s.find(ctx, in)
	if err != nil {
		return none, err
	}
	step := h.Dot() + " cannot log in or get a new file, because it was taken over after the backup; to admit it, run cotalctl principal takeover " + h.Dot()
	defer s.rememberEnd(ctx, h, before, step)
	return s.takeover(ctx, in)
}

func barOf(h wire.Holder) cotal.Bar {
	return cotal.Bar{Principal: h.Dot(), LifecycleUID: h.LifecycleUID}
}

// repeatLockouts defers the operations that a restore has undone. Their bars count before the first login.
func (s *Server) repeatLockouts(context.Context) error {
	all, err := keydir.KVRevocations(s.space.Dir.Path(), s.space.Name)
	undone := keydir.UndoneByRestore(all)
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
	return keydir.AddKVRevocation(s.space.Dir.Path(), s.space.Name, keydir.KVRevocation{At: s.config.Env.Now(), Kind: keydir.Repeated})
}

// revokeForgotten revokes the files of a lifecycle that a restore has taken out of the ledger. The directory may still have their records.
// The caller reports an error only after its operation, which must not wait for a server that is away.
func (s *Server) revokeForgotten(ctx context.Context, h wire.Holder) error {
	now := s.config.Env.Now()
	gap, err := s.space.Dir.Gap(s.space.Name)
	if err != nil || !gap.Open(now) {
		return err
	}
	issued, err := s.space.Dir.Issued(s.space.Name, now)
	forgotten := slice.Filter(issued, func(i keydir.Issued) bool {
		own := slices.Contains(i.Tags, "uid:"+h.LifecycleUID) || slices.Contains(i.Tags, "instance:"+h.Actor)
		return own && gap.Covers(i.IssuedAt)
	})
	if err != nil || len(forgotten) == 0 {
		return err
	}
	if err := s.space.Revoke(ctx, forgotten); err != nil {
		return api.Errorf(api.Unavailable, "make sure that every server is running", "revoke the files of %s from after the backup: %v", h.Dot(), err)
	}
	return nil
}

// holds reports whether an operation is done, or only waits for a server. The plane finishes such an operation by itself.
func holds(err error) bool {
	waits := cotal.CodeOf(err) == cotal.Unavailable || errors.Is(err, cotal.ErrUnfinished) && undecided(err)
	return err == nil || waits && !cotal.NoRoom(err)
}

// retireForGood retires a lifecycle, and remembers that.
func (s *Server) retireForGood(ctx context.Context, op cotal.Op, h wire.Holder, creds []cotal.Credential) error {
	err := s.plane.Retire(ctx, op, h)
	if errors.Is(err, cotal.ErrRetired) {
		err = nil
	}
	if holds(err) {
		own := func(c cotal.Credential) bool { return c.LifecycleUID == h.LifecycleUID } // the alias may have a successor
		s.remember(deferred{Kind: retirement, Bar: barOf(h)}, slice.Filter(creds, own)...)
	}
	return err
}
