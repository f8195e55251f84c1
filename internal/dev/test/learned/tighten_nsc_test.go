//go:build integration

package learned_test

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
)

const accountFolder = "stores/test/accounts/APP/"

// nscTarget is an nsc store with the user, and the server to which apply pushes.
type nscTarget struct {
	world
	live        *natstest.Server
	login, peer raw.Login
	handed      bool
}

func newNscTarget(w world, d drawer, p jwt.Permissions, shared string) target {
	n := &nscTarget{world: w, live: natstest.Start(w.t, natstest.FullResolver(w.t))}
	account := n.live.Account
	key := must.Get(nkeys.CreateUser())
	user := jwt.NewUserClaims(must.Get(key.PublicKey()))
	user.Name = "app"
	user.Permissions = p
	d.restrict(&user.UserPermissionLimits)
	issuer := account.Key
	if d.percent(20) {
		account.Claims.DefaultPermissions = p
		user.Permissions = jwt.Permissions{}
	} else if d.percent(25) {
		account.Claims.DefaultPermissions = d.permissions(shared)
	}
	if d.percent(30) {
		issuer = must.Get(nkeys.CreateAccount())
		scope := jwt.NewUserScope()
		scope.Key = must.Get(issuer.PublicKey())
		scope.Role = "member"
		scope.Template = user.UserPermissionLimits
		account.Claims.SigningKeys.AddScopedSigner(scope)
		user.SetScoped(true)
		user.IssuerAccount = account.PublicKey()
	}
	operator := must.Get(nkeys.FromSeed(must.Get(os.ReadFile(n.live.WriteNscStore(w.t, w.dir)))))
	token := must.Get(account.Claims.Encode(operator))
	w.write(accountFolder+"APP.jwt", token)
	must.OK(n.live.AccountResolver().Store(account.PublicKey(), token))
	n.login = raw.Login{Name: "app", JWT: must.Get(user.Encode(issuer)), Sign: key.Sign}
	must.OK(os.Mkdir(w.path(accountFolder+"users"), 0o700))
	w.write(accountFolder+"users/app.jwt", n.login.JWT)
	if d.percent(50) {
		web := account.User(w.t, d.permissions(shared), func(c *jwt.UserClaims) { c.Name = "web" })
		w.write(accountFolder+"users/web.jwt", web.JWT)
	}
	peer := account.User(w.t, jwt.Permissions{Pub: jwt.Permission{Allow: []string{">"}}})
	n.peer = raw.Login{Name: "peer", JWT: peer.JWT, Sign: must.Get(nkeys.FromSeed([]byte(peer.Seed))).Sign}
	return n
}

// restrict draws terms that the probes meet at any time of day.
func (d drawer) restrict(u *jwt.UserPermissionLimits) {
	u.AllowedConnectionTypes = d.connectionTypes()
	u.BearerToken = d.percent(20)
	if d.percent(25) {
		u.Subs = 50000
	}
	if d.percent(25) {
		u.Payload = 4000
	}
	if d.percent(25) {
		u.Src = jwt.CIDRList{"127.0.0.0/8", "192.0.2.0/24"}
	}
	if d.percent(25) {
		u.Times = []jwt.TimeRange{{Start: "00:00:00", End: "23:59:59"}, {Start: "23:00:00", End: "01:00:00"}}
		u.Locale = d.pick("", "UTC")
	}
}

func (n *nscTarget) source() string { return n.path("stores") }

func (n *nscTarget) claims() (*jwt.AccountClaims, *jwt.UserClaims) {
	return must.Get(jwt.DecodeAccountClaims(n.read(accountFolder + "APP.jwt"))), must.Get(jwt.DecodeUserClaims(n.login.JWT))
}

func (n *nscTarget) String() string {
	account, user := n.claims()
	return string(must.Get(json.Marshal([]any{account, user}))) + "\n"
}

func (n *nscTarget) label() string {
	account, user := n.claims()
	return account.Subject + "/APP/jwt:" + user.Subject
}

func (n *nscTarget) aim(cmd *applycmd.ApplyCmd) {
	cmd.NSCFlags = flags.NSCFlags{Nsc: "APP", NscStore: n.source(), NscKeys: n.path("keys")}
}

// handOver takes only the first credential from apply, so no later step may revoke it.
func (n *nscTarget) handOver() bool {
	files := must.Get(filepath.Glob(n.path("creds/*.creds")))
	if n.handed || len(files) != 1 {
		return false
	}
	text := must.Get(os.ReadFile(files[0]))
	n.login.JWT = must.Get(jwt.ParseDecoratedJWT(text))
	n.login.Sign = must.Get(jwt.ParseDecoratedUserNKey(text)).Sign
	n.handed = true
	return true
}

func (n *nscTarget) load() *oracle {
	account, user := n.claims()
	has := user.UserPermissionLimits
	if scope, _ := account.SigningKeys.GetScope(user.Issuer); scope != nil {
		has = scope.(*jwt.UserScope).Template
	}
	if has.Pub.Empty() && has.Sub.Empty() && has.Resp == nil {
		has.Permissions = account.DefaultPermissions
	}
	o := &oracle{t: n.t, user: n.login, peer: n.peer, types: has.AllowedConnectionTypes}
	o.entries = slices.Concat(has.Pub.Allow, has.Pub.Deny, has.Sub.Allow, has.Sub.Deny)
	o.terms = terms{Limits: has.Limits, Bearer: has.BearerToken}
	if has.Resp != nil {
		o.terms.Responses = &server.ResponsePermission{MaxMsgs: cmp.Or(has.Resp.MaxMsgs, server.DEFAULT_ALLOW_RESPONSE_MAX_MSGS),
			Expires: cmp.Or(has.Resp.Expires, server.DEFAULT_ALLOW_RESPONSE_EXPIRATION)}
	}
	opts := n.live.Options()
	opts.AccountResolver = &server.MemAccResolver{}
	for _, key := range []string{account.Subject, opts.SystemAccount} {
		must.OK(opts.AccountResolver.Store(key, must.Get(n.live.AccountResolver().Fetch(key))))
	}
	o.start(opts)
	return o
}
