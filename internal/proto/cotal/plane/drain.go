package plane

import (
	"cmp"
	"context"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/services/drain"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// newDrainer returns a drainer that uses the plane's keys, scanner and evictor. Call it after the claim is taken.
func (s *Server) newDrainer(oracle *evictor.Client) *drain.Drainer {
	return &drain.Drainer{Space: ep.Space(s.space.Name), Scan: s.claim.ScanRecords, Revoke: s.revokeLogins, Now: s.config.Env.Now,
		Dial: func(ctx context.Context, profile string, params map[string]any, options ...nats.Option) (*nats.Conn, error) {
			if err := s.claim.Err(); err != nil {
				return nil, err
			}
			return s.dial(ctx, servicehandle.Duty{Profile: profile, Values: params}, options...)
		},
		Evict: func(ctx context.Context, principal string) error {
			_, err := oracle.Evict(ctx, principal)
			return err
		}}
}

// revokeLogins revokes the keys of connections that the plane has made for itself.
func (s *Server) revokeLogins(ctx context.Context, conns []*nats.Conn) error {
	var keys []cotal.UserKey
	for _, nc := range conns {
		token, err := nc.Opts.UserJWT() // newly signed for the same key, so its times cover the JWT that was used
		if err != nil {
			return err
		}
		user, err := jwt.DecodeUserClaims(token)
		if err != nil {
			return err
		}
		keys = append(keys, cotal.UserKey{Account: cmp.Or(user.IssuerAccount, user.Issuer), User: user.Subject,
			IssuedAt: time.Unix(user.IssuedAt, 0), Expires: time.Unix(user.Expires, 0)})
	}
	return s.revokeKeys(ctx, keys)
}
