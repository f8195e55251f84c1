package cotal

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Credential is an entry of the ledger. It holds no secret.
type Credential struct {
	ID           string    `json:"credentialId"`
	Principal    string    `json:"holderPrincipal"`
	LifecycleUID string    `json:"lifecycleUid"` // holds the instance id instead if Endpoint is set
	Endpoint     string    `json:"endpoint,omitempty"`
	Sources      []string  `json:"sourceChain"`
	State        string    `json:"state"` // active or revoked
	Expires      time.Time `json:"expires"`
	Static       bool      `json:"static"` // a user JWT, whose public key is ID
}

func credentialOf(c rows.Cred) Credential {
	return Credential{c.ID, c.Holder, c.UID, c.Endpoint, c.Sources, c.State, time.Unix(c.Expires, 0).UTC(), c.Static.Account != ""}
}

func (c Credential) key() (string, error) {
	if !ep.ValidID(c.ID) || !ep.ValidUID(c.LifecycleUID) || c.Endpoint != "" && !wire.ValidEndpoint(c.Endpoint) {
		return "", refuse(BadRequest, "credential %.80q of %.80q: the id, the lifecycle UID or the endpoint is malformed", c.ID, c.LifecycleUID)
	}
	return rows.Cred{ID: c.ID, UID: c.LifecycleUID, Endpoint: c.Endpoint}.Key(), nil
}

// MintRoot records the credential that the lifecycle's login tokens must name, valid at least until expires. Its id stays the same until the
// next takeover (SPEC 10). Hand out a login token only after MintRoot has succeeded.
func (p *Plane) MintRoot(ctx context.Context, h wire.Holder, epoch uint64, expires time.Time) (Credential, error) {
	seen, err := p.observeAt(ctx, h, epoch)
	if err != nil {
		return Credential{}, explain(err)
	}
	return p.mintRoot(ctx, seen, h, expires)
}

// RecordRoot is [Plane.MintRoot] for a caller that only wants to revoke the credential. So no [Bar] stops it.
func (p *Plane) RecordRoot(ctx context.Context, h wire.Holder, epoch uint64, expires time.Time) error {
	seen, err := p.observeAt(ctx, h, epoch)
	if err != nil {
		return explain(err)
	}
	seen.withheld = true
	_, err = p.mintRoot(ctx, seen, h, expires)
	return err
}

func (p *Plane) mintRoot(ctx context.Context, seen observed, h wire.Holder, expires time.Time) (Credential, error) {
	c, err := p.mint(ctx, seen, seen.cred("root-"+strconv.FormatUint(seen.generation, 10), expires, rows.Root))
	if err == nil && seen.head.Root != c.ID {
		err = p.stampRoot(ctx, h, seen.epoch, c.ID)
	}
	if err != nil {
		return Credential{}, explain(err)
	}
	return credentialOf(c), nil
}

// GateRevision returns the revision of a lifecycle's gate. Every mint raises it above all revisions that any gate had before the mint began,
// so it can serve as a fencing token.
func (p *Plane) GateRevision(ctx context.Context, h wire.Holder) (uint64, error) {
	if err := checkHolder(h); err != nil {
		return 0, err
	}
	_, revision, err := get[rows.Gate](ctx, p.auth, rows.OfLifecycle(h.LifecycleUID).Gate)
	return revision, explain(err)
}

// stampRoot stores the root credential's id in the alias's head entry, unless the lifecycle or epoch has changed. A slow token exchange must not
// store a revoked credential's id there after a takeover.
func (p *Plane) stampRoot(ctx context.Context, who wire.Holder, epoch uint64, id string) error {
	_, err := updateRecord(ctx, p, minter(who, false), rows.HeadKey(who.Principal), func(h *rows.Head, _ uint64) (bool, error) {
		if h.UID != who.LifecycleUID || h.Epoch != epoch || h.State != rows.Active {
			return false, refuse(Expired, "epoch %d of %s ended during the mint", epoch, who.Principal)
		}
		stamped := h.Root == id
		h.Root = id
		return !stamped, nil
	})
	return err
}

// MintStatic records a user JWT as a root credential of the lifecycle. Sign it first, with a new user key, and hand it out only if
// MintStatic succeeds: a JWT signed later could be issued after its own revocation time, and so stay valid.
//
// The JWT must have the tags principal and uid of the lifecycle. It should have the tag "credential:" + its user key,
// which keeps it connected when another credential of the principal is revoked.
func (p *Plane) MintStatic(ctx context.Context, h wire.Holder, epoch uint64, userJWT string) (Credential, error) {
	seen, err := p.observeAt(ctx, h, epoch)
	if err != nil {
		return Credential{}, explain(err)
	}
	return p.mintStatic(ctx, seen, userJWT, "uid:"+seen.uid)
}

