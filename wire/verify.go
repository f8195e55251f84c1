package wire

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// defaultMaxSturdy is the longest validity of a sturdy handle in a space that sets none (§13.6).
const defaultMaxSturdy = 30 * 24 * time.Hour

// The error codes of §13.3 that a failed verification can return.
const (
	codeInvalid     = "contract-invalid"
	codeDenied      = "permission-denied"
	codeExpired     = "expired"
	codeNotYet      = "failed-precondition"
	codeUnavailable = "unavailable"
)

// Denial is why a [Verifier] does not accept an artifact.
type Denial struct {
	Code string // an error code of §13.3: contract-invalid, permission-denied, expired, failed-precondition or unavailable
	Err  error
}

// Error is "code: reason".
func (r *Denial) Error() string { return r.Code + ": " + r.Err.Error() }

// Unwrap returns the reason, which wraps the [Faults] of a malformed artifact or the error of the [Records].
func (r *Denial) Unwrap() error { return r.Err }

func deny(code, format string, args ...any) *Denial {
	return &Denial{code, fmt.Errorf(format, args...)}
}

// Records are the records of one space. Every call must read afresh. Any error rejects the artifact as unavailable.
type Records interface {
	// Anchor returns the anchor with its status, or nil if there is none.
	Anchor(keyID string) (*Anchor, error)
	// Handle returns the digest with which a sturdy handle is registered, or "" if it is not, and whether it is revoked.
	Handle(keyID, id string) (digest string, revoked bool, err error)
	// Lifecycle returns the active lifecycle of a principal and its process epoch. The UID is "" if none is active.
	Lifecycle(p Principal) (uid string, epoch int64, err error)
}

// Verifier checks signed artifacts against the records of a space at one instant. Its errors are of type *[Denial].
type Verifier struct {
	Space     string
	Now       time.Time
	MaxSturdy time.Duration // the longest validity of a sturdy handle; 30 days if zero
	Records   Records
}

// Chain verifies a chain of handles, root first, that an authenticated lifecycle presents (§13.6). Every handle must be signed within
// its key's scope, lie within its parent, be valid now, have an active holder and, if sturdy, be registered and not revoked.
func (v Verifier) Chain(presenter Holder, artifacts [][]byte) ([]*Handle, error) {
	return v.chain(artifacts, func(leaf *Handle) *Denial {
		if r := presents(presenter, leaf.Holder); r != nil {
			return r
		}
		if r := v.inForce(leaf); r != nil {
			return r
		}
		return v.targets(leaf)
	})
}

// Issued verifies a chain whose last handle is about to be registered. Unlike [Verifier.Chain], it does not check that handle's presenter,
// nbf or record.
func (v Verifier) Issued(artifacts [][]byte) ([]*Handle, error) {
	return v.chain(artifacts, func(leaf *Handle) *Denial {
		return cmp.Or(v.during(0, leaf.Expires), v.holder(leaf), v.targets(leaf))
	})
}

func (v Verifier) chain(artifacts [][]byte, last func(*Handle) *Denial) ([]*Handle, error) {
	if len(artifacts) == 0 || len(artifacts) > MaxChain {
		return nil, deny(codeInvalid, "a chain must have 1 to %d handles, not %d", MaxChain, len(artifacts))
	}
	var chain []*Handle
	var parent *Handle
	for i, data := range artifacts {
		h, err := ParseHandle(data)
		if err != nil {
			return nil, deny(codeInvalid, "handle %d of the chain: %w", i+1, err)
		}
		check := v.inForce
		if i == len(artifacts)-1 {
			check = last
		}
		r := v.link(parent, h)
		if r == nil {
			r = check(h)
		}
		if r == nil && slices.ContainsFunc(chain, func(p *Handle) bool { return p.Issuer == h.Issuer && p.ID == h.ID }) {
			r = deny(codeInvalid, "an earlier link has the same issuer and id")
		}
		if r != nil {
			return nil, deny(r.Code, "handle %s.%s: %w", h.Issuer, h.ID, r.Err)
		}
		chain, parent = append(chain, h), h
	}
	return chain, nil
}

// link checks that the issuer had the right to sign h. It checks the signature first, because comparing the grants costs more.
func (v Verifier) link(parent, h *Handle) *Denial {
	a, r := v.signer(h.root, h.Space, h.Issuer, roleHandles, h.IssuedAt)
	most := cmp.Or(v.MaxSturdy, defaultMaxSturdy)
	switch {
	case r != nil:
		return r
	case h.Sturdy && h.Expires-h.IssuedAt > most.Milliseconds():
		return deny(codeDenied, "it is valid until %s, more than %s after iat", timeText(h.Expires), most)
	case parent == nil && h.ParentDigest != "":
		return deny(codeDenied, "its parent is missing: present the whole chain, root first")
	case parent != nil && !a.BelongsTo(parent.Holder):
		return deny(codeDenied, "key %s does not belong to the parent's holder, %s of lifecycle %s",
			a.KeyID, parent.Holder.Principal, parent.Holder.LifecycleUID)
	case parent != nil:
		if r := exceeds("its parent", Widenings(parent, h)); r != nil {
			return r
		}
	}
	return exceeds("the scope of key "+a.KeyID, GrantWidenings(h.Space, h.Holder, a.Ceiling, h.Grants))
}

func exceeds(bound string, ws []Widening) *Denial {
	if len(ws) == 0 {
		return nil
	}
	return deny(codeDenied, "it exceeds %s: %s: %s", bound, cmp.Or(ws[0].Path, ws[0].Rule), ws[0].What)
}

