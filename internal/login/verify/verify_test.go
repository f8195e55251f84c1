package verify_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/login/verify"
)

const (
	requests = server.AuthCalloutSubject
	year2100 = 4102444800
)

// fixture is a setup with at most one fault.
type fixture struct {
	name, mode    string     // an empty mode runs in both modes
	before, after func(*rig) // run before and after server and service start
	noService     bool
	slow          bool   // the case waits for a timeout, so only the tag long runs it
	want, says    string // want lists the failing checks ("?" marks unknown); says is a substring of the report
}

func replace(old, text string) func(*rig) { return func(r *rig) { r.edit(old, text) } }
func setting(text string) func(*rig)      { return func(r *rig) { r.conf += text + "\n" } }

func static(allow ...string) func(*rig) {
	return func(r *rig) {
		if r.Allow = allow; r.Keys.OperatorMode() {
			r.connect(r.app.user(false), nats.UserInfo("claimed", ""))
		} else {
			r.connect(nats.UserInfo("static", "p"))
		}
	}
}

func logins(n int, rate float64, trial string) func(*rig) {
	return func(r *rig) {
		r.Rate, r.Token = rate, trial
		for range n {
			r.connect(r.client(token)...)
		}
	}
}

// slowLogin makes the trial login seem to take two seconds.
func slowLogin(trial string) func(*rig) {
	return func(r *rig) {
		var readings atomic.Int64
		r.Rate, r.Token = 1, trial
		r.Now = func() time.Time { return time.Now().Add(time.Duration(readings.Add(1)) * 2 * time.Second) }
	}
}

