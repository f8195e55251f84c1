//go:build integration

package aepd_test

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/access"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepd"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	both    = "emits: [{capture: metadata}], views: [{capture: metadata}], commands: [{verbs: [cancel]}]"
	mustRow = `must: [{resource: logins, key: "party.{sub}", where: {state: active}}]`
)

func load(t *testing.T, s *aeptest.Space) *login.Rules {
	t.Helper()
	rules, err := loader.Load(s.LoginsFile, loader.Options{Dir: s.Dir})
	natstest.OK(t, err)
	return rules
}

func putRow(t *testing.T, s *aeptest.Space, name, state string) {
	t.Helper()
	conn := s.Dial("login-writer", "", nil)
	defer conn.Close()
	_, err := conn.Request("$KV."+load(t, s).Buckets()[0]+".party."+name, fmt.Appendf(nil, `{"state": %q}`, state), patience)
	natstest.OK(t, err)
}

// wantPrompt enforces the promised one second only in long tests. Other tests allow 10 s, because the machine may be busy.
func wantPrompt(t *testing.T, what string, took time.Duration) {
	t.Helper()
	t.Logf("%s after %s", what, took.Round(time.Millisecond))
	limit := 10 * time.Second
	if strings.HasPrefix(t.Name(), "TestLong") {
		limit = time.Second
	}
	if took > limit {
		t.Errorf("want at most %s", limit)
	}
}

func TestRevokedLoginEnds(t *testing.T) { testRevocation(t, 1) }

func TestLongRevokedLoginEndsWithinOneSecond(t *testing.T) {
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) { testRevocation(t, servers) })
	}
}

func testRevocation(t *testing.T, servers int) {
	s := aeptest.New(t, aeptest.Options{Servers: servers})
	instances := []*aeptest.Instance{s.Serve(), s.Serve()}
	other := follow(t, instances[1], s.Token("viewer"))
	revoked := func(t *testing.T, token string, revoke func() time.Time) {
		var streams []*stream
		for _, i := range instances {
			streams = append(streams, follow(t, i, token))
			streams[len(streams)-1].delivers(t, i, token)
		}
		began := revoke()
		for n, i := range instances {
			wantPrompt(t, fmt.Sprint("the stream at instance ", n+1, " ended"), streams[n].end(t).Sub(began))
			wantPost(t, i, token, http.StatusUnauthorized)
		}
		other.delivers(t, instances[0], s.Token("coder"))
	}
	t.Run("file", func(t *testing.T) {
		revoked(t, s.Add("leaver", "controller", both), func() time.Time {
			text, err := os.ReadFile(s.LoginsFile)
			natstest.OK(t, err)
			text, err = aepd.RemoveLogin(text, load(t, s), "leaver")
			natstest.OK(t, err)
			natstest.OK(t, files.Replace(s.LoginsFile, text)) // no Reload: the instances must notice the change by polling
			return time.Now()
		})
	})
	t.Run("row", func(t *testing.T) {
		token := s.Add("guest", "controller", both, mustRow)
		wantPost(t, instances[0], token, http.StatusUnauthorized)
		putRow(t, s, "guest", "active")
		revoked(t, token, func() time.Time { return loginRevoke(t, s, "controller.guest") })
	})
}

// loginRevoke does what cotalctl login revoke does, and returns when it began.
func loginRevoke(t *testing.T, s *aeptest.Space, name string) time.Time {
	site, err := access.Open(t.Context(), access.Config{Rules: load(t, s), Dir: s.Dir, Server: s.URL, Now: time.Now, Timeout: patience,
		AuthTimeout: time.Millisecond, Env: &space.Env{Context: t.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}})
	natstest.OK(t, err)
	defer site.Close()
	began := time.Now()
	result, err := site.Revoke(t.Context(), name, nil)
	if natstest.OK(t, err); result.ExitCode() != 0 {
		result.Write(t.Output())
		t.Fatal("the revocation is not done")
	}
	return began
}

