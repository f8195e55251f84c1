package brokerfacts_test

import (
	"cmp"
	"errors"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// callout is an auth callout service. The zero value admits every client to the callout's own account.
type callout struct {
	user                       func(*jwt.UserClaims)                 // edits the user JWT
	serverID                   string                                // server id in the response; "" for the correct one
	before, after              string                                // extra responses, sent before and after the real one
	asked                      func(*jwt.AuthorizationRequestClaims) // runs before it answers
	options                    []nats.Option                         // options of the service's connection
	refusal                    string
	userSigner, responseSigner nkeys.KeyPair // nil for the account's key
	curve                      nkeys.KeyPair // the account's xkey, nil for none
	allowedAccounts            []string
}

// serve runs the service in a new account and returns a credential whose login goes through it.
func (c callout) serve(t *testing.T, s *natstest.Server) natstest.Creds {
	t.Helper()
	account := s.NewAccount(t, "AUTH")
	service := account.User(t, jwt.Permissions{})
	s.UpdateAccount(t, account, func(a *jwt.AccountClaims) {
		a.Authorization.AuthUsers.Add(natstest.Must(jwt.DecodeUserClaims(service.JWT))(t).Subject)
		a.Authorization.AllowedAccounts = c.allowedAccounts
		if c.curve != nil {
			a.Authorization.XKey = natstest.Must(c.curve.PublicKey())(t)
		}
	})
	c.userSigner, c.responseSigner = cmp.Or(c.userSigner, account.Key), cmp.Or(c.responseSigner, account.Key)
	c.listen(t, s.Connect(t, service, c.options...))
	return account.User(t, jwt.Permissions{Pub: jwt.Permission{Deny: []string{">"}}})
}

func (c callout) listen(t *testing.T, nc *nats.Conn) {
	t.Helper()
	natstest.Must(nc.Subscribe(server.AuthCalloutSubject, func(m *nats.Msg) {
		data, err := c.respond(m)
		for _, response := range []string{c.before, string(data), c.after} {
			if response != "" {
				err = errors.Join(err, m.Respond([]byte(response)))
			}
		}
		if err != nil {
			t.Errorf("callout: %v", err)
		}
	}))(t)
	if err := nc.Flush(); err != nil {
		t.Fatal(err)
	}
}

func (c callout) respond(m *nats.Msg) (data []byte, err error) {
	data, serverKey := m.Data, m.Header.Get(server.AuthRequestXKeyHeader)
	if c.curve != nil {
		if data, err = c.curve.Open(data, serverKey); err != nil {
			return nil, err
		}
	}
	request, err := jwt.DecodeAuthorizationRequestClaims(string(data))
	if err != nil {
		return nil, err
	}
	user, response := jwt.NewUserClaims(request.UserNkey), jwt.NewAuthorizationResponseClaims(request.UserNkey)
	response.Audience, response.Error = cmp.Or(c.serverID, request.Server.ID), c.refusal
	if c.asked != nil {
		c.asked(request)
	}
	if c.user != nil {
		c.user(user)
	}
	if c.refusal == "" {
		if response.Jwt, err = user.Encode(c.userSigner); err != nil {
			return nil, err
		}
	}
	token, err := response.Encode(c.responseSigner)
	if err != nil || c.curve == nil {
		return []byte(token), err
	}
	return c.curve.Seal([]byte(token), serverKey)
}

// patientAuth keeps a busy machine from timing a callout out, which would look like a refusal, and from sending a PING before its verdict.
func patientAuth(o *server.Options) {
	o.AuthTimeout, o.DisableShortFirstPing = patience.Seconds(), true
}

func TestCalloutResponses(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, defaultControlLine, patientAuth)
	stranger, _ := newKey(t, nkeys.CreateAccount)
	curve, _ := newKey(t, nkeys.CreateCurveKeys)
	_, otherUser := newKey(t, nkeys.CreateUser)
	ofAnySigner := violation
	if serverfacts.TrustsAnyCalloutSigner.HoldsOn(server.VERSION) {
		ofAnySigner = ""
	}
	for _, tt := range []struct {
		name, want string
		service    callout
	}{
		{"admitted", "", callout{}},
		{"refused with a reason", violation, callout{refusal: "a reason"}},
		{"other user key", violation, callout{user: func(c *jwt.UserClaims) { c.Subject = otherUser }}},
		{"other address", violation, callout{user: func(c *jwt.UserClaims) { c.Src.Add("192.0.2.0/24") }}},
		{"JWT beyond the control line", "", callout{user: large}},
		{"account not allowed", violation, callout{userSigner: s.Account.Key}},
		{"account allowed", "", callout{userSigner: s.Account.Key, allowedAccounts: []string{s.Account.PublicKey()}}},
		{"any account allowed", "", callout{userSigner: s.System.Key, allowedAccounts: []string{jwt.AnyAccount}}},
		{"unknown response signer", violation, callout{responseSigner: stranger}},
		{"unknown response signer, encrypted", ofAnySigner, callout{responseSigner: stranger, curve: curve}},
		{"unknown user signer, encrypted", violation, callout{userSigner: stranger, curve: curve}},
	} {
		equal(t, tt.name, tt.want, loginError(t, s, tt.service.serve(t, s)))
	}
}

func TestCalloutUserLimits(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, patientAuth)
	checkLimits(t, s.Raw(t, callout{user: limited}.serve(t, s)))
}
