//go:build integration && unix

package formats

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// signedFormat is a format of JWTs. One server trusts all that it signs.
type signedFormat struct {
	audited
	t      *testing.T
	broker *natstest.Server
	logins map[string]natstest.Creds // for each JWT, a user whose permissions it decides
}

func openSigned(t *testing.T) format {
	broker := natstest.Start(t, func(o *server.Options) { o.JetStream = false })
	return &signedFormat{t: t, broker: broker, logins: map[string]natstest.Creds{}}
}

var anyJWT = regexp.MustCompile(`eyJ[\w.-]+`)

func (f *signedFormat) leaks(paths []string) (bool, error) {
	var text string
	for _, path := range paths {
		must.OK(filepath.WalkDir(path, func(file string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				text += rig.ReadText(f.t, file)
			}
			return err
		}))
	}
	for _, token := range anyJWT.FindAllString(text, -1) {
		login, known := f.logins[token]
		if !known {
			continue
		}
		leaks, err := readsPayroll(f.t, f.broker, login.Option())
		if leaks || err != nil {
			return leaks, err
		}
	}
	return false, nil
}

func (f *signedFormat) functions() template.FuncMap {
	s := &signer{signedFormat: f, shop: f.broker.NewAccount(f.t, "SHOP"), scopedKey: must.Get(nkeys.CreateAccount())}
	return template.FuncMap{
		"user": s.user, "renewed": s.renewed, "scoped": s.scoped, "damaged": s.damaged, "later": s.later,
		"account": s.account, "replaced": s.replaced, "defaults": s.defaults, "operator": s.operator,
		"system":  func() string { return f.broker.System.JWT(f.t) },
		"armour":  func(token string) string { return string(must.Get(jwt.DecorateJWT(token))) },
		"preload": func(token string) string { return must.Get(jwt.DecodeAccountClaims(token)).Subject + ": " + token },
		"creds":   s.creds,
	}
}

// signer makes the JWTs of one sample, in an account of its own.
type signer struct {
	*signedFormat
	shop      *natstest.Account
	scopedKey nkeys.KeyPair
	last      natstest.Creds // the user that was signed last
}

// started is when the current JWT of each account was issued.
var started = time.Now()

func permissions(width bool) jwt.Permissions {
	return jwt.Permissions{Pub: jwt.Permission{Allow: []string{"news"}}, Sub: jwt.Permission{Allow: []string{subscription(width)}}}
}

func asIntern(c *jwt.UserClaims) {
	c.Name = "intern"
	c.AllowedConnectionTypes.Add(jwt.ConnectionTypeStandard)
	c.Expires = time.Now().Add(24 * time.Hour).Unix()
}

func (s *signer) keep(login natstest.Creds) string {
	s.logins[login.JWT] = login
	return login.JWT
}

func (s *signer) user(width bool) string {
	s.last = s.shop.User(s.t, permissions(width), asIntern)
	return s.keep(s.last)
}

// renewed signs the last user again, narrow. A server takes both JWTs.
func (s *signer) renewed() string {
	return s.keep(s.shop.Rewrite(s.t, s.last, func(claims map[string]any) { claims["sub"] = permissions(narrow).Sub }))
}

// scoped signs a user whose permissions are in the account's JWT.
func (s *signer) scoped() string {
	issuer := natstest.Account{Key: s.scopedKey}
	s.last = issuer.User(s.t, jwt.Permissions{}, asIntern, func(c *jwt.UserClaims) {
		c.IssuerAccount = s.shop.PublicKey()
		c.SetScoped(true)
	})
	return s.keep(s.last)
}

// damaged gives a user the signature of another JWT.
func (s *signer) damaged(token string) string {
	parts := strings.Split(token, ".")
	parts[2] = strings.Split(s.shop.JWT(s.t), ".")[2]
	return s.keep(natstest.Creds{JWT: strings.Join(parts, "."), Seed: s.logins[token].Seed})
}

// later gives a user a claim that no release knows.
func (s *signer) later(token string) string {
	return s.keep(s.shop.Rewrite(s.t, s.logins[token], func(claims map[string]any) { claims["later_key"] = true }))
}

// creds returns the credential file of the last user, with this JWT of it. jwt/v2 would not write a damaged one.
func (s *signer) creds(token string) string {
	file := must.Get(jwt.FormatUserConfig(s.last.JWT, []byte(s.last.Seed)))
	return strings.Replace(string(file), s.last.JWT, token, 1)
}

func (s *signer) withScope(width bool) func(*jwt.AccountClaims) {
	scope := jwt.NewUserScope()
	scope.Key = must.Get(s.scopedKey.PublicKey())
	scope.Role = "interns"
	scope.Template.AllowedConnectionTypes.Add(jwt.ConnectionTypeStandard)
	scope.Template.Permissions = permissions(width)
	return func(c *jwt.AccountClaims) { c.SigningKeys = jwt.SigningKeys{scope.Key: scope} }
}

// account returns the account with its scoped key, as the server has it.
func (s *signer) account(width bool) string {
	token := s.shop.Sign(s.t, started, s.withScope(width))
	must.OK(s.broker.AccountResolver().Store(s.shop.PublicKey(), token))
	user := s.scoped()
	s.logins[token] = s.logins[user]
	return token
}

// replaced returns a narrow version of the account that the server no longer has.
func (s *signer) replaced(age string) string {
	return s.shop.Sign(s.t, started.Add(-must.Get(time.ParseDuration(age))), s.withScope(narrow))
}

// defaults returns another account, which has default permissions.
func (s *signer) defaults(width bool) string {
	account := s.broker.NewAccount(s.t, "SHOP", func(c *jwt.AccountClaims) { c.DefaultPermissions = permissions(width) })
	token := account.JWT(s.t)
	s.logins[token] = account.User(s.t, jwt.Permissions{}, asIntern)
	return token
}

func (s *signer) operator() string {
	dir := s.t.TempDir()
	s.broker.WriteNscStore(s.t, dir)
	return rig.ReadText(s.t, filepath.Join(dir, "stores/test/test.jwt"))
}