var fixtures = []fixture{
	{name: "healthy", says: "an invalid token was refused in time"},
	{name: "two instances", after: func(r *rig) { r.serve() }, says: "instances: 2"},
	{name: "cluster", before: (*rig).clustered, after: func(r *rig) { r.join() }, says: "2 answered"},
	{name: "silent server", mode: configured, slow: true, before: (*rig).clustered,
		after: func(r *rig) { r.edit("system_account: SYS", "system_account: APP"); r.join() },
		want:  "servers? keys? xkey? delegation? control-line? bypass? queue-group? service? herd?", says: "only 1 of 2"},
	{name: "no file", mode: configured, after: func(r *rig) { r.Configs = nil }, want: "keys? xkey? delegation? bypass?", says: "--conf"},
	{name: "other file", mode: configured, after: func(r *rig) { r.Configs[0].Root.Get("server_name").Value = "other" },
		want: "keys? xkey? delegation? bypass?", says: "differs from --conf"},

	{name: "other space", after: func(r *rig) { r.Keys.Space = "x" }, want: "keys", says: "are for space x"},
	{name: "no key for a rule", after: func(r *rig) { r.Keys.Accounts = nil; r.Allow = []string{r.app.Subject} }, want: "keys"},
	{name: "signing key removed", mode: operator, before: func(r *rig) { r.app.SigningKeys = nil }, want: "keys", says: "does not list"},
	{name: "account not allowed", mode: operator, before: func(r *rig) { r.auth.Authorization.AllowedAccounts = nil }, want: "keys"},
	{name: "other issuer", mode: configured, before: func(r *rig) { r.edit(r.auth.signer.public, r.app.Subject) }, want: "keys"},
	{name: "account missing", mode: configured, before: replace("APP {", "OTHER {"), want: "keys", says: "no account APP"},
	{name: "callout off", mode: operator, before: func(r *rig) { r.auth.Authorization = jwt.ExternalAuthorization{} },
		want: "keys xkey delegation bypass service", says: "an invalid token was admitted"},
	{name: "other xkey", before: func(r *rig) { r.Keys.Curve = newKey(nkeys.CreateCurveKeys).seed }, want: "xkey", says: "but the service"},
	{name: "no xkey", mode: operator, before: func(r *rig) { r.auth.Authorization.XKey = "" }, want: "xkey", says: "no xkey"},

	{name: "any account", mode: operator, before: func(r *rig) { r.auth.Authorization.AllowedAccounts = []string{"*"} }, want: "delegation"},
	{name: "system account", mode: operator, before: func(r *rig) { r.auth.Authorization.AllowedAccounts.Add(r.sys.Subject) },
		want: "delegation", says: "(the system account)"},
	{name: "second callout", mode: operator, before: func(r *rig) { r.app.Authorization.AuthUsers.Add(r.sentinelKey.public) },
		want: "delegation", says: "APP has an auth callout of its own"},
	{name: "one delegated", mode: configured, before: replace("[AUTH]", "[AUTH, APP]"), want: "delegation", says: "APP is delegated"},
	{name: "all delegated", mode: configured,
		before: func(r *rig) { r.edit(", allowed_accounts: [AUTH]", ""); r.edit("auth_users: [", "auth_users: [sys, ") },
		want:   "delegation bypass", says: "every account is delegated"},
	{name: "global user", mode: configured, before: replace("30,", "30, users: [{user: old, password: p}],"), want: "delegation"},
	{name: "exempt global user", mode: configured, before: func(r *rig) {
		r.edit("30,", "30, users: [{user: old, password: p}],")
		r.edit("auth_users: [", "auth_users: [old, ")
	}},
	{name: "exempt user of the target", mode: configured, before: replace("auth_users: [", "auth_users: [static, "), want: "bypass"},

	{name: "sentinel expires", mode: operator, before: func(r *rig) { r.sentinel.Expires = year2100 }, want: "sentinel", says: "2100-01-01"},
	{name: "sentinel publishes", mode: operator, before: func(r *rig) { r.sentinel.Pub.Deny = nil }, want: "sentinel", says: "not deny"},
	{name: "sentinel subscribes", mode: operator, before: func(r *rig) { r.sentinel.Sub.Deny = nil }, want: "sentinel", says: "not deny"},
	{name: "sentinel exempt", mode: operator, before: func(r *rig) { r.auth.Authorization.AuthUsers.Add(r.sentinelKey.public) },
		want: "sentinel bypass service", says: "skip the callout"},
	{name: "sentinel revoked", mode: operator, want: "sentinel", says: "is revoked",
		before: func(r *rig) {
			r.auth.RevokeAt(r.sentinelKey.public, time.Unix(year2100, 0))
			r.Skip = []string{"service"}
		}},
	{name: "foreign sentinel", mode: operator, after: func(r *rig) { r.Sentinel = must.Get(r.sentinel.Encode(r.app.key)) }, want: "sentinel"},
	{name: "account expires", mode: operator, before: func(r *rig) { r.auth.Expires = year2100 }, want: "sentinel", says: "AUTH expires"},
	{name: "no sentinel", mode: operator, after: func(r *rig) { r.Sentinel = "" }, want: "sentinel? control-line? service?"},
	{name: "default sentinel", mode: operator, before: func(r *rig) { r.defaultSentinel(0) }, says: "default-sentinel: it denies"},
	{name: "default sentinel expires", mode: operator, before: func(r *rig) { r.defaultSentinel(year2100) }, want: "default-sentinel"},
	{name: "short line", before: setting("max_control_line: 2048"), want: "control-line", says: "max_control_line 2048 leaves"},

	{name: "static user", after: static("claimed"), want: "bypass", says: `user "static" is in account`},
	{name: "accepted by name", after: static("static"), says: "accepted with --allow: 1"},
	{name: "accepted by profile", mode: operator, after: static("profile:web"), says: "accepted with --allow: 1"},
	{name: "static bearer", mode: operator, after: func(r *rig) { r.connect(r.app.user(true)) }, want: "bypass"},
	{name: "static nkey", mode: configured, want: "bypass",
		before: func(r *rig) { r.edit("{user: static,", "{nkey: "+staticKey.public+"}, {user: static,") },
		after:  func(r *rig) { r.connect(nats.Nkey(staticKey.public, staticKey.Sign), nats.UserInfo("alice", "")) }},
	{name: "no_auth_user", mode: configured, before: setting("no_auth_user: static"), want: "bypass", says: "without credentials"},

	{name: "second group", after: func(r *rig) { r.listen(requests, "old") }, want: "queue-group", says: "2 queue groups"},
	{name: "no group", after: func(r *rig) { r.listen("$SYS.>", "") }, want: "queue-group", says: "1 of 2 subscriptions"},
	{name: "no service", noService: true, want: "service", says: "no service is subscribed"},
	{name: "stuck service", noService: true, slow: true, before: replace("timeout: 30", "timeout: 1"),
		after: func(r *rig) { r.listen(requests, "q") }, want: "service", says: "no answer within 1s"},
	{name: "slow service", mode: configured, after: slowLogin(token), want: "service", says: "no answer within 2s"},
	{name: "slow refusal", mode: configured, after: slowLogin(""), want: "service", says: "no answer within 2s"},
	{name: "bad token", after: logins(0, 0, "wrong"), want: "service herd?", says: "was refused"},

	{name: "lagging instance", want: "instances", says: "another version of gone",
		after: func(r *rig) { r.connect(r.Keys.Login(), nats.Name("cotalctl callout serves gone=0")) }},
	{name: "herd fits", after: logins(3, 0.1, ""), says: "3 connected; at 0.1 logins/s (stated), 3 can return within 30s"},
	{name: "herd too large", after: logins(4, 0.1, ""), want: "herd", says: "over 40s"},
	{name: "rate measured", after: logins(1, 0, token), says: "(measured)"},
	{name: "rate unknown", after: logins(1, 0, ""), want: "herd?", says: "--rate"},
	{name: "two pages", mode: configured, after: logins(70, 1, ""), want: "herd", says: "70 connected"},
}

