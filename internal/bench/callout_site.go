package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/identity"
	"github.com/cotalctl/cotalctl/internal/identity/local"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/login/loopback"
	"github.com/cotalctl/cotalctl/internal/login/service"
	"github.com/cotalctl/cotalctl/internal/mint"
	"github.com/cotalctl/cotalctl/matrix"
)

// calloutPolicy has the profile web of examples/shop.yaml.
const calloutPolicy = `policy: shop
buckets: {sessions: {ttl: 24h}}
profiles:
  orders: {serve: orders.create, publish: billing.events.*.invoiced}
  web:
    request: orders.create
    kv: {bucket: sessions, keys: "{user}.>", do: [read, write]}
    subscribe: billing.events.{user}.>
`

const calloutLogins = `logins: shop
issuers:
  staff: {oidc: %q, audience: nats}
rules:
- {id: WEB, issuer: staff, when: {realm_access.roles: {has: customer}}, profile: web, params: {user: "{preferred_username}"}}
`

// calloutSite is a server in operator mode on which one handler at a time answers.
type calloutSite struct {
	*loopback.Site
	url            string
	conn           *nats.Conn // of the callout's user
	issuer         *local.Issuer
	constant, real callout.Config
	users          int // that have had a token
}

func withCalloutSite(measure func(*calloutSite) error) error {
	issuer, err := local.Start()
	if err != nil {
		return err
	}
	defer issuer.Close()
	policy, err := matrix.ParsePolicy("shop.yaml", []byte(calloutPolicy))
	if err != nil {
		return err
	}
	rules, err := loader.Parse("logins.yaml", fmt.Appendf(nil, calloutLogins, issuer.URL), loader.Options{Loaded: policy})
	if err != nil {
		return err
	}
	s := &calloutSite{Site: loopback.New(true, rules.Space, rules.Topology.Name, rules.List[0].Account), issuer: issuer}
	server, err := s.Start()
	if err != nil {
		return err
	}
	defer server.Shutdown()
	s.url = server.ClientURL()
	if s.conn, err = nats.Connect(s.url, s.Keys.Login()); err != nil {
		return err
	}
	defer s.conn.Close()
	product, err := service.New(service.Config{Keys: s.Keys, Load: func() (*login.Rules, error) { return rules, nil },
		Log: slog.New(slog.NewJSONHandler(io.Discard, nil))})
	if err != nil {
		return err
	}
	defer product.Drain()
	s.real, s.constant = product.Callout(), product.Callout()
	s.constant.Observe = nil
	if s.constant.Handler, err = s.constantHandler(rules); err != nil {
		return err
	}
	return measure(s)
}

// constantHandler signs one user's set for every client and does not read the token.
func (s *calloutSite) constantHandler(rules *login.Rules) (callout.Handler, error) {
	claims := map[string]any{"preferred_username": "user000000", "realm_access": map[string]any{"roles": []any{"customer"}}}
	grant, err := rules.Decide(&identity.Identity{Issuer: "staff", Claims: claims}, login.Connection{UserKey: compile.PlaceholderKey},
		time.Now())
	if err != nil {
		return nil, err
	}
	key := s.Keys.Accounts[grant.Account]
	signer, err := mint.NewIssuer([]byte(key.Seed), key.Account)
	return func(_ context.Context, request *jwt.AuthorizationRequest) (callout.Grant, error) {
		user, err := signer.Mint(grant.Request(request.UserNkey, time.Now()))
		if err != nil {
			return callout.Grant{}, err
		}
		return callout.Grant{JWT: user.JWT}, nil
	}, err
}

// tokens are for users who have not logged in before, so that no cache helps.
func (s *calloutSite) tokens(n int) (tokens []string, err error) {
	tokens = make([]string, n)
	for i := range tokens {
		s.users++
		claims := s.issuer.Keycloak(fmt.Sprintf("user%06d", s.users), []string{"customer"}, time.Now(), time.Hour)
		if tokens[i], err = s.issuer.Sign(claims); err != nil {
			return nil, err
		}
	}
	return tokens, nil
}
