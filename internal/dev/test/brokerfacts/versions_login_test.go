//go:build integration

package brokerfacts_test

import (
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func acceptsOlderAccount(s *stock) bool {
	s.start()
	user := s.user()
	push := func(issuedAt int64) string {
		return s.push(natstest.Dated(s.t, s.signed(s.app.Claims), s.operatorKey, issuedAt))
	}
	ahead := time.Now().Add(time.Hour).Unix()
	equal(s.t, "a JWT that is dated ahead", "", push(ahead))
	equal(s.t, "login before the revocation", "", s.loginError(user))
	s.app.Claims.Revoke(jwt.All)
	equal(s.t, "a JWT of the same second", "", push(ahead))
	equal(s.t, "login after the revocation", violation, s.loginError(user))

	s.app.Claims.Revocations = nil
	holds := !s.refused("jwt is older than the stored jwt", push(ahead-1))
	equal(s.t, "the revocation is undone", holds, s.loginError(user) == "")
	return holds
}

func storesUntrustedAccount(s *stock) bool {
	s.start()
	account := newAccount(s.t)
	user := account.User(s.t, jwt.Permissions{})
	stranger, _ := newKey(s.t, nkeys.CreateOperator)
	holds := !s.refused("issuer is not trusted", s.push(natstest.Must(account.Claims.Encode(stranger))(s.t)))
	if holds {
		equal(s.t, "login to the untrusted account", violation, s.loginError(user))
	}
	equal(s.t, "the operator's JWT", "", s.push(s.signed(account.Claims)))
	equal(s.t, "login to the trusted account", "", s.loginError(user))
	return holds
}

func enforcesOperatorExpiry(s *stock) bool {
	expires := s.loginBeforeOperatorExpires()
	time.Sleep(time.Until(time.Unix(expires+1, 0))) // the event is the time itself
	holds := s.refused(violation, s.loginError(s.user()))
	equal(s.t, "the system account is locked out", holds, s.refused(violation, s.loginError(s.system.User(s.t, jwt.Permissions{}))))

	var varz struct {
		Operators []jwt.ClaimsData `json:"trusted_operators_claim"`
	}
	s.ping("VARZ", "", &varz)
	equal(s.t, "the expiry in VARZ, on a connection that stays open", expires, varz.Operators[0].Expires)
	equal(s.t, "HEALTHZ", "", s.unhealthy(""))

	equal(s.t, "an expired operator stops the start", holds, s.refused("claim is expired", errorText(s.tryStart())))
	s.signOperator(time.Now().Add(time.Hour).Unix(), 0)
	equal(s.t, "a future operator stops the start", holds, s.refused("claim is not yet valid", errorText(s.tryStart())))
	return holds
}

// loginBeforeOperatorExpires starts the server with an operator that expires soon, logs in to both accounts, and returns the expiry. A
// machine that is too busy for that gets more time.
func (s *stock) loginBeforeOperatorExpires() int64 {
	s.t.Helper()
	s.start() // builds the program
	for life := 2 * time.Second; ; life *= 2 {
		expires := time.Now().Add(life).Unix()
		s.signOperator(0, expires)
		err := s.startAndLogIn()
		if err == nil {
			return expires
		}
		if time.Now().Unix() < expires || life > patience {
			s.t.Fatal(err)
		}
	}
}

func (s *stock) startAndLogIn() error {
	err := s.tryStart()
	if err != nil {
		return err
	}
	nc, err := natstest.Dial(s.URL(), s.user().Option())
	if err != nil {
		return err
	}
	nc.Close()
	s.admin, err = natstest.Dial(s.URL(), s.system.User(s.t, jwt.Permissions{}).Option(), nats.NoReconnect())
	s.t.Cleanup(s.admin.Close)
	return err
}

func reloadsOperator(s *stock) bool {
	s.start()
	equal(s.t, "a reload without a change", "", s.reload())
	s.signOperator(0, time.Now().Add(time.Hour).Unix())
	return !s.refused("config reload not supported for TrustedOperators", s.reload())
}

func limitsConnectSeparately(s *stock) bool {
	const exceeded = "maximum control line exceeded"
	s.start()
	equal(s.t, "a small JWT", "", s.loginError(s.user()))
	holds := !s.refused(exceeded, s.loginError(s.user(large)))
	if !holds {
		contains(s.t, "the setting", `unknown field "max_connect_line"`, errorText(s.tryStart("max_connect_line: 65536")))
		s.start("max_control_line: 65536")
		equal(s.t, "a large JWT with a raised limit", "", s.loginError(s.user(large)))
		return false
	}
	for setting, want := range map[string]int{
		"":                         65536,
		"max_control_line: 2048":   2048,
		"max_control_line: 4096":   65536,
		"max_control_line: 100000": 100000,
		"max_control_line: 65536, max_connect_line: 4096": 4096,
	} {
		s.start(setting)
		var varz struct {
			Limit int `json:"max_connect_line"`
		}
		s.ping("VARZ", "", &varz)
		equal(s.t, "max_connect_line with "+setting, want, varz.Limit)
		equal(s.t, "a large JWT is refused with "+setting, want <= 4096, s.refused(exceeded, s.loginError(s.user(large))))
	}
	return true
}

func namesSystemAccount(s *stock) bool {
	s.start()
	system := s.administrator()
	app := s.Connect(s.t, s.user())
	natstest.OK(s.t, system.FlushTimeout(patience)) // the news comes in an INFO after the first PONG
	natstest.OK(s.t, app.FlushTimeout(patience))
	equal(s.t, "an ordinary account", false, app.IsSystemAccount())
	return system.IsSystemAccount()
}
