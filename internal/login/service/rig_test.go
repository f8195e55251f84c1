package service

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/calloutserver"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/login/loader"
)

const patience = natstest.Patience

const policy = `policy: shop
profiles:
  web: {publish: "news.{user}", subscribe: "news.{user}"}
  browser: {subscribe: news.*, connection_types: [websocket]}
  office: {subscribe: news.*, source_networks: [192.0.2.0/24]}
  small: {publish: news.*, subscribe: news.*, source_networks: [127.0.0.0/8], max_payload: 64, max_subscriptions: 1}
`

const logins = `logins: shop
contract: shop.yaml
issuers:
  staff: {oidc: "%[1]s", audience: nats}
  away: {oidc: "%[1]s/away", audience: nats}
rules:
- {id: WEB, issuer: staff, when: {realm_access.roles: {has: web}}, profile: web, params: {user: "{preferred_username}"}}
- {id: BROWSER, issuer: staff, when: {realm_access.roles: {has: browser}}, profile: browser}
- {id: OFFICE, issuer: staff, when: {realm_access.roles: {has: office}}, profile: office}
- {id: SMALL, issuer: staff, when: {realm_access.roles: {has: small}}, profile: small}
- {id: AWAY, issuer: away, when: {realm_access.roles: {has: small}}, profile: small}
`

// rig is a running service with its server, issuer and files.
type rig struct {
	*Service
	t      *testing.T
	dir    string
	site   *calloutserver.Setup
	server *server.Server
	issuer *local.Issuer
	lines  chan string
	stop   func() error

	readers [2][]byte // this and the next two fields are set only if the rules require rows
	admin   *nats.Conn
	kv      nats.KeyValue
}

func bothModes(t *testing.T, policy, logins string, test func(*testing.T, *rig)) {
	t.Parallel()
	for name, operatorMode := range map[string]bool{"operator": true, "configuration": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newRig(t, operatorMode, policy, logins))
		})
	}
}

func newRig(t *testing.T, operatorMode bool, policy, logins string) *rig {
	r := &rig{t: t, dir: t.TempDir(), issuer: must.Get(local.Start()), lines: make(chan string, 1<<16)}
	t.Cleanup(r.issuer.Close)
	r.save("shop.yaml", policy)
	r.save("logins.yaml", fmt.Sprintf(logins, r.issuer.URL))
	load := func() (*login.Rules, error) {
		return loader.Load(filepath.Join(r.dir, "logins.yaml"), loader.Options{Dir: filepath.Join(r.dir, "none")})
	}
	rules := must.Get(load())
	r.site = calloutserver.New(operatorMode, rules.Space, rules.Topology.Name, rules.List[0].Account)
	r.site.Config += "max_control_line: 2MB\n"
	var admin nats.Option
	if rules.Reader != nil {
		r.readers, admin = r.site.AddRows(rules, t.TempDir())
	}
	r.server = must.Get(r.site.Start(patient))
	t.Cleanup(func() { r.server.Shutdown() })
	if admin != nil {
		r.makeBucket(admin)
	}
	reader := func() ([]byte, error) { return os.ReadFile(filepath.Join(r.dir, "reader")) }
	r.Service = must.Get(New(Config{Reader: reader, Keys: r.site.Keys, Load: load, Log: slog.New(slog.NewJSONHandler(r, nil))}))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx, r.server.ClientURL(), nil); close(ended) }()
	r.stop = func() error { cancel(); return <-ended }
	t.Cleanup(func() { _ = r.stop() })
	r.await("ready")
	return r
}

// patient keeps a server from ending a login that takes 2 s on a busy machine.
func patient(o *server.Options) { o.AuthTimeout, o.DisableShortFirstPing = patience.Seconds(), true }

func (r *rig) Write(line []byte) (int, error) {
	r.lines <- string(line)
	return len(line), nil
}

type entry struct {
	Msg, Reason, Error string
	Expires            time.Time
}

// await reads the log until it finds message. It fails on an unexpected refusal, and on any line that contains a JWT.
func (r *rig) await(message string) (e entry) {
	r.t.Helper()
	for deadline := time.After(patience); e.Msg != message; {
		select {
		case line := <-r.lines:
			if json.Unmarshal([]byte(line), &e) != nil || strings.Contains(line, "eyJ") || len(line) > 4096 ||
				e.Msg == "refused" && message != "refused" {
				r.t.Fatalf("waiting for %q, got %.600s", message, line)
			}
		case <-deadline:
			r.t.Fatalf("%q was not logged", message)
		}
	}
	return e
}

func (r *rig) save(name, text string) {
	if err := os.WriteFile(filepath.Join(r.dir, name), []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) token(user string, roles ...string) string {
	return must.Get(r.issuer.Sign(r.issuer.Keycloak(user, roles, time.Now(), time.Hour)))
}

func (r *rig) login(token string) *nats.Conn {
	r.t.Helper()
	conn, err := r.site.Login(r.server.ClientURL(), token, connect.Quiet())
	if err != nil {
		r.t.Fatalf("%v: %+v", err, r.await("refused"))
	}
	r.t.Cleanup(conn.Close)
	return conn
}

// wantLine fails unless an endpoint answers with the status and the line.
func (r *rig) wantLine(path string, status int, line string) {
	r.t.Helper()
	w := httptest.NewRecorder()
	r.Endpoints().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	if w.Code != status || !strings.Contains(w.Body.String(), line+"\n") {
		r.t.Errorf("%s: got status %d, want %d and the line %s", path, w.Code, status, line)
	}
}

// publish returns the error that the server reports for a publish, if any.
func publish(conn *nats.Conn, subject string) error {
	if err := conn.Publish(subject, nil); err != nil {
		return err
	}
	must.Get(conn.RTT())
	return conn.LastError()
}