var staticKey = newKey(nkeys.CreateUser)

func TestChecks(t *testing.T) {
	t.Parallel()
	for _, f := range fixtures {
		for _, mode := range []string{operator, configured} {
			if (f.mode == "" || f.mode == mode) && (!f.slow || tier.Long) {
				t.Run(f.name+"/"+mode, func(t *testing.T) {
					t.Parallel()
					f.compare(t, f.run(newRig(t, mode)))
				})
			}
		}
	}
}

func (f fixture) run(r *rig) *verify.Report {
	if f.before != nil {
		f.before(r)
	}
	if r.start(); !f.noService {
		r.serve()
	}
	if f.after != nil {
		f.after(r)
	}
	timeout := patience
	if f.slow {
		timeout = 2 * time.Second
	}
	return must.Get(verify.Run(r.t.Context(), r.connect(r.system, nats.Timeout(timeout)), r.Request))
}

func (f fixture) compare(t *testing.T, report *verify.Report) {
	var got []string
	code := 0
	for _, c := range report.Checks {
		switch c.Status {
		case verify.Fail:
			got, code = append(got, c.Check), 3
		case verify.Unknown:
			got, code = append(got, c.Check+"?"), max(code, 1)
		}
	}
	var text strings.Builder
	report.Write(textfmt.Screen{Writer: &text})
	t.Log("\n" + text.String())
	equal(t, "checks", f.want, strings.Join(got, " "))
	equal(t, "exit code", code, report.ExitCode())
	equal(t, "says "+f.says, true, strings.Contains(text.String(), f.says))
	equal(t, "shows the token", false, strings.Contains(text.String(), token))
}

func TestEveryCheckHasAFixture(t *testing.T) {
	for _, name := range verify.Names() {
		equal(t, name, true, slices.ContainsFunc(fixtures, func(f fixture) bool {
			return f.want == name || strings.HasPrefix(f.want, name+"?")
		}))
	}
}

func TestNoReport(t *testing.T) {
	t.Parallel()
	r := newRig(t, configured).start()
	_, err := verify.Run(t.Context(), r.connect(nats.UserInfo("static", "p")), r.Request)
	equal(t, "an ordinary user", "query the servers: the user is not in the system account", err.Error())
	r.Keys.UserJWT = "set"
	_, err = verify.Run(t.Context(), r.connect(r.system), r.Request)
	equal(t, "keys of the other mode", "the server runs in configuration mode, but the keys are for operator mode", err.Error())
}
