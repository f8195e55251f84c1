//go:build integration

package change

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file sets up the three targets of apply, each with a real server.

var changeTargetNames = []string{"dir", "nsc", "conf"}

// changeScope is a testing.TB for one history, with its own folder and cleanup. A fatal error ends only that history.
type changeScope struct {
	testing.TB
	dir      string
	cleanups []func()
}

// changeAbort is the value with which a changeScope panics.
type changeAbort string

func newChangeScope(t testing.TB) *changeScope {
	dir, err := os.MkdirTemp("/dev/shm", "cotalctl-change") // apply syncs every file that it writes
	if err != nil {
		dir = natstest.Must(os.MkdirTemp("", "cotalctl-change"))(t)
	}
	return &changeScope{TB: t, dir: dir}
}

func (s *changeScope) TempDir() string                   { return natstest.Must(os.MkdirTemp(s.dir, ""))(s) }
func (s *changeScope) Cleanup(f func())                  { s.cleanups = append(s.cleanups, f) }
func (s *changeScope) Fatal(args ...any)                 { panic(changeAbort(fmt.Sprint(args...))) }
func (s *changeScope) Fatalf(format string, args ...any) { s.Fatal(fmt.Sprintf(format, args...)) }
func (s *changeScope) Errorf(format string, args ...any) { s.Fatalf(format, args...) }

func (s *changeScope) close() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
	natstest.OK(s.TB, os.RemoveAll(s.dir))
}

type changeTarget struct {
	*changeScope
	name   string
	home   string // the folder that apply writes to
	flags  []string
	server *server.Server // nil until the space directory exists
	config string         // the file that it was started with, if any

	release *natstest.Process // runs in the place of server, see -release
	monitor int               // its monitoring port
}

const changeConf = `listen: "127.0.0.1:-1"
server_name: hub
jetstream {store_dir: %q}
accounts {
  APP {jetstream: enabled, users: [{user: APP, password: pw}]}
  ONE {jetstream: enabled, users: [{user: ONE, password: pw}]}
  TWO {jetstream: enabled, users: [{user: TWO, password: pw}]}
}
`

func newChangeTarget(s *changeScope, name string) *changeTarget {
	t := &changeTarget{changeScope: s, name: name, home: filepath.Join(s.dir, "target")}
	switch name {
	case "dir":
		t.flags = []string{"--dir", t.home}
	case "nsc":
		site := natstest.Start(s, natstest.FullResolver(s))
		for _, a := range []*natstest.Account{site.Account, site.NewAccount(s, "ONE"), site.NewAccount(s, "TWO")} {
			natstest.OK(s, site.AccountResolver().Store(a.PublicKey(), a.JWT(s)))
		}
		site.WriteNscStore(s, t.home)
		t.server, t.flags = site.Server, []string{"--nsc", "APP", "--nsc-store", t.path("stores/test"), "--nsc-keys", t.path("keys")}
	case "conf":
		natstest.OK(s, os.Mkdir(t.home, 0o700))
		natstest.OK(s, os.WriteFile(t.path("nats.conf"), fmt.Appendf(nil, changeConf, s.TempDir()), 0o600))
		t.config = t.path("nats.conf")
		t.server = natstest.StartConfigured(s, t.config)
		t.flags = []string{"--conf", t.config}
	}
	return t
}

func (t *changeTarget) path(name string) string { return filepath.Join(t.home, name) }

func (t *changeTarget) read(file string) string { return string(natstest.Must(os.ReadFile(file))(t)) }

func (t *changeTarget) glob(pattern string) []string { return natstest.Must(filepath.Glob(pattern))(t) }

// where returns the flags that name the target and its server.
func (t *changeTarget) where(p changePolicy) []string {
	flags := slices.Clone(t.flags)
	if t.name == "conf" && len(p.Accounts) == 0 {
		flags = append(flags, "--account", "APP")
	}
	if t.url() == "" {
		return append(flags, "--offline")
	}
	return append(flags, "--server", t.url())
}

// url is "" until a server runs.
func (t *changeTarget) url() string {
	switch {
	case t.release != nil:
		return t.release.URL()
	case t.server != nil:
		return t.server.ClientURL()
	}
	return ""
}

// restart ends all connections, and empties the streams in memory. It needs a configuration file.
func (t *changeTarget) restart() {
	if t.release != nil {
		t.release.Stop()
		t.release.Restart()
		return
	}
	(&natstest.Server{Server: t.server}).Stop()
	t.server = natstest.StartConfigured(t, t.config)
}

// startSpace runs a server on the configuration of a new space directory, on a free port.
func (t *changeTarget) startSpace() {
	own := regexp.MustCompile(`(?m)^(listen|pid_file|ports_file_dir):.*$`)
	t.config = filepath.Join(t.dir, "space.conf")
	text := "listen: \"127.0.0.1:-1\"\n" + own.ReplaceAllString(t.read(t.path("server.conf")), "")
	if *judgeRelease != "" {
		t.monitor = natstest.FreePorts(t, 1)[0]
		t.release = natstest.Must(natstest.StartRelease(t, *judgeRelease, fmt.Sprintf("http: \"127.0.0.1:%d\"\n%s", t.monitor, text)))(t)
		return
	}
	natstest.OK(t, os.WriteFile(t.config, []byte(text), 0o600))
	t.server = natstest.StartConfigured(t, t.config)
}

