package cotal

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
)

// Revoke revokes one credential and evicts its connections. Only LifecycleUID, ID and, for an endpoint's credential,
// Endpoint are read. Revoking a session's credential also ends the session. After its root is revoked, an incarnation gets no
// more login tokens. A takeover starts the next incarnation.
func (p *Plane) Revoke(ctx context.Context, op Op, c Credential) error {
	key, err := c.key()
	if err != nil {
		return err
	}
	return p.run(ctx, op, kindRevocation, request{Credential: key})
}

func (o *operation) beginRevocation(ctx context.Context) error {
	_, revision, err := get[rows.Cred](ctx, o.p.auth, o.Credential)
	if err == nil && revision == 0 {
		return refuse(NotFound, "the ledger has no entry %s", o.Credential).hint("cotalctl principal show lists the credentials")
	}
	return err
}

func (o *operation) revocation() []ledger.Step {
	return []ledger.Step{{Name: "revoke and evict", Do: func(ctx context.Context) error {
		creds, err := o.p.existing(ctx, o.Credential)
		if err != nil {
			return err
		}
		return o.p.revoke(ctx, revocation{creds: creds, sessionState: rows.Closed})
	}}}
}

// existing reads credentials by key. It skips keys without an entry: such a credential was never released, or has expired.
func (p *Plane) existing(ctx context.Context, keys ...string) (creds []rows.Cred, err error) {
	for _, key := range keys {
		if c, revision, err := get[rows.Cred](ctx, p.auth, key); err != nil {
			return nil, err
		} else if revision != 0 {
			creds = append(creds, c)
		}
	}
	return creds, nil
}

// revocation lists the credentials, sessions and connections that one call of revoke acts on.
type revocation struct {
	creds        []rows.Cred
	sessions     []string // session ids, in addition to the sessions that creds derive from
	sessionState string   // the final state for sessions that are still open
	also         eviction // connections to evict in addition to those of creds
}

type eviction struct {
	principal string
	only      []string
	lifecycle string // the one that ends or is taken over, if the eviction is of the whole principal
}

// revoke is the only function that revokes credentials. In order, it ends sessions, revokes entries and keys, evicts connections, and marks the
// sessions as revoked. It is idempotent. Entries that are already revoked are included, since their eviction may not have finished.
func (p *Plane) revoke(ctx context.Context, r revocation) error {
	for _, c := range r.creds {
		r.sessions = append(r.sessions, c.Sessions()...)
	}
	r.sessions = slices.Compact(slices.Sorted(slices.Values(r.sessions)))
	for _, id := range r.sessions {
		halves, err := p.endSession(ctx, id, r.sessionState)
		if err != nil {
			return err
		}
		r.creds = append(slices.Clip(r.creds), halves...)
	}
	for _, c := range r.creds {
		if err := p.revokeRow(ctx, c); err != nil {
			return err
		}
	}
	if err := p.revokeKeys(ctx, r.creds); err != nil {
		p.dropLogins(ctx, r)
		return err
	}
	if err := p.evict(ctx, r.evictions()); err != nil {
		return err
	}
	return p.markSessions(ctx, r.sessions)
}

// dropLogins begins the eviction of those who came through the callout. Their entries are revoked, so they need not wait for a server that
// lacks the revocation of some key.
func (p *Plane) dropLogins(ctx context.Context, r revocation) {
	logins := revocation{creds: slices.DeleteFunc(slices.Clone(r.creds), func(c rows.Cred) bool { return c.Static.Account != "" })}
	_ = p.evict(ctx, logins.evictions()) // the operation has failed, and repeats this
}

func (p *Plane) revokeRow(ctx context.Context, c rows.Cred) error {
	if c.State == rows.Revoked {
		return nil
	}
	_, err := update(ctx, p, c.Key(), func(stored *rows.Cred, revision uint64) (bool, error) {
		if revision == 0 && (c.BearerRoot() || c.Expires > p.clock.now(ctx).Unix()) {
			return false, errStale(c.Key())
		}
		active := stored.State == rows.Active
		stored.State = rows.Revoked
		return active, nil
	}, p.retention(ctx, c)...)
	return err
}

