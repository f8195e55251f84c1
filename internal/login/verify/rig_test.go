package verify_test

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/login/service"
	"github.com/cotalctl/cotalctl/internal/login/verify"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	operator, configured = "operator", "configuration"

	token    = "a-static-bearer-of-alice-0123456789abcdef"
	connID   = "abcdefghijklmnopqrstuvwxyz"
	patience = natstest.Patience
)

func equal[T any](t *testing.T, what string, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

type key struct {
	nkeys.KeyPair
	public, seed string
}

func newKey(create func() (nkeys.KeyPair, error)) key {
	pair := must.Get(create())
	return key{pair, must.Get(pair.PublicKey()), string(must.Get(pair.Seed()))}
}

type account struct {
	*jwt.AccountClaims
	key, signer key
}

func newAccount(name string) account {
	a := account{key: newKey(nkeys.CreateAccount), signer: newKey(nkeys.CreateAccount)}
	a.AccountClaims = jwt.NewAccountClaims(a.key.public)
	a.Name = name
	a.SigningKeys.Add(a.signer.public)
	return a
}

// user is a static user, signed with the same key as the service's logins.
func (a account) user(bearer bool) nats.Option {
	k := newKey(nkeys.CreateUser)
	u := jwt.NewUserClaims(k.public)
	u.Name, u.IssuerAccount, u.BearerToken, u.Tags = "static", a.Subject, bearer, jwt.TagList{"profile:web", "space:shop"}
	return nats.UserJWTAndSeed(must.Get(u.Encode(a.signer)), k.seed)
}

// rig is a real server with the real service. A test changes its fields before start to add a fault.
type rig struct {
	verify.Request
	t *testing.T

	conf, policy, logins string
	auth, app, sys       account
	root, sentinelKey    key
	sentinel             *jwt.UserClaims

	server *server.Server
	system nats.Option
}

func newRig(t *testing.T, mode string) *rig {
	r := &rig{t: t, auth: newAccount("AUTH"), app: newAccount("APP"), sys: newAccount("SYS")}
	user, curve := newKey(nkeys.CreateUser), newKey(nkeys.CreateCurveKeys)
	r.Request = verify.Request{Keys: &calloutkeys.Keys{Space: "shop", UserSeed: user.seed, Curve: curve.seed}, TokenBytes: 2048, Now: time.Now}
	r.policy = "policy: shop\nprofiles:\n  web:\n    publish: news.{user}\n    subscribe: news.{user}\n"
	r.logins = fmt.Sprintf(`logins: shop
issuers: {local: {bearers: [{name: alice, sha256: "%x"}]}}
connection: {connId: "{connect.user}"}
rules: [{id: WEB, issuer: local, profile: web, params: {user: "{sub}"}, lifetime: 1h}]
`, sha256.Sum256([]byte(token)))
	if mode == configured {
		r.Keys.Callout, r.system = calloutkeys.Signer{Account: "AUTH", Seed: r.auth.signer.seed}, nats.UserInfo("sys", "p")
		r.conf = fmt.Sprintf(`PASSWORD: p
			accounts {AUTH {users: [{nkey: %[1]s}]}, APP {users: [{user: static, password: $PASSWORD}]}, SYS {users: [{user: sys, password: p}]}}
			system_account: SYS
			authorization {timeout: 30, auth_callout {issuer: %s, account: AUTH, auth_users: [%[1]s], xkey: %[3]s, allowed_accounts: [AUTH]}}
			`, user.public, r.auth.signer.public, curve.public)
		return r
	}
	r.conf, r.system = "authorization {timeout: 30}\n", r.sys.user(false)
	r.Keys.Callout = calloutkeys.Signer{Account: r.auth.Subject, Seed: r.auth.signer.seed}
	r.Keys.UserJWT = must.Get(jwt.NewUserClaims(user.public).Encode(r.auth.key))
	r.auth.Authorization = jwt.ExternalAuthorization{AuthUsers: []string{user.public}, AllowedAccounts: []string{r.app.Subject},
		XKey: curve.public}
	r.root, r.sentinelKey = newKey(nkeys.CreateOperator), newKey(nkeys.CreateUser)
	r.sentinel = jwt.NewUserClaims(r.sentinelKey.public)
	r.sentinel.Pub.Deny, r.sentinel.Sub.Deny = []string{">"}, []string{">"}
	return r
}

func (r *rig) edit(old, text string) {
	r.t.Helper()
	if !strings.Contains(r.conf, old) {
		r.t.Fatalf("the configuration has no %q", old)
	}
	r.conf = strings.Replace(r.conf, old, text, 1)
}

func (r *rig) defaultSentinel(expires int64) {
	u := *r.sentinel
	u.BearerToken, u.Expires = true, expires
	r.conf += fmt.Sprintf("default_sentinel: %q\n", must.Get(u.Encode(r.auth.key)))
}

func (r *rig) start() *rig {
	contract := must.Get(matrix.ParsePolicy("shop.yaml", []byte(r.policy)))
	r.Rules = must.Get(loader.Parse("logins.yaml", []byte(r.logins), loader.Options{Loaded: contract, Space: "shop"}))
	signer := calloutkeys.Signer{Account: "APP", Seed: r.auth.signer.seed}
	if r.Keys.OperatorMode() {
		signer = calloutkeys.Signer{Account: r.app.Subject, Seed: r.app.signer.seed}
		r.Sentinel = must.Get(r.sentinel.Encode(r.auth.key))
		r.Client = []nats.Option{nats.UserJWTAndSeed(r.Sentinel, r.sentinelKey.seed)}
		r.conf += fmt.Sprintf("\noperator: %q\nsystem_account: %s\nresolver: MEMORY\nresolver_preload {\n",
			must.Get(jwt.NewOperatorClaims(r.root.public).Encode(r.root)), r.sys.Subject)
		for _, a := range []account{r.auth, r.app, r.sys} {
			r.conf += fmt.Sprintf("%s: %q\n", a.Subject, must.Get(a.Encode(r.root)))
		}
		r.conf += "}\n"
	}
	r.Keys.Topology, r.Keys.Accounts = r.Rules.Topology.Name, map[string]calloutkeys.Signer{r.Rules.Accounts()[0]: signer}
	r.server = r.run("n1", r.conf)
	return r
}

func (r *rig) file(data []byte) string {
	path := filepath.Join(r.t.TempDir(), "file")
	must.OK(os.WriteFile(path, data, 0o600))
	return path
}

func (r *rig) run(name, conf string) *server.Server {
	data := []byte("listen: \"127.0.0.1:-1\"\nserver_name: " + name + "\n" + conf)
	path := r.file(data)
	r.Configs = append(r.Configs, must.Get(natsconf.Load(natsconf.Options{Read: natsconf.ReadFile, Env: os.LookupEnv}, path, data)))
	return natstest.StartConfigured(r.t, path)
}

func (r *rig) clustered() { r.conf += "cluster {name: c, listen: \"127.0.0.1:-1\", pool_size: -1}\n" }

// join starts a second server in the cluster. It waits for the route and, if both share a system account, for the peer's system
// subscriptions.
func (r *rig) join() *server.Server {
	r.edit("name: c,", fmt.Sprintf(`name: c, routes: ["nats://%s"],`, r.server.ClusterAddr()))
	peer := r.run("n2", r.conf)
	natstest.AwaitReady(r.t, natstest.Nodes(r.server, peer))
	if peer.SystemAccount().Name == r.server.SystemAccount().Name {
		r.await("the peer's subscriptions", func() bool { return r.server.SystemAccount().Interest("$SYS.REQ.SERVER.PING.STATSZ") > 1 })
	}
	return peer
}

func (r *rig) await(what string, done func() bool) {
	r.t.Helper()
	natstest.Until(r.t, what, done)
}

func (r *rig) dial(url string, opts ...nats.Option) (*nats.Conn, error) {
	nc, err := nats.Connect(url, append([]nats.Option{nats.Timeout(patience), connect.Quiet()}, opts...)...)
	r.t.Cleanup(nc.Close)
	return nc, err
}

func (r *rig) connect(opts ...nats.Option) *nats.Conn {
	return must.Get(r.dial(r.server.ClientURL(), opts...))
}

// client returns the options of a client that reconnects at once.
func (r *rig) client(token string, opts ...nats.Option) []nats.Option {
	return append(append(opts, r.Client...), nats.UserInfo(connID, ""), nats.Token(token),
		nats.ReconnectWait(time.Millisecond), nats.ReconnectJitter(0, 0))
}

// login returns the client's error, or "".
func (r *rig) login(token string) string {
	if _, err := r.dial(r.server.ClientURL(), r.client(token)...); err != nil {
		return err.Error()
	}
	return ""
}

// listen subscribes to the requests as the service's user, and never answers.
func (r *rig) listen(subject, queue string) (*nats.Conn, *nats.Subscription) {
	nc := r.connect(r.Keys.Login())
	sub := must.Get(nc.QueueSubscribeSync(subject, queue))
	must.OK(nc.Flush())
	return nc, sub
}

type instance struct {
	*service.Service
	rig *rig
	log natstest.Log
}

func (r *rig) serve() *instance { return r.serveOn(r.server) }

func (r *rig) serveOn(s *server.Server) *instance {
	i := &instance{rig: r}
	i.Service = must.Get(service.New(service.Config{Keys: r.Keys, Load: func() (*login.Rules, error) { return r.Rules, nil },
		Log: slog.New(slog.NewJSONHandler(&i.log, nil)), Timeout: patience}))
	must.OK(i.Start(must.Get(r.dial(s.ClientURL(), r.Keys.Login()))))
	r.t.Cleanup(func() { _ = i.Drain() })
	return i
}

func (i *instance) admitted() int { return strings.Count(i.log.String(), `"msg":"admitted"`) }

// refused checks that the log and the metrics have one refusal with the reason.
func (i *instance) refused(reason string) {
	t := i.rig.t
	t.Helper()
	i.log.Await(t, `"reason":"`+reason+`"`)
	metrics := httptest.NewRecorder()
	i.Endpoints().ServeHTTP(metrics, httptest.NewRequest("GET", "/metrics", nil))
	equal(t, reason+" is counted once", true, strings.Contains(metrics.Body.String(), `refused_total{reason="`+reason+"\"} 1\n"))
}
