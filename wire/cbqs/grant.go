package cbqs

import (
	"cmp"
	"crypto/ed25519"
)

// Grant is a StreamGrantV2 (§7): a set of permissions on a stream, signed by the stream's admin key for the holder of another key.
type Grant struct {
	ChainInstanceID         ID
	StreamID                ID
	AuthorizationGeneration uint64
	Nonce                   ID
	HolderKey               Key
	Verbs                   Verbs
	Lanes                   Scope
	Groups                  Scope
	NotBeforeMS             uint64
	ExpiresAtMS             uint64
	MaxMessageBytes         uint32
	MaxAppendBytesPerSec    uint64
	Signature               Signature
}

func (g *Grant) code(c *coder) {
	c.version()
	c.id(&g.ChainInstanceID)
	c.id(&g.StreamID)
	c.u64(&g.AuthorizationGeneration)
	c.id(&g.Nonce)
	c.key(&g.HolderKey)
	number(c, &g.Verbs, 2)
	c.scope(&g.Lanes, Set)
	c.scope(&g.Groups, Exact)
	c.u64(&g.NotBeforeMS)
	c.u64(&g.ExpiresAtMS)
	c.u32(&g.MaxMessageBytes)
	c.u64(&g.MaxAppendBytesPerSec)
	c.fixed(g.Signature[:])
}

// signingBytes returns the domain and the encoding of s without its last field, the signature.
func signingBytes(domain string, s Structure) ([]byte, error) {
	b, err := encode(func(c *coder) {
		c.fixed([]byte(domain))
		s.code(c)
	})
	if err != nil {
		return nil, err
	}
	return b[:len(b)-len(Signature{})], nil
}

// SigningBytes returns the preimage of the grant's id. It fails if a scope has no encoding.
func (g *Grant) SigningBytes() ([]byte, error) { return signingBytes(DomainGrant, g) }

// ID returns the grant_id, which is also what the admin key signs.
func (g *Grant) ID() (ID, error) {
	b, err := g.SigningBytes()
	if err != nil {
		return ID{}, err
	}
	return Hash(b), nil
}

// Sign sets the signature.
func (g *Grant) Sign(admin ed25519.PrivateKey) error {
	id, err := g.ID()
	if err == nil {
		g.Signature = Sign(admin, id)
	}
	return err
}

// Check makes all seven checks of §7 for one request and returns the first failure. A broker splits them: it calls Verify once per session,
// then Authorize and CheckSize per request.
func (g *Grant) Check(s *Snapshot, nowMS uint64, settings StreamSettings, request RequestBody) error {
	if err := g.Verify(s, nowMS); err != nil {
		return err
	}
	return cmp.Or(g.Authorize(request), g.CheckSize(settings, request))
}

// Verify makes the checks of §7 that need no request: 1 to 5, then the verb bits of check 6. It refuses a closed stream last, because §7
// does not let a peer learn the status without a signed grant.
func (g *Grant) Verify(s *Snapshot, nowMS uint64) error {
	if err := g.checkContext(s); err != nil {
		return err
	}
	if id, err := g.ID(); err != nil || !s.Stream.AdminKey.Verify(id, g.Signature) {
		return Errorf(InvalidGrant, "check 3: the stream's admin key did not sign the grant")
	}
	return g.checkTerms(s, nowMS)
}

// checkTerms makes checks 4 and 5 of §7, then checks the verb bits and the stream's status.
func (g *Grant) checkTerms(s *Snapshot, nowMS uint64) error {
	switch {
	case g.NotBeforeMS > nowMS && g.NotBeforeMS-nowMS > s.Params.MaxClockSkewMS:
		return Errorf(GrantExpired, "check 4: the grant begins in %d ms", g.NotBeforeMS-nowMS)
	case nowMS > g.ExpiresAtMS:
		return g.expired(nowMS)
	case g.NotBeforeMS >= g.ExpiresAtMS:
		return Errorf(InvalidGrant, "check 5: the grant does not begin before it expires")
	case g.ExpiresAtMS-g.NotBeforeMS > s.Params.MaxGrantTTLMS:
		return Errorf(InvalidGrant, "check 5: the grant lasts %d ms; the limit is %d ms", g.ExpiresAtMS-g.NotBeforeMS, s.Params.MaxGrantTTLMS)
	case !g.Lanes.canonical():
		return Errorf(InvalidGrant, "check 5: a set of lanes needs two or more ids, sorted and unique")
	case g.Verbs > 0xff:
		return Errorf(InvalidGrant, "check 6: the verbs have a bit above 7")
	}
	return s.checkActive()
}

