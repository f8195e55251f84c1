//go:build integration

package fitness

import (
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const denyingRoutes = `permissions: {import: {deny: "carts.>"}, export: {deny: "carts.>"}}, `

// settingHarms leave the servers healthy, and stop the clients of a profile.
var settingHarms = []harm{
	{name: "routes deny a subject", needs: func(w brokenWorld) bool { return w.hasPolicy() && w.clustered() }, do: func(s *brokenSpace) {
		s.restart(s.some(), func(i int) { s.edit(i, `(?m)^cluster: \{ `, "${0}"+denyingRoutes) })
		s.awaitStreams()
	}},
	{name: "mapping diverts a subject", needs: func(w brokenWorld) bool { return !w.hasDir() }, do: func(s *brokenSpace) {
		s.setAccount(mappingOf("orders.new", "legacy.new"))
	}},
	{name: "subscriptions may have few tokens", needs: hasWorker, do: func(s *brokenSpace) {
		s.restart(s.all(), func(i int) { s.edit(i, `\z`, "\nmax_sub_tokens: 7\n") })
		s.awaitStreams()
	}},
	{name: "account allows few subscriptions", needs: func(w brokenWorld) bool { return w.worker && !w.hasDir() }, do: func(s *brokenSpace) {
		s.setAccount(subscriptionsOf(1))
	}},
	{name: "worker's consumer is paused", needs: hasWorker, do: func(s *brokenSpace) {
		natstest.Must(s.jetStream(s.admin(0)).PauseConsumer(s.t.Context(), "JOBS", "worker", time.Now().Add(time.Hour)))(s.t)
	}},
	{name: "work queue is held", needs: hasWorker, do: func(s *brokenSpace) {
		js := s.jetStream(s.admin(0))
		natstest.OK(s.t, js.DeleteConsumer(s.t.Context(), "JOBS", "worker"))
		natstest.Must(js.CreateConsumer(s.t.Context(), "JOBS", jetstream.ConsumerConfig{Durable: "old_worker"}))(s.t)
	}},
	{name: "worker's consumer pushes elsewhere", needs: hasWorker, do: func(s *brokenSpace) {
		js := s.jetStream(s.admin(0))
		natstest.OK(s.t, js.DeleteConsumer(s.t.Context(), "JOBS", "worker"))
		config := jetstream.ConsumerConfig{Durable: "worker", FilterSubject: "jobs.new", DeliverSubject: "legacy"}
		natstest.Must(js.CreatePushConsumer(s.t.Context(), "JOBS", config))(s.t)
	}},
	{name: "stream has other subjects", do: func(s *brokenSpace) {
		config := s.stream()
		for strings.HasPrefix(config.Name, "KV_") { // the nats command edits that of a bucket only on a terminal
			config = s.stream()
		}
		config.Subjects = []string{"elsewhere"}
		natstest.Must(s.jetStream(s.admin(config.account)).UpdateStream(s.t.Context(), config.StreamConfig))(s.t)
	}},
	{name: "all users are revoked", needs: func(w brokenWorld) bool { return w.kind == inNsc }, do: func(s *brokenSpace) {
		s.editInNsc("APP", func(c *jwt.AccountClaims) { c.Revoke(jwt.All) })
	}},
	// In a space directory, revoke does not take a sentinel.
	{name: "sentinel is revoked", needs: func(w brokenWorld) bool { return w.callout && w.kind == inNsc }, do: (*brokenSpace).revokeSentinel},
}

func hasWorker(w brokenWorld) bool { return w.worker }

// awaitStreams waits for the elections after a restart, which are not the harm.
func (s *brokenSpace) awaitStreams() { natstest.OK(s.t, eventually(curePatience, s.useStreams)) }

// setAccount changes the account APP of a configuration or an nsc store.
func (s *brokenSpace) setAccount(to accountSetting) {
	if s.kind == inNsc {
		s.editInNsc("APP", to.claims)
		return
	}
	s.write("shared.conf", regexp.MustCompile(`(?m)^  APP \{`).ReplaceAllLiteralString(s.sharedCopy, "  APP {"+to.conf+"\n"))
	for _, p := range s.servers.Processes {
		p.Reload()
	}
}

// editInNsc does what nsc edit account and nsc push do.
func (s *brokenSpace) editInNsc(account string, edit func(*jwt.AccountClaims)) {
	file := "nats/nsc/stores/test/accounts/" + account + "/" + account + ".jwt"
	claims := natstest.Must(jwt.DecodeAccountClaims(s.read(file)))(s.t)
	natstest.Until(s.t, "a later second of issue", func() bool { return time.Now().Unix() > claims.IssuedAt })
	edit(claims)
	operator := natstest.Must(nkeys.FromSeed(natstest.Must(os.ReadFile(s.operatorSeed))(s.t)))(s.t)
	token := natstest.Must(claims.Encode(operator))(s.t)
	s.write(file, token)
	nc := natstest.Must(s.dial(rig.Bounded(s.t), s.urls(), nats.UserCredentials(s.path("sys.creds")), nats.Timeout(rig.Patience)))(s.t)
	defer nc.Close()
	natstest.Push(s.t, nc, token, s.size)
}

func (s *brokenSpace) revokeSentinel() {
	const file = "callout/sentinel.creds"
	token := natstest.Must(jwt.ParseDecoratedJWT([]byte(s.read(file))))(s.t)
	sentinel := natstest.Must(jwt.DecodeUserClaims(token))(s.t)
	s.editInNsc("APP_CALLOUT", func(c *jwt.AccountClaims) { c.Revoke(sentinel.Subject) })
}

// TestDoctorChecksTheAccountOfTheCallout runs programs, because the doctor looks for the sentinel in its working directory.
func TestDoctorChecksTheAccountOfTheCallout(t *testing.T) {
	t.Parallel()
	s := brokenWorld{kind: inNsc, size: 1, callout: true}.start(t, rand.New(rand.NewPCG(1, 1)))
	doctor := func(code int, pattern string) diagnosis {
		t.Helper()
		found := s.doctor()
		if found.code != code || !regexp.MustCompile("(?m)"+pattern).MatchString(found.text) {
			t.Errorf("got exit %d, want %d and %q:\n%s", found.code, code, pattern, found.text)
		}
		return found
	}
	login := func() error { return s.try(s.useCallout) }
	stranger := natstest.Must(natstest.Must(nkeys.CreateUser())(t).PublicKey())(t)
	nearMisses := func(c *jwt.AccountClaims) {
		c.Limits.Conn = 20
		c.Expires = time.Now().AddDate(1, 0, 0).Unix()
		c.Revoke(stranger)
	}
	s.editInNsc("APP_CALLOUT", nearMisses)
	natstest.OK(t, eventually(rig.Patience, login))
	doctor(0, "^FIT")

	s.revokeSentinel()
	rig.FailureOf(t, login())
	found := doctor(3, "^FAIL D070 .*callout/sentinel.creds is revoked")
	natstest.OK(t, os.Remove(s.path("callout", "sentinel.creds")))
	doctor(0, "^note D070 .*callout/sentinel.creds is not here")
	natstest.OK(t, s.cure(found.first()))
	doctor(0, "^FIT")

	for _, tt := range []struct {
		harm func(*jwt.AccountClaims)
		says string
	}{
		{func(c *jwt.AccountClaims) { c.Limits.Conn = 2 }, "2 of 2 connections in use"},                // the service has both
		{func(c *jwt.AccountClaims) { c.Expires = time.Now().Add(3 * time.Second).Unix() }, "expired"}, // a server takes no JWT that has expired
	} {
		s.editInNsc("APP_CALLOUT", tt.harm)
		natstest.Until(t, "a login is refused", func() bool { return login() != nil })
		found := doctor(3, "^FAIL D063 .*APP_CALLOUT.*"+tt.says)
		if found.first().id != "D063" {
			t.Errorf("the first remedy is not that of D063:\n%s", found.text)
		}
		s.editInNsc("APP_CALLOUT", nearMisses)
		natstest.OK(t, eventually(rig.Patience, login))
	}
}
