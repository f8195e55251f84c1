package plane

import (
	"context"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

// Each fetched file becomes a revocation at the next takeover. So a secret gets the same file again for half of the file's lifetime, and a
// principal can have at most maxFetched valid credentials.
const maxFetched = 100

// fetch turns the secret of an agent or of an endpoint's instance into a credential file.
func (s *Server) fetch(ctx context.Context, _ api.Done) (none api.File, err error) {
	if sealed, ok := s.keys.open(callOf(ctx).token); ok { // lock before the epoch is read
		lock := s.lockOf(sealed.uid)
		lock.Lock()
		defer lock.Unlock()
	}
	who, _, err := s.identifyAgent(ctx, api.Login{})
	if err != nil {
		return none, err
	}
	note(ctx, "principal", who.Dot())
	h := wire.Holder{Principal: who.Principal, LifecycleUID: who.uid}
	status, err := s.issuable(ctx, h, who.epoch)
	if err != nil {
		return none, err
	}
	now := s.config.Env.Now()
	fetched := &s.issuing().fetched
	if last, ok := fetched.Load(who); ok && s.isCurrent(last.(api.File)) {
		return last.(api.File), nil
	} else if validFiles(status, now) >= maxFetched {
		return none, api.Errorf(api.FailedPrecondition, "a takeover revokes them", "%s already has %d valid credentials", who.Dot(), maxFetched)
	}
	var out api.Outcome
	if err := s.mintFile(ctx, status, h, servicehandle.Duty{Fetched: true, TTL: s.config.FetchedTTL}, &out); err != nil {
		return none, err
	}
	file := api.File{Creds: out.Creds, Expires: out.Expires}
	fetched.Store(who, file)
	time.AfterFunc(file.Expires.Sub(now)/2, func() { fetched.CompareAndDelete(who, file) })
	return file, nil
}

func validFiles(status cotal.Status, now time.Time) (n int) {
	for _, c := range status.Credentials {
		if c.Static && c.State == active && c.Expires.After(now) {
			n++
		}
	}
	return n
}

// isCurrent reports whether each user of a file is unexpired, unrevoked, and signed by its account's newest key.
func (s *Server) isCurrent(file api.File) bool {
	parsed, _ := creds.Parse([]byte(file.Creds)) // the plane has written it
	for _, name := range s.space.Topology.Accounts {
		a, err := s.space.Dir.Account(s.space.Name, keydir.AccountID(s.space.Topology.Accounts, name))
		if err != nil || slices.ContainsFunc(parsed.Users, func(u creds.User) bool {
			c, err := jwt.DecodeUserClaims(u.JWT)
			return err != nil || c.IssuerAccount == a.Public && (c.Issuer != a.Signing || a.Claims.IsClaimRevoked(c))
		}) {
			return false
		}
	}
	return file.Expires.After(s.config.Env.Now())
}