func (g *Grant) expired(nowMS uint64) error {
	return Errorf(GrantExpired, "check 4: the grant expired %d ms ago", nowMS-g.ExpiresAtMS)
}

// checkContext makes checks 1 and 2 of §7.
func (g *Grant) checkContext(s *Snapshot) error {
	switch {
	case g.ChainInstanceID != s.ChainInstanceID:
		return Errorf(ChainInstanceMismatch, "check 1: the grant is for the chain %s, not %s", g.ChainInstanceID, s.ChainInstanceID)
	case g.StreamID != s.Stream.StreamID:
		return Errorf(InvalidGrant, "check 1: the grant is for the stream %s, not %s", g.StreamID, s.Stream.StreamID)
	case g.AuthorizationGeneration != s.Stream.AuthorizationGeneration:
		return Errorf(AuthorizationGenerationStale, "check 2: the grant's generation %d is not the stream's", g.AuthorizationGeneration)
	}
	return nil
}

// Authorize makes check 6 of §7 for a verified grant: the verb, the lanes, then the group. A request on a lease names no lane or group, so the
// broker must check the lease's lane and group separately.
func (g *Grant) Authorize(request RequestBody) error {
	method, ok := MethodOf(request)
	if !ok {
		return Errorf(UnknownMethod, "the request has no body")
	}
	verbs := method.Verbs
	if r, ok := request.(*OpenSubscription); ok {
		verbs = r.verbs()
	}
	if verbs != 0 && g.Verbs&verbs == 0 {
		return Errorf(VerbDenied, "check 6: the grant has no verb for this %s", method.Name)
	}
	return g.checkScopes(request)
}

func (g *Grant) checkScopes(request RequestBody) error {
	switch r := request.(type) {
	case *Append:
		return g.checkLane(r.LaneID)
	case *CloseLane:
		return g.checkLane(r.LaneID)
	case *CreateLane:
		if g.Lanes.Kind != Any {
			return Errorf(LaneScopeTooNarrow, "check 6: only a grant for all lanes may create a lane")
		}
	case *CreateGroup:
		if g.Groups.Kind != Any {
			return cmp.Or[error](g.checkLane(r.Config.LaneID), Errorf(GroupScopeTooNarrow, "check 6: only a grant for all groups may create a group"))
		}
		return g.checkLane(r.Config.LaneID)
	case *UpdateGroup:
		return g.CheckGroup(r.Config.LaneID, r.Config.GroupID)
	case *DeleteGroup:
		return g.CheckGroup(r.LaneID, r.GroupID)
	case *GetGroup:
		return g.CheckGroup(r.LaneID, r.GroupID)
	case *ListGivenUp:
		return g.CheckGroup(r.LaneID, r.GroupID)
	case *Redeliver:
		return g.CheckGroup(r.LaneID, r.GroupID)
	case *GetBacklog:
		return g.CheckGroup(r.LaneID, r.GroupID)
	case *OpenSubscription:
		if r.Group != nil {
			return g.CheckGroup(r.Group.LaneID, r.Group.GroupID)
		}
		if r.Cursor == nil || !g.Lanes.Covers(r.Cursor.Lanes) {
			return Errorf(LaneScopeDenied, "check 6: the cursor asks for a lane outside the grant")
		}
	}
	return nil
}

func (g *Grant) checkLane(lane uint64) error {
	if !g.Lanes.Has(lane) {
		return Errorf(LaneScopeDenied, "check 6: lane %d is outside the grant", lane)
	}
	return nil
}

// CheckGroup refuses a group unless the grant's lane scope and its group scope both admit it.
func (g *Grant) CheckGroup(lane, group uint64) error {
	if err := g.checkLane(lane); err != nil || g.Groups.Has(group) {
		return err
	}
	return Errorf(GroupScopeDenied, "check 6: group %d is outside the grant", group)
}

// Limits returns the size and rate limits for check 7 of §7, each the lower of the grant's and the stream's. Zero does not mean unlimited.
func (g *Grant) Limits(s StreamSettings) (messageBytes uint32, appendBytesPerSec uint64) {
	return min(g.MaxMessageBytes, s.MaxMessageBytes), min(g.MaxAppendBytesPerSec, s.MaxAppendBytesPerSec)
}

// CheckSize checks the payload size of an Append (check 7 of §7). The broker must check the rate itself.
func (g *Grant) CheckSize(s StreamSettings, request RequestBody) error {
	limit, _ := g.Limits(s)
	if r, ok := request.(*Append); ok && r != nil && uint64(len(r.Payload)) > uint64(limit) {
		return Errorf(MessageTooLarge, "check 7: the payload has %d bytes; the limit is %d", len(r.Payload), limit)
	}
	return nil
}