func TestRuleNeedsItsMakersRow(t *testing.T) {
	s := aeptest.New(t, aeptest.Options{})
	s.Add("guest", "controller", "views: [{capture: redacted}], commands: [{verbs: [respond, rules]}]", mustRow)
	putRow(t, s, "guest", "active")
	i := s.Serve()
	guest, now := i.Login("guest"), time.Now()
	e, err := aep.New(aep.Event{ID: "r", Type: rules.Add, Time: now.Format(time.RFC3339), Source: "aep://h/agent/a", Agent: "a", Session: "s",
		Capture: aep.Redacted, Extensions: map[string]any{rules.MakerExtension: guest.Mark()},
		Data: fmt.Appendf(nil, `{"command": "ls", "scope": "party", "ends": %q}`, now.Add(time.Hour).Format(time.RFC3339))})
	natstest.OK(t, err)
	_, err = i.Log.Send(t.Context(), guest, e, eventlog.Target{Owner: "coder"})
	natstest.OK(t, err)
	for _, state := range []string{"active", "revoked"} {
		putRow(t, s, "guest", state)
		if _, got := i.Book.Match(t.Context(), rules.Request{Owner: "coder", Command: "ls", Shell: true, Whole: true}); got != (state == "active") {
			t.Errorf("the row is %s, and the rule answers: %t", state, got)
		}
	}
}

func TestReloadEndsOnlyWhatChanged(t *testing.T) {
	s := aeptest.New(t, aeptest.Options{})
	i := s.Serve()
	changed, kept := follow(t, i, s.Token("reader")), follow(t, i, s.Token("viewer"))
	token := s.Add("reader", "consumer", "views: [{party: coder}]")
	changed.end(t)
	again := follow(t, i, token)
	natstest.OK(t, os.WriteFile(s.LoginsFile, []byte("logins: ["), 0o600))
	if i.Reload() == nil {
		t.Error("a broken file was loaded")
	}
	kept.delivers(t, i, s.Token("coder"))
	again.delivers(t, i, s.Token("coder"))
}

func TestEndOfToken(t *testing.T) {
	sso, err := local.Start()
	natstest.OK(t, err)
	defer sso.Close()
	gone, err := local.Start()
	natstest.OK(t, err)
	gone.Close()
	s := aeptest.New(t, aeptest.Options{})
	for name, issuer := range map[string]*local.Issuer{"sso": sso, "gone": gone} {
		s.AddIssuer(name, fmt.Sprintf("{oidc: %q, audience: nats}", issuer.URL),
			fmt.Sprintf(`{id: %s, issuer: %[1]s, profile: controller, params: {party: "{preferred_username}", %s}}`, name, both))
	}
	i := s.Serve()
	sign := func(issuer *local.Issuer, lifetime time.Duration) (string, time.Time) {
		now := time.Now().Truncate(time.Second)
		token, err := issuer.Sign(issuer.Keycloak("alice", nil, now, lifetime))
		natstest.OK(t, err)
		return token, now.Add(lifetime)
	}
	undecided, _ := sign(gone, time.Hour)
	wantPost(t, i, undecided, http.StatusServiceUnavailable)

	renewed := follow(t, i, s.Add("brief", "controller", both, "lifetime: 3s"))
	token, expires := sign(sso, 4*time.Second)
	took := follow(t, i, token).end(t).Sub(expires)
	if wantPrompt(t, "the stream ended", took); took < 0 {
		t.Error("it ended before its token")
	}
	wantPost(t, i, token, http.StatusUnauthorized)
	renewed.delivers(t, i, s.Token("brief")) // the login's first JWT has expired by now
}

func TestRestartOfBrokerRefusesNobody(t *testing.T) {
	s := aeptest.New(t, aeptest.Options{})
	known, unseen := s.Add("known", "controller", both, mustRow), s.Add("unseen", "controller", both, mustRow)
	putRow(t, s, "known", "active")
	putRow(t, s, "unseen", "active")
	i := s.Serve()
	open, doomed, conn := follow(t, i, known), follow(t, i, s.Token("viewer")), i.Login("known").Conn()
	s.StopServer(0)
	for _, token := range []string{known, unseen, s.Token("coder")} {
		wantPost(t, i, token, http.StatusServiceUnavailable)
	}
	if conn.Publish("aep.main.claim.known.x", nil) == nil {
		t.Error("a publish was buffered")
	}
	if got := status(t, request(t, http.MethodGet, i.URL+"/readyz", "", "")); got != http.StatusServiceUnavailable {
		t.Errorf("/readyz: got %d", got)
	}
	s.Revoke("viewer")
	doomed.end(t)
	s.StartServer(0)
	for _, token := range []string{known, unseen, s.Token("coder")} {
		open.delivers(t, i, token)
	}

	// Editing a row directly drops no connection, but takes effect at the next reconnect.
	putRow(t, s, "known", "revoked")
	s.RestartServer(0)
	open.end(t)
	wantPost(t, i, known, http.StatusUnauthorized)
}