// command runs cotalctl, and reloads the server if the command asks for that.
func (t *changeTarget) command(args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	notes := io.Writer(&errs)
	if t.name == "conf" {
		notes = io.MultiWriter(notes, natstest.Reloader(t, t.server))
	}
	code = root.Run(args, strings.NewReader(""), &out, notes)
	return code, out.String(), strings.ReplaceAll(errs.String(), t.dir+string(filepath.Separator), "")
}

// accountFiles returns the files that say who may log in. The first account of the policy comes first.
func (t *changeTarget) accountFiles() []string {
	switch t.name {
	case "dir":
		return append(t.glob(t.path("spaces/shop/account.jwt")), t.glob(t.path("spaces/shop/account-*.jwt"))...)
	case "nsc":
		return t.glob(t.path("stores/test/accounts/[AOT]*/*.jwt"))
	}
	return []string{t.path("nats.conf")}
}

// outsiders calls add for each account of the server, with a login that has all permissions and is no user of the policy.
func (t *changeTarget) outsiders(add func(account string, login func() nats.Option)) {
	if t.name == "conf" {
		for _, name := range []string{"APP", "ONE", "TWO"} {
			add(name, func() nats.Option { return nats.UserInfo(name, "pw") })
		}
		return
	}
	for _, file := range t.accountFiles() {
		account := natstest.Must(jwt.DecodeAccountClaims(t.read(file)))(t)
		add(account.Subject, func() nats.Option {
			signer := account.Subject
			for _, key := range slices.Sorted(maps.Keys(account.SigningKeys)) {
				if account.SigningKeys[key] == nil {
					signer = key
				}
			}
			return t.login(t.sign(account, signer, func(c *jwt.UserClaims) { c.Pub.Allow, c.Sub.Allow = []string{">"}, []string{">"} }))
		})
	}
}

// sign returns the credential file of a new user, signed with a key from the target's key store.
func (t *changeTarget) sign(account *jwt.AccountClaims, signer string, edit func(*jwt.UserClaims)) string {
	key := natstest.Must(nkeys.ParseDecoratedNKey([]byte(t.read(t.path("keys/keys/A/" + signer[1:3] + "/" + signer + ".nk")))))(t)
	user := natstest.Must(nkeys.CreateUser())(t)
	claims := jwt.NewUserClaims(natstest.Must(user.PublicKey())(t))
	claims.IssuerAccount = account.Subject
	edit(claims)
	return string(natstest.Must(jwt.FormatUserConfig(natstest.Must(claims.Encode(key))(t), natstest.Must(user.Seed())(t)))(t))
}

// login returns the option that logs in with the text of a credential file or seed file.
func (t *changeTarget) login(secret string) nats.Option {
	key := natstest.Must(nkeys.ParseDecoratedNKey([]byte(secret)))(t)
	if t.name == "conf" {
		return nats.Nkey(natstest.Must(key.PublicKey())(t), key.Sign)
	}
	token := natstest.Must(jwt.ParseDecoratedJWT([]byte(secret)))(t)
	return nats.UserJWT(func() (string, error) { return token, nil }, key.Sign)
}

// mint returns the credential of a user that is not listed, or "" if the target cannot make one.
func (t *changeTarget) mint(profile string, values changeValues, elsewhere bool) string {
	switch t.name {
	case "dir":
		file := filepath.Join(t.TempDir(), "minted.creds")
		args := []string{"mint", profile, "--dir", t.home, "-o", file, "--no-context"}
		for _, pair := range values.pairs() {
			args = append(args, "--set", pair)
		}
		if code, _, stderr := t.command(args...); code != 0 {
			t.Fatalf("mint: exit %d: %s", code, stderr)
		}
		return t.read(file)
	case "nsc":
		for _, file := range t.accountFiles() {
			account := natstest.Must(jwt.DecodeAccountClaims(t.read(file)))(t)
			users := filepath.Join(filepath.Dir(file), "users")
			if elsewhere {
				users = t.TempDir()
			}
			for key, scope := range account.SigningKeys {
				if scope, ok := scope.(*jwt.UserScope); ok && scope.Role == "shop/"+profile {
					return t.addUser(users, account, key, values)
				}
			}
		}
	}
	return ""
}

// addUser does what "nsc add user -K ROLE --tag NAME:VALUE" does, which keeps the JWT in the account's folder of users.
func (t *changeTarget) addUser(folder string, account *jwt.AccountClaims, key string, values changeValues) string {
	user := fmt.Sprint("added", len(t.glob(filepath.Join(folder, "added*"))))
	creds := t.sign(account, key, func(c *jwt.UserClaims) {
		c.Name = user
		c.SetScoped(true)
		for name, all := range values {
			for _, value := range all {
				c.Tags.Add(name + ":" + value)
			}
		}
	})
	token := natstest.Must(jwt.ParseDecoratedJWT([]byte(creds)))(t)
	natstest.OK(t, os.MkdirAll(folder, 0o700))
	natstest.OK(t, os.WriteFile(filepath.Join(folder, user+".jwt"), []byte(token), 0o600))
	return creds
}

// accountOf returns the server's account of a connection.
func (t *changeTarget) accountOf(nc *nats.Conn) string {
	list := natstest.Must(t.server.Connz(&server.ConnzOptions{CID: natstest.Must(nc.GetClientID())(t), Username: true}))(t)
	if len(list.Conns) != 1 {
		t.Fatalf("got %d connections for one client id, want 1", len(list.Conns))
	}
	return list.Conns[0].Account
}