// signer looks up the key that signed an artifact. The key must be valid both now and at iat, because its holder can backdate iat.
func (v Verifier) signer(artifact *jsonNode, space, keyID, role string, issued int64) (*Anchor, *Denial) {
	if space != v.Space {
		return nil, deny(codeDenied, "it is bound to space %s, not %s", space, v.Space)
	}
	a, err := v.Records.Anchor(keyID)
	switch now := v.Now.UnixMilli(); {
	case err != nil:
		return nil, deny(codeUnavailable, "key %s cannot be read: %w", keyID, err)
	case a == nil || a.KeyID != keyID:
		return nil, deny(codeDenied, "key %s is not a trust anchor of this space", keyID)
	case !signedBy(artifact, a.PublicKey):
		return nil, deny(codeDenied, "the signature was not made by key %s", keyID)
	case a.Revoked:
		return nil, deny(codeDenied, "key %s is revoked", keyID)
	case !slices.Contains(a.Roles, role):
		return nil, deny(codeDenied, "key %s lacks the role %s", keyID, role)
	case min(now, issued) < a.ValidFrom || max(now, issued) >= a.ValidTo:
		return nil, deny(codeDenied, "key %s is valid only from %s to %s", keyID, timeText(a.ValidFrom), timeText(a.ValidTo))
	}
	return a, nil
}

// inForce checks what can change after a handle was signed.
func (v Verifier) inForce(h *Handle) *Denial {
	if r := cmp.Or(v.during(h.Start(), h.Expires), v.holder(h)); r != nil || !h.Sturdy {
		return r
	}
	switch digest, revoked, err := v.Records.Handle(h.Issuer, h.ID); {
	case err != nil:
		return deny(codeUnavailable, "its revocation cannot be read: %w", err)
	case revoked:
		return deny(codeDenied, "it is revoked")
	case digest == "":
		return deny(codeNotYet, "it is sturdy and not registered; its issuer or the operator must register it first")
	case digest != h.Digest:
		return deny(codeDenied, "another handle is registered under this id")
	}
	return nil
}

func (v Verifier) during(from, to int64) *Denial {
	switch now := v.Now.UnixMilli(); {
	case now >= to:
		return deny(codeExpired, "it expired at %s", timeText(to))
	case now < from:
		return deny(codeNotYet, "it is not valid before %s", timeText(from))
	}
	return nil
}

func presents(presenter, holder Holder) *Denial {
	switch {
	case presenter.Principal != holder.Principal:
		return deny(codeDenied, "it is bound to %s, but %s presents it", holder.Principal, presenter.Principal)
	case presenter.LifecycleUID != holder.LifecycleUID:
		return deny(codeExpired, "it is bound to lifecycle %s, but %s presents it", holder.LifecycleUID, presenter.LifecycleUID)
	}
	return nil
}

// anyEpoch skips the epoch check, for a grant that survives a restart.
const anyEpoch = -1

func (v Verifier) holder(h *Handle) *Denial {
	if h.Sturdy {
		return v.current("holder", h.Holder, anyEpoch)
	}
	return v.current("holder", h.Holder, h.Epoch)
}

// current checks that who is still the active lifecycle of its principal, in the given epoch.
func (v Verifier) current(part string, who Holder, epoch int64) *Denial {
	switch uid, now, err := v.Records.Lifecycle(who.Principal); {
	case err != nil:
		return deny(codeUnavailable, "the lifecycle of %s cannot be read: %w", who.Principal, err)
	case uid != who.LifecycleUID:
		return deny(codeExpired, "lifecycle %s of its %s %s is not current", who.LifecycleUID, part, who.Principal)
	case epoch != anyEpoch && epoch != now:
		return deny(codeExpired, "it is bound to epoch %d of %s, but the current epoch is %d", epoch, who.Principal, now)
	}
	return nil
}

// targets checks that each lifecycle that the handle names as a target is still active. It checks each one only once.
func (v Verifier) targets(h *Handle) *Denial {
	seen := map[Holder]bool{}
	for _, g := range h.Grants {
		for _, c := range g.Commands {
			who := Holder{Principal{c.TargetOwner, c.TargetActor}, c.TargetLifecycleUID}
			if c.Mode() != ModeHandle || seen[who] {
				continue
			}
			seen[who] = true
			if r := v.current("target", who, anyEpoch); r != nil {
				return r
			}
		}
	}
	return nil
}

// SessionGrant verifies a session grant that an authenticated lifecycle presents. The caller must still check the epoch of the
// serving instance, and that the grant is used only once.
func (v Verifier) SessionGrant(presenter Holder, artifact []byte) (*SessionGrant, error) {
	g, err := ParseSessionGrant(artifact)
	if err != nil {
		return nil, deny(codeInvalid, "session grant: %w", err)
	}
	a, r := v.signer(g.root, g.Space, g.Issuer, roleSessions, g.IssuedAt)
	if r == nil && !slices.ContainsFunc(a.Attests[roleSessions], func(scope string) bool { return within(g.Endpoint, scope) }) {
		r = deny(codeDenied, "endpoint %s is outside the scope of key %s", g.Endpoint, a.KeyID)
	}
	if r == nil {
		r = cmp.Or(presents(presenter, g.Holder), v.during(g.IssuedAt, g.Expires), v.current("holder", g.Holder, g.HolderEpoch))
	}
	if r == nil && g.Target != (Holder{}) {
		r = v.current("target", g.Target, anyEpoch)
	}
	if r != nil {
		return nil, deny(r.Code, "session grant: %w", r.Err)
	}
	return g, nil
}

func timeText(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