// Enter records a user JWT that somebody else has signed as a root credential of the lifecycle. account is the public key of its account. The
// JWT need not have the lifecycle's tags: the revocation of its key ends its connections.
func (p *Plane) Enter(ctx context.Context, h wire.Holder, user, account string, issuedAt, expires time.Time) (Credential, error) {
	if p.config.RevokeKeys == nil {
		return Credential{}, errNoKeyRevocation()
	}
	seen, err := p.observe(ctx, h)
	if err != nil {
		return Credential{}, explain(err)
	}
	c := seen.cred(user, expires, rows.Root)
	c.Static = rows.Static{Account: account, IssuedAt: issuedAt.Unix()}
	if c, err = p.extend(ctx, c); err == nil {
		c, err = p.mint(ctx, seen, c)
	}
	if err != nil {
		return Credential{}, explain(err)
	}
	return credentialOf(c), nil
}

// extend makes the entry of a user whose key was used again cover both its JWTs, and returns what that entry must be.
func (p *Plane) extend(ctx context.Context, c rows.Cred) (rows.Cred, error) {
	earlier, revision, err := get[rows.Cred](ctx, p.auth, c.Key())
	if err != nil || revision == 0 {
		return c, err
	}
	c.Expires, c.Static.IssuedAt = max(c.Expires, earlier.Expires), max(c.Static.IssuedAt, earlier.Static.IssuedAt)
	_, err = update(ctx, p, c.Key(), func(stored *rows.Cred, _ uint64) (bool, error) {
		later := c.Expires > stored.Expires || c.Static.IssuedAt > stored.Static.IssuedAt
		stored.Expires, stored.Static.IssuedAt = c.Expires, c.Static.IssuedAt
		return later && stored.State == rows.Active, nil
	}, p.retention(ctx, c)...)
	return c, err
}

func (p *Plane) mintStatic(ctx context.Context, seen observed, userJWT string, tags ...string) (Credential, error) {
	if p.config.RevokeKeys == nil {
		return Credential{}, errNoKeyRevocation()
	}
	claims, err := jwt.DecodeUserClaims(userJWT)
	if err != nil || claims.Expires == 0 {
		return Credential{}, refuse(BadRequest, "a static credential must be a signed user JWT with an expiry")
	}
	for _, tag := range append([]string{"principal:" + seen.principal}, tags...) {
		if !slices.Contains(claims.Tags, tag) {
			return Credential{}, refuse(BadRequest, "user %s lacks the tag %s, which an eviction needs to find it", claims.Subject, tag)
		}
	}
	for _, tag := range claims.Tags {
		if id, ok := strings.CutPrefix(tag, "credential:"); ok && id != claims.Subject {
			return Credential{}, refuse(BadRequest, "user %s has the tag %s, which must name the user's own key", claims.Subject, tag)
		}
	}
	c := seen.cred(claims.Subject, time.Unix(claims.Expires, 0), rows.Root)
	c.Static = rows.Static{Account: cmp.Or(claims.IssuerAccount, claims.Issuer), IssuedAt: claims.IssuedAt}
	if c, err = p.mint(ctx, seen, c); err != nil {
		return Credential{}, explain(err)
	}
	return credentialOf(c), nil
}

// Verify checks a login token's claims against the ledger, as a login does (SPEC 10), and returns the entry. It uses only ID, Principal,
// LifecycleUID and Endpoint. The caller must verify the login token's signature.
func (p *Plane) Verify(ctx context.Context, claimed Credential) (Credential, error) {
	key, err := claimed.key()
	if err != nil {
		return Credential{}, refuse(Unauthenticated, "%w", err)
	}
	c, revision, err := get[rows.Cred](ctx, p.auth, key)
	if err == nil && (revision == 0 || c.Holder != claimed.Principal) {
		err = refuse(Unauthenticated, "the ledger has no entry %s for %.140s", key, claimed.Principal)
	}
	if err == nil {
		err = p.checkInForce(ctx, c)
	}
	if err != nil {
		return Credential{}, explain(err)
	}
	return credentialOf(c), nil
}

func (p *Plane) checkInForce(ctx context.Context, c rows.Cred) error {
	if c.Endpoint == "" {
		who, _ := wire.ParsePrincipal(c.Holder) // validated when the entry was parsed
		h, err := p.current(ctx, wire.Holder{Principal: who, LifecycleUID: c.UID})
		if err != nil {
			return err
		} else if c.BearerRoot() && h.Root != c.ID {
			return refuse(Expired, "credential %s is not the root of epoch %d of %s", c.ID, h.Epoch, who)
		}
	}
	if err := p.checkBars(c); err != nil {
		return err
	}
	if c.State != rows.Active {
		return errRevoked(c)
	}
	for _, id := range c.Sessions() {
		if s, err := require[rows.Session](ctx, p.auth, "session."+id); err != nil {
			return err
		} else if s.State != rows.Active {
			return refuse(PermissionDenied, "session %s is %s", id, s.State)
		}
	}
	now, err := p.now(ctx)
	return cmp.Or(err, checkUnexpired(c, now), p.checkClaim())
}
