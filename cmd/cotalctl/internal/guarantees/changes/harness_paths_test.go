//go:build integration && unix

package changes

import (
	"cmp"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// inDirectory is what the paths with a space directory share.
type inDirectory struct{}

func (inDirectory) target() []string { return []string{"--dir", "prod.cotal"} }

func (inDirectory) patience(limit time.Duration) []string {
	return []string{"--timeout", limit.String()}
}

func (p inDirectory) prepare(s *site) string {
	s.run(s.path.command(), p.target(), s.path.delivery(), s.flags, []string{"--offline"}).want(0)
	return p.config(s)
}

func (p inDirectory) config(s *site) string {
	return s.run([]string{"broker", "config", "--store", s.file("../server")}, p.target()).want(0).stdout
}

func (p inDirectory) doctor(s *site) []string { return append(p.target(), "--server", s.url()) }

func (p inDirectory) issueUnlisted(s *site, profile, room string) string {
	file := filepath.Join(s.TempDir(), "unlisted.creds")
	s.run([]string{"mint", profile, "--set", "rooms=" + room, "-o", file}, p.target()).want(0)
	return file
}

// byPolicy is what the targets of apply share.
type byPolicy struct{}

func (byPolicy) files(d design) map[string]any { return d.asPolicy() }
func (byPolicy) command() []string             { return []string{"apply", "policy.yaml", "--yes"} }
func (byPolicy) delivery() []string            { return []string{"--out", "delivered"} }

func (byPolicy) issue(s *site, profile, user string) string {
	return cmp.Or(natstest.Must(filepath.Glob(s.file("delivered/" + profile + "." + user + ".*")))(s)...)
}

func (p byPolicy) issueScoped(s *site, profile string) string { return p.issue(s, profile, "ann") }

func (byPolicy) stranger(s *site) nats.JetStreamContext {
	return natstest.Must(natstest.LegacyJetStream(s.login("root").connect().Conn))(s)
}

type contractPath struct{ inDirectory }

func (contractPath) files(d design) map[string]any { return d.asContract() }
func (contractPath) delivery() []string            { return nil }

func (contractPath) command() []string {
	return []string{"provision", "space", "shop", "--contract", "contract"}
}

func (p contractPath) issue(s *site, profile, _ string) string {
	file := filepath.Join(s.TempDir(), "minted.creds")
	s.run([]string{"mint", profile, "-o", file}, p.target()).want(0)
	return file
}

func (p contractPath) issueScoped(s *site, profile string) string {
	file := filepath.Join(s.TempDir(), "scoped.creds")
	s.run([]string{"provision", "scoped", profile}, p.target(), s.connection()).want(0)
	s.run([]string{"mint", profile, "--scoped", profile, "-o", file}, p.target()).want(0)
	return file
}

func (contractPath) stranger(s *site) nats.JetStreamContext {
	dir := natstest.Must(keydir.Open(s.file("prod.cotal")))(s)
	return rig.Admin(s, dir, s.url(), "shop", keydir.AccountID(s.accounts, "app"))
}

type dirPath struct {
	byPolicy
	inDirectory
}

type statePath struct{ dirPath }

func (p statePath) prepare(s *site) string {
	s.git("init", "--bare", "--template=", s.file("../origin.git"))
	s.git("remote", "add", "origin", s.file("../origin.git"))
	recipient := s.run([]string{"space", "key", "../ci.key"}).want(0).stdout
	s.env = append(s.env, "COTALCTL_IDENTITY="+s.file("../ci.key"))
	s.run([]string{"state", "init", "git:origin", "--recipient", strings.TrimSpace(recipient)}, p.target()).want(0)
	return p.config(s)
}

type confPath struct{ byPolicy }

func (confPath) target() []string { return []string{"--conf", serverConfig, "--account", "APP"} }

func (confPath) patience(limit time.Duration) []string {
	return []string{"--timeout", limit.String(), "--wait", limit.String()}
}

func (confPath) prepare(s *site) string {
	return s.stockConfig() + `system_account: SYS
accounts {
  APP {jetstream: enabled, users: [{user: app, password: pw}]}
  ACME {jetstream: enabled}
  SYS {users: [{user: sys, password: pw}]}
}
`
}

func (confPath) doctor(s *site) []string {
	return []string{"--policy", "policy.yaml", "--conf", serverConfig, "--server", strings.Replace(s.url(), "//", "//sys:pw@", 1)}
}

func (confPath) issueUnlisted(*site, string, string) string { return "" }

type nscPath struct{ byPolicy }

func (nscPath) target() []string {
	return []string{"--nsc", "APP", "--nsc-store", "nsc/stores/test", "--nsc-keys", "nsc/keys"}
}

func (nscPath) patience(limit time.Duration) []string { return inDirectory{}.patience(limit) }

func (nscPath) prepare(s *site) string {
	return s.stockConfig() + rig.WriteNscStore(s, s.file("nsc"), s.file("../server/resolver"))
}

func (p nscPath) doctor(s *site) []string {
	system := p.account(s, "SYS").Subject
	creds := p.sign(s, system, func(*jwt.UserClaims) {})
	return append(p.target(), "--policy", "policy.yaml", "--server", s.url(), "--creds", creds)
}

// issueUnlisted does what "nsc add user -K ROLE --tag rooms:ROOM" does in a colleague's copy of the store.
func (p nscPath) issueUnlisted(s *site, profile, room string) string {
	account := p.account(s, "APP")
	for key, scope := range account.SigningKeys {
		if role, ok := scope.(*jwt.UserScope); ok && role.Role == "shop/"+profile {
			return p.sign(s, key, func(user *jwt.UserClaims) {
				user.IssuerAccount = account.Subject
				user.SetScoped(true)
				user.Tags.Add("rooms:" + room)
			})
		}
	}
	return ""
}

func (nscPath) account(s *site, name string) *jwt.AccountClaims {
	return natstest.Must(jwt.DecodeAccountClaims(s.read(filepath.Join("nsc/stores/test/accounts", name, name+".jwt"))))(s)
}

func (nscPath) key(s *site, public string) nkeys.KeyPair {
	seed := s.read(filepath.Join("nsc/keys/keys", public[:1], public[1:3], public+".nk"))
	return natstest.Must(nkeys.FromSeed([]byte(seed)))(s)
}

// sign returns the credential file of a new user, signed with a key of the store.
func (p nscPath) sign(s *site, issuer string, edit func(*jwt.UserClaims)) string {
	signer := p.key(s, issuer)
	key := natstest.Must(nkeys.CreateUser())(s)
	user := jwt.NewUserClaims(natstest.Must(key.PublicKey())(s))
	edit(user)
	return natstest.Creds{JWT: natstest.Must(user.Encode(signer))(s), Seed: string(natstest.Must(key.Seed())(s))}.File(s)
}
