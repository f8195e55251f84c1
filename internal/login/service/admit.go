package service

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/live"
)

// waitShare is the fraction of a login's deadline spent waiting for issuer keys and rows. The rest leaves time to send a refusal that names
// what timed out.
const waitShare = 0.8

func (s *Service) handle(ctx context.Context, request *jwt.AuthorizationRequest) (callout.Grant, error) {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, time.Duration(waitShare*float64(time.Until(deadline))))
		defer cancel()
	}
	answer, err := s.admit(ctx, request)
	if refusal, ok := errors.AsType[*identity.Refusal](err); ok {
		err = &callout.Refusal{Reason: refusal.Reason, Err: refusal}
	}
	return answer, err
}

// admit runs one login: it verifies the identity, applies the rules, checks limits and rows, and mints the JWT. On an error, answer.Attrs
// still holds what was learned so far, for the log.
func (s *Service) admit(ctx context.Context, request *jwt.AuthorizationRequest) (answer callout.Grant, err error) {
	grant, err := s.rules.Decide(ctx, presented(request),
		login.Connection{User: request.ConnectOptions.Username, Name: request.ConnectOptions.Name, UserKey: request.UserNkey})
	if who := grant.Who; who.Issuer != "" {
		answer.Attrs = append(make([]slog.Attr, 0, 8), slog.String("issuer", who.Issuer), slog.String("subject", live.ForLog(who.Subject)))
	}
	if err != nil {
		return answer, err
	}
	answer.Attrs = append(answer.Attrs, slog.String(ruleKey, grant.Rule.ID), slog.String("profile", grant.Profile.Name),
		slog.String("account", grant.Account), slog.String("name", grant.Name))
	if err := checkLimits(grant.Profile, request); err != nil {
		return answer, err
	}
	wake.Up(s.reader.used)
	if s.config.Reports {
		grant.Mark(login.VersionTag(grant.Rules, grant.Rule))
		grant.Mark(login.IdentityOf(grant.Rules, grant.Who.Issuer, grant.Who.Subject).Tag())
	}
	user, err := grant.Mint(ctx, s.reader.rows.Load(), s.signers[grant.Account])
	if err != nil {
		return answer, err
	}
	answer.JWT, answer.Attrs = user.JWT, append(answer.Attrs, slog.Time("expires", time.Unix(user.Expires, 0).UTC()))
	return answer, nil
}

// presented extracts the client's credentials from a request. It takes only certificate chains that the server has verified.
func presented(request *jwt.AuthorizationRequest) identity.Presented {
	options := &request.ConnectOptions
	p := identity.Presented{Token: cmp.Or(options.Token, options.Password)}
	if p.Token == options.JWT { // an MQTT client may send the sentinel JWT as its password; the server copies it to both fields
		p.Token = ""
	}
	if request.TLS != nil {
		for _, chain := range request.TLS.VerifiedChains {
			p.Chains = append(p.Chains, chain)
		}
	}
	return p
}
