//go:build integration

package root_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const hashedImport = "news.{{account-hash-import()}}.{{account-hash()}}"

// startHashed starts a server in dir, and returns the subject that it makes of hashedImport in an account.
func startHashed(t *testing.T, dir, config, account string) (*server.Server, string) {
	path := filepath.Join(dir, "nats.conf")
	natstest.OK(t, os.WriteFile(path, []byte("listen: 127.0.0.1:-1\n"+config), 0o600))
	s := natstest.StartConfigured(t, path)
	must.Get(s.LookupAccount(account))
	for _, in := range must.Get(s.Accountz(&server.AccountzOptions{Account: account})).Account.Imports {
		if in.Subject == hashedImport {
			t.Skip("this server has no account hashes")
		}
		if in.Type == jwt.Stream {
			return s, string(in.Subject)
		}
	}
	t.Fatal("the server has not loaded the import")
	return nil, ""
}

func TestAccountHashInConfiguration(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, actual := startHashed(t, dir, `accounts {
		HUB {exports: [{stream: "news.>"}]}
		APP {users: [{user: reader, password: pw}], imports: [{stream: {account: HUB, subject: "`+hashedImport+`"}}]}
	}`, "APP")
	rig.WantText(t, 0, []string{"who-can", "subscribe", actual, "--account", "HUB", dir}, "reader")
	rig.WantText(t, 0, []string{"who-can", "subscribe", actual + "x", "--account", "HUB", dir}, "!reader")
}

func TestAccountHashInJWT(t *testing.T) {
	t.Parallel()
	for exported, code := range map[jwt.Subject]int{"news.*.*": 0, "other": 3} {
		dir := t.TempDir()
		operator := must.Get(nkeys.CreateOperator())
		var preload string
		add := func(name, user string, edit func(*jwt.AccountClaims)) string {
			key, userKey := must.Get(nkeys.CreateAccount()), must.Get(nkeys.CreateUser())
			a, u := jwt.NewAccountClaims(must.Get(key.PublicKey())), jwt.NewUserClaims(must.Get(userKey.PublicKey()))
			a.Name, u.Name = name, user
			edit(a)
			preload += fmt.Sprintf("%s: %q\n", a.Subject, must.Get(a.Encode(operator)))
			creds := must.Get(jwt.FormatUserConfig(must.Get(u.Encode(key)), must.Get(userKey.Seed())))
			natstest.OK(t, os.WriteFile(filepath.Join(dir, user+".creds"), creds, 0o600))
			return a.Subject
		}
		system := add("SYS", "sys", func(*jwt.AccountClaims) {})
		hub := add("HUB", "writer", func(a *jwt.AccountClaims) { a.Exports.Add(&jwt.Export{Subject: "news.>", Type: jwt.Stream}) })
		second := add("SECOND", "second", func(a *jwt.AccountClaims) { a.Exports.Add(&jwt.Export{Subject: exported, Type: jwt.Service}) })
		app := add("APP", "reader", func(a *jwt.AccountClaims) {
			a.Imports.Add(&jwt.Import{Account: hub, Subject: hashedImport, Type: jwt.Stream},
				&jwt.Import{Account: second, Subject: hashedImport, Type: jwt.Service})
		})
		trusted := must.Get(jwt.NewOperatorClaims(must.Get(operator.PublicKey())).Encode(operator))
		config := fmt.Sprintf("operator: %q\nsystem_account: %s\nresolver: MEMORY\nresolver_preload {\n%s}", trusted, system, preload)
		s, actual := startHashed(t, dir, config, app)
		rig.WantText(t, code, []string{"doctor", "--contract", "none", "--timeout", "30s", "--server", s.ClientURL(),
			"--creds", filepath.Join(dir, "sys.creds")}, "!import stream")
		rig.WantText(t, 0, []string{"who-can", "subscribe", actual, "--account", "HUB", dir}, "reader")
	}
}
