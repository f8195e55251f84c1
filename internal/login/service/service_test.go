package service

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

// badTokens returns invalid tokens, grouped by the expected refusal reason.
func (r *rig) badTokens() map[string][]string {
	with := func(claim string, value any) string {
		claims := r.issuer.Keycloak("alice", []string{"web"}, time.Now(), time.Hour)
		claims[claim] = value
		return must.Get(r.issuer.Sign(claims))
	}
	header := func(alg string) string { return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"` + alg + `"}`)) }
	alice, bob := strings.Split(r.token("alice", "web"), "."), strings.Split(r.token("bob", "web"), ".")
	return map[string][]string{
		"no_identity":       {""},
		"expired":           {with("exp", time.Now().Unix()-300)},
		"not_yet_valid":     {with("iat", time.Now().Unix()+300)},
		"unknown_issuer":    {with("iss", r.issuer.URL+"/foreign")},
		"keys_unavailable":  {with("iss", r.issuer.URL+"/away")},
		"wrong_audience":    {with("aud", "mail")},
		"unsigned":          {alice[0] + "." + alice[1] + "."},
		"alg_none":          {header("none") + "." + alice[1] + "."},
		"wrong_algorithm":   {header("HS256") + "." + alice[1] + "." + alice[2]},
		"bad_signature":     {alice[0] + "." + bob[1] + "." + alice[2]},
		"request_too_large": {strings.Repeat("eyJx", 1<<18)},
		"token_too_large":   {r.token("alice", slices.Repeat([]string{"a-role"}, 10000)...)},
		"bad_claim":         {r.token("*", "web"), r.token(">", "web"), r.token("a.b", "web"), r.token("a b", "web")},
		"no_rule":           {r.token("alice", "guest")},
		"connection_type":   {r.token("alice", "browser")},
		"source_network":    {r.token("alice", "office")},
	}
}

func TestRefusals(t *testing.T) {
	bothModes(t, policy, logins, func(t *testing.T, r *rig) {
		for reason, tokens := range r.badTokens() {
			for _, token := range tokens {
				began := time.Now()
				_, err := r.site.Login(r.server.ClientURL(), token)
				if took := time.Since(began); fmt.Sprint(err) != "nats: Authorization Violation" || took >= patience {
					t.Fatalf("%s: got %v after %s, want a refusal in time and without a reason", reason, err, took)
				}
				if got := r.await("refused").Reason; got != reason {
					t.Errorf("got reason %s, want %s", got, reason)
				}
			}
			r.wantLine("/metrics", 200, fmt.Sprintf("cotalctl_callout_refused_total{reason=%q} %d", reason, len(tokens)))
		}
		r.login(r.token("alice", "web"))
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		r.await("drained")
		r.wantLine("/metrics", 200, `cotalctl_callout_admitted_total{rule="WEB"} 1`)
		r.wantLine("/readyz", 503, "unavailable")
	})
}

func TestReloadUnderLoad(t *testing.T) {
	bothModes(t, policy, logins, func(t *testing.T, r *rig) {
		token, signals, ticks := r.token("alice", "web"), make(chan os.Signal), make(chan time.Time)
		r.issuer.Close() // a reload must keep the fetched keys
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { r.Watch(ctx, signals, ticks) })
		for range 4 {
			running.Go(func() {
				for ctx.Err() == nil {
					conn, err := r.site.Login(r.server.ClientURL(), token)
					if conn.Close(); err != nil {
						t.Errorf("a login during reloads: %v", err)
					}
				}
			})
		}
		for n := range 4 {
			r.save("shop.yaml", strings.ReplaceAll(policy, "news", fmt.Sprint("v", n)))
			ticks <- time.Time{}
			ticks <- time.Time{}
			r.await("reloaded")
			r.wantLine("/metrics", 200, "cotalctl_callout_rules_stale 0")
			r.save("shop.yaml", "policy: [")
			signals <- syscall.SIGHUP
			r.await("reload failed")
			r.wantLine("/metrics", 200, "cotalctl_callout_rules_stale 1")
			conn := r.login(token)
			if current, old := publish(conn, fmt.Sprintf("v%d.alice", n)), publish(conn, "news.alice"); current != nil || old == nil {
				t.Errorf("version %d: got %v and %v, want only its subject", n, current, old)
			}
		}
	})
}

func TestReloadWaitsForTheKeysOfAChangedIssuer(t *testing.T) {
	t.Parallel()
	r, other := newRig(t, false, policy, logins), must.Get(local.Start())
	defer other.Close()
	for keys, url := range []string{other.URL + "/missing", other.URL} {
		r.save("logins.yaml", fmt.Sprintf(logins, url))
		must.Get(0, r.rules.Reload())
		r.wantLine("/metrics", 200, fmt.Sprint(`cotalctl_callout_issuer_keys{issuer="staff"} `, keys))
	}
}

func TestRulesBeyondTheKeys(t *testing.T) {
	t.Parallel()
	r := newRig(t, true, policy, logins)
	r.save("logins.yaml", fmt.Sprintf(logins+"space: other\n", r.issuer.URL))
	if err := r.rules.Reload(); err == nil || !strings.Contains(err.Error(), `the rules are for space "other"`) {
		t.Errorf("another space: got %v", err)
	}
	r.save("logins.yaml", fmt.Sprintf(logins, r.issuer.URL))
	k := *r.site.Keys
	k.Accounts = nil
	if _, err := New(Config{Keys: &k, Load: r.config.Load}); err == nil || !strings.Contains(err.Error(), "cannot sign for account") {
		t.Errorf("no signer: got %v", err)
	}
	r.login(r.token("alice", "web"))
}

func TestReconnect(t *testing.T) {
	t.Parallel()
	r := newRig(t, true, policy, logins)
	port := r.server.Addr().(*net.TCPAddr).Port
	r.server.Shutdown()
	r.await("disconnected")
	r.wantLine("/readyz", 503, "unavailable")
	r.wantLine("/healthz", 200, "ok")
	r.server = must.Get(r.site.Start(patient, func(o *server.Options) { o.Port = port }))
	r.await("reconnected")
	r.wantLine("/readyz", 200, "ok")
	r.login(r.token("alice", "web"))
	r.server.Shutdown()
	r.await("disconnected")
	if err := r.stop(); err != nil {
		t.Errorf("drain without a server: %v", err)
	}
}

func TestServerAppliesLimits(t *testing.T) {
	bothModes(t, policy, logins, func(t *testing.T, r *rig) {
		conn := r.login(r.token("alice", "small"))
		for _, want := range []error{nil, nats.ErrMaxSubscriptionsExceeded} {
			must.Get(conn.SubscribeSync("news.a"))
			if err := publish(conn, "news.b"); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
		if err := errors.Join(conn.Publish("news.b", make([]byte, 65)), conn.Flush()); err == nil {
			t.Error("a payload above the limit was accepted")
		}
	})
}

func TestCheckLimits(t *testing.T) {
	for _, tt := range []struct {
		profile               contract.Profile
		client, version, want string
	}{
		{contract.Profile{}, "websocket", "2.12.0", ""},
		{contract.Profile{}, "mqtt", "2.12.0", "connection_type"},
		{contract.Profile{}, "new", "2.15.3", "connection_type"},
		{contract.Profile{Subs: 1}, "nats", "2.15.0", "server_too_old"},
		{contract.Profile{Subs: 1}, "nats", "", "server_too_old"},
		{contract.Profile{MaxPayload: 1}, "nats", "2.12.15", "server_too_old"},
		{contract.Profile{MaxPayload: 1}, "nats", "2.14.11", ""},
		{contract.Profile{ConnTypes: []string{"MQTT"}}, "mqtt", "2.14.0", "server_too_old"},
		{contract.Profile{ConnTypes: []string{"MQTT"}}, "mqtt", "2.16.0", ""},
		{contract.Profile{ConnTypes: []string{"MQTT", "MQTT_WS"}}, "mqtt", "2.14.0", ""},
	} {
		got := &identity.Refusal{}
		errors.As(checkLimits(&tt.profile, &jwt.AuthorizationRequest{Server: jwt.ServerID{Version: tt.version},
			ClientInformation: jwt.ClientInformation{Kind: "Client", Type: tt.client, Host: "::1"}}), &got)
		if got.Reason != tt.want {
			t.Errorf("%s on %q: got %v, want %q", tt.client, tt.version, got, tt.want)
		}
	}
}

func TestPresented(t *testing.T) {
	for _, tt := range []struct {
		options jwt.ConnectOptions
		tls     *jwt.ClientTLS
		want    identity.Presented
	}{
		{jwt.ConnectOptions{Token: "t", Password: "p"}, nil, identity.Presented{Token: "t"}},
		{jwt.ConnectOptions{JWT: "sentinel", Password: "p"}, nil, identity.Presented{Token: "p"}},
		{jwt.ConnectOptions{JWT: "sentinel", Password: "sentinel"}, nil, identity.Presented{}},
		{jwt.ConnectOptions{}, &jwt.ClientTLS{Certs: []string{"c"}}, identity.Presented{}},
		{jwt.ConnectOptions{}, &jwt.ClientTLS{VerifiedChains: []jwt.StringList{{"c"}}}, identity.Presented{Chains: [][]string{{"c"}}}},
	} {
		if diff := cmp.Diff(tt.want, presented(&jwt.AuthorizationRequest{ConnectOptions: tt.options, TLS: tt.tls})); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", tt.options, diff)
		}
	}
}
