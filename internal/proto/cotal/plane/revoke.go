package plane

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// parallelRevocations limits concurrent revocations. Running them together overlaps the evictor's waits.
const parallelRevocations = 32

func (s *Server) revokeLogin(ctx context.Context, in api.LoginRevocation) (api.RevokedLogins, error) {
	out := api.RevokedLogins{Rows: map[string]bool{}}
	if (in.Name == "") == (len(in.Rows) == 0) {
		return out, api.Errorf(api.BadRequest, "", "the request must have either name or rows")
	}
	if in.Name != "" {
		h, _, err := s.find(ctx, api.Operation{Who: api.Who{Name: in.Name}})
		if err != nil {
			return out, err
		}
		unrevoked := s.revokeForgotten(ctx, h)
		err = s.withRoom(ctx, func() error {
			clear(out.Rows) // it skips those that an earlier attempt has listed
			return s.revokePrincipal(ctx, in.Name, &out)
		})
		if cotal.NoRoom(err) {
			err = s.shutOut(ctx, revocation, api.Operation{Who: api.Who{Name: in.Name}}, err)
		}
		return out, cmp.Or(err, unrevoked)
	}
	var creds []cotal.Credential
	err := s.withRoom(ctx, func() (err error) {
		creds, err = s.revokeRows(ctx, in.Rows, out.Rows)
		return err
	})
	if cotal.NoRoom(err) {
		err = s.shutOutCredentials(ctx, creds)
	}
	return out, err
}

// revokeRows revokes credentials by the keys of their entries, and returns them.
func (s *Server) revokeRows(ctx context.Context, keys []string, wasActive map[string]bool) (creds []cotal.Credential, err error) {
	for _, key := range keys {
		c, err := s.plane.Credential(ctx, key)
		if err != nil {
			return nil, err
		}
		creds = append(creds, c)
	}
	if err = s.revokeCredentials(ctx, creds, wasActive); !cotal.NoRoom(err) {
		for _, c := range creds {
			s.remember(deferred{Kind: revocation, Bar: cotal.Bar{Credentials: []string{credentialKey(c)}}}, c)
		}
	}
	return creds, err
}

// revokePrincipal revokes all credentials of a lifecycle, and repeats until no new one has been issued meanwhile.
func (s *Server) revokePrincipal(ctx context.Context, name string, out *api.RevokedLogins) error {
	h, first, err := s.find(ctx, api.Operation{Who: api.Who{Name: name}})
	if err == nil {
		lock := s.lockOf(h.LifecycleUID)
		lock.Lock()
		defer lock.Unlock()
		err = s.ensureRoot(ctx, h, first)
	}
	for out.Principal = first.Principal; err == nil; {
		var status cotal.Status
		if status, err = s.plane.Show(ctx, h.Principal); err != nil {
			break
		}
		if status.LifecycleUID != first.LifecycleUID || status.Epoch != first.Epoch || pending(status) != "" {
			return api.Errorf(api.Conflict, "run it again when cotalctl principal show lists nothing pending",
				"another operation is changing %s", first.Principal)
		}
		if endpoint, ok := status.Grants[endpointKey].(string); ok {
			instance, err := s.plane.ShowInstance(ctx, cotal.Instance{Endpoint: endpoint, ID: h.Actor})
			if err != nil {
				return err
			}
			status.Credentials = append(status.Credentials, instance.Credentials...)
		}
		// Include entries that are already revoked: their eviction may not have finished.
		rest := slices.DeleteFunc(status.Credentials, func(c cotal.Credential) bool { _, done := out.Rows[credentialKey(c)]; return done })
		if len(rest) == 0 {
			break
		}
		err = s.revokeCredentials(ctx, rest, out.Rows)
		if !cotal.NoRoom(err) {
			s.remember(deferred{Kind: revocation, Epoch: first.Epoch, Bar: barOf(h)}, rest...)
		}
	}
	return err
}

// ensureRoot records the root credential of an incarnation that has not logged in yet, so that it can be revoked. Without a revoked ledger
// entry, the incarnation could still get a login token later.
func (s *Server) ensureRoot(ctx context.Context, h wire.Holder, status cotal.Status) error {
	if status.State != active || status.Root != "" || pending(status) != "" {
		return nil
	}
	return s.plane.RecordRoot(ctx, h, status.Epoch, s.config.Env.Now().Add(time.Minute))
}

func (s *Server) revokeCredentials(ctx context.Context, creds []cotal.Credential, wasActive map[string]bool) error {
	var group errgroup.Group
	group.SetLimit(parallelRevocations)
	for _, c := range creds {
		key := credentialKey(c)
		wasActive[key] = c.State == active
		group.Go(func() error { return s.plane.Revoke(ctx, cotal.Op{ID: digest("revocation", key), By: byOperator}, c) })
	}
	return group.Wait()
}

func credentialKey(c cotal.Credential) string {
	if c.Endpoint != "" {
		return strings.Join([]string{"epcred", ep.Token(c.Endpoint), c.LifecycleUID, c.ID}, ".")
	}
	return strings.Join([]string{"cred", c.LifecycleUID, c.ID}, ".")
}
