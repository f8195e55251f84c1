package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/dev/test/calloutserver"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/login/service"
	"github.com/cotalctl/cotalctl/matrix"
)

// calloutPolicy has the profile web of examples/shop.yaml.
const calloutPolicy = `policy: shop
accounts: [main, ledger]
buckets: {sessions: {ttl: 24h}, logins: {account: ledger}}
profiles:
  reader: {account: ledger, kv: logins}
  orders: {serve: orders.create, publish: billing.events.*.invoiced}
  web:
    request: orders.create
    kv: {bucket: sessions, keys: "{user}.>", do: [read, write]}
    subscribe: billing.events.{user}.>
`

const calloutLogins = `logins: %s
issuers:
  staff: {oidc: %q, audience: nats}
rules:
- id: USER
  issuer: staff
  when: {realm_access.roles: {has: customer}}
  profile: %s
  params: %s
`

// calloutCase is a profile that users log in to.
type calloutCase struct {
	contract       *contract.Contract
	space, profile string
	params         map[string]any
	rows           *rowsCase // nil if logins require no rows
}

// calloutCases returns a small policy's profile and the measured profile, each without and with required rows.
func calloutCases(s *subject) ([]calloutCase, error) {
	const user = "{preferred_username}"
	params := maps.Clone(s.params)
	params[s.audit.Vary] = user
	delete(params, compile.SpaceParam)
	policy, err := matrix.ParsePolicy("shop.yaml", []byte(calloutPolicy))
	web := map[string]any{"user": user}
	return []calloutCase{
		{policy, "shop", "web", web, nil},
		{s.contract, s.space, s.profile.Name, params, nil},
		{policy, "shop", "web", web, &rowsCase{"reader", [2]string{"logins", "logins"}}},
		{s.contract, s.space, s.profile.Name, params, &s.rows},
	}, err
}

func (c calloutCase) rules(issuerURL string) (*login.Rules, error) {
	params, err := json.Marshal(c.params)
	if err != nil {
		return nil, err
	}
	text := fmt.Appendf(nil, calloutLogins, c.contract.Name, issuerURL, c.profile, params)
	if c.rows != nil {
		text = fmt.Appendf(text, calloutMust, c.rows.Resources[0], c.rows.Resources[1], c.rows.Reader)
	}
	if id := login.InboxParam(c.contract.Profiles[c.profile]); id != nil {
		text = fmt.Appendf(text, "connection: {%s: \"{connect.user}\"}\n", id.Name)
	}
	return loader.Parse("logins.yaml", text, loader.Options{Loaded: c.contract, Space: c.space})
}

// calloutClientID is what every client sends as the id of its inbox.
const calloutClientID = "Zq7Lw2Xk9Rt4Vb6Nm1Pc8Hd3"

// calloutSite is a server in operator mode on which one handler at a time answers.
type calloutSite struct {
	*calloutserver.Site
	url            string
	conn           *nats.Conn // the callout's connection
	issuer         *local.Issuer
	constant, real callout.Config
	users          int                  // users created so far
	buckets        []jetstream.KeyValue // one bucket per required row
}

func withCalloutSite(issuer *local.Issuer, c calloutCase, measure func(*calloutSite) error) error {
	rules, err := c.rules(issuer.URL)
	if err != nil {
		return err
	}
	s := &calloutSite{Site: calloutserver.New(true, rules.Space, rules.Topology.Name, rules.List[0].Account), issuer: issuer}
	if c.rows == nil {
		return s.serve(rules, func(*service.Service) error { return measure(s) })
	}
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	readers, admin := s.AddRows(rules, dir)
	return s.serve(rules, func(product *service.Service) error {
		if err := s.openRows(product, rules, readers[0], admin); err != nil {
			return err
		}
		return measure(s)
	})
}

// serve starts the server and prepares both handlers.
func (s *calloutSite) serve(rules *login.Rules, measure func(*service.Service) error) error {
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
	return measure(product)
}

// constantHandler signs one user's set for every client and does not read the token.
func (s *calloutSite) constantHandler(rules *login.Rules) (callout.Handler, error) {
	claims := map[string]any{"preferred_username": "user000000", "realm_access": map[string]any{"roles": []any{"customer"}}}
	grant, err := rules.Decide(&identity.Identity{Issuer: "staff", Claims: claims},
		login.Connection{User: calloutClientID, UserKey: compile.PlaceholderKey}, time.Now())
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

// tokens returns tokens for new users, so that no cache helps.
func (s *calloutSite) tokens(n int) (tokens []string, err error) {
	tokens = make([]string, n)
	for i := range tokens {
		s.users++
		user := fmt.Sprintf("user%06d", s.users)
		if err := s.storeRows(user); err != nil {
			return nil, err
		}
		claims := s.issuer.Keycloak(user, []string{"customer"}, time.Now(), time.Hour)
		if tokens[i], err = s.issuer.Sign(claims); err != nil {
			return nil, err
		}
	}
	return tokens, nil
}