// revokeKeys revokes static credentials in their accounts. Revoking the entry is not enough, because they connect without the callout.
func (p *Plane) revokeKeys(ctx context.Context, creds []rows.Cred) error {
	var keys []UserKey
	for _, c := range creds {
		if c.Static.Account != "" {
			keys = append(keys, UserKey{c.Static.Account, c.ID, time.Unix(c.Static.IssuedAt, 0), time.Unix(c.Expires, 0)})
		}
	}
	if len(keys) == 0 {
		return nil
	}
	if p.config.RevokeKeys == nil {
		return errNoKeyRevocation()
	}
	if err := p.config.RevokeKeys(ctx, keys); err != nil {
		return refuse(Unavailable, "revoke static credentials on every server: %w", err).hint("make sure that every server is running")
	}
	return nil
}

func errNoKeyRevocation() error {
	return refuse(FailedPrecondition, "this plane cannot revoke static credentials").hint("run a plane that can sign and push the accounts")
}

// evictions selects the revoked connections as narrowly as their tags allow. A valid client that is dropped by mistake reconnects, and the
// eviction could then not be verified.
func (r revocation) evictions() (all []eviction) {
	const idsPerRequest = 28
	if r.also.principal != "" {
		all = append(all, r.also)
	}
	ids := map[string][]string{} // credential tags, grouped by principal and other tags joined with spaces
	for _, c := range r.creds {
		if c.Holder != r.also.principal || r.also.only != nil {
			group := c.Holder + " " + tagsOf(c)
			ids[group] = append(ids[group], "credential:"+c.ID)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(ids)) {
		fields := strings.Fields(group)
		for some := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(ids[group]))), idsPerRequest) {
			all = append(all, eviction{principal: fields[0], only: slices.Concat(fields[1:], some)})
		}
	}
	return all
}

func tagsOf(c rows.Cred) string {
	switch session := c.Sessions() != nil; {
	case c.Endpoint != "" && session:
		return "profile:session-serve"
	case c.Endpoint != "":
		return "profile:endpoint-serve instance:" + c.UID
	case session:
		return "profile:session-caller uid:" + c.UID
	case c.Handles() != nil:
		return "profile:redeemed uid:" + c.UID
	}
	return "uid:" + c.UID
}

func (p *Plane) evict(ctx context.Context, all []eviction) error {
	var g errgroup.Group
	own := len(all)
	for _, e := range all {
		for _, dependant := range p.config.Dependants[e.principal] {
			all = append(slices.Clip(all), eviction{principal: dependant, only: e.only, lifecycle: e.lifecycle})
		}
	}
	g.SetLimit(parallel + len(all) - own) // each eviction waits for seconds, and a failover of the services waits for all
	for _, e := range all {
		g.Go(func() error {
			if err := p.checkClaim(); err != nil {
				return err
			}
			if _, err := p.config.Evictor.Evict(ctx, e.principal, p.tagsToEvict(e)...); err != nil {
				return refuse(Unavailable, "evict %s: %w", e.principal, err).hint(hintEviction)
			}
			return nil
		})
	}
	return g.Wait()
}

// tagsToEvict limits the eviction of a dependant's name to one lifecycle, because an agent may have that name too. The other of the two would
// keep reconnecting, and the eviction would never end.
func (p *Plane) tagsToEvict(e eviction) []string {
	for _, dependants := range p.config.Dependants {
		if e.lifecycle != "" && slices.Contains(dependants, e.principal) {
			return []string{"uid:" + e.lifecycle}
		}
	}
	return e.only
}

const hintEviction = "the evictor and every server must answer; if a client keeps reconnecting, revoke its key with cotalctl revoke"
