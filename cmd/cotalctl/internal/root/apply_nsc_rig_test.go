//go:build integration

package root

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/nsc"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// nscSite is an nsc store with the account APP, and its servers.
type nscSite struct {
	policyDir
	*natstest.Server
	operatorSeed string
}

func newNscSite(t *testing.T) nscSite {
	return nscSiteOf(t, natstest.Start(t, natstest.FullResolver(t)))
}

func nscSiteOf(t *testing.T, server *natstest.Server) nscSite {
	p := newPolicyDir(t)
	s := nscSite{p, server, server.WriteNscStore(t, p.dir)}
	s.push(s.read(s.file("APP.jwt"))) // a server takes seconds to reject an unknown account
	return s
}

func (s nscSite) target() nsc.Target {
	return nsc.Target{Dir: filepath.Join(s.dir, "stores", "test"), Keys: filepath.Join(s.dir, "keys"), Account: "APP"}
}

func (s nscSite) file(name string) string {
	return filepath.Join(s.target().Dir, "accounts", "APP", name)
}

func (s nscSite) credsOf(user string) string { return filepath.Join(s.out(), user+".creds") }

func (s nscSite) login(user string) *nats.Conn { return connectWith(s.T, s.URL(), s.credsOf(user)) }

func (s nscSite) read(path string) string {
	data, err := os.ReadFile(path)
	s.check(err)
	return string(data)
}

func (s nscSite) save(name, text string) string {
	path := filepath.Join(s.TempDir(), name)
	s.check(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// handedOut returns a copy of a user's current credential file.
func (s nscSite) handedOut(user string) string { return s.save(user+".creds", s.read(s.credsOf(user))) }

func (s nscSite) args(policy, flags string) []string {
	return append([]string{"apply", s.save("policy.yaml", "policy: shop\n"+policy), "--nsc", "APP", "--nsc-store", s.target().Dir,
		"--nsc-keys", s.target().Keys, "--out", s.out(), "--timeout", patience.String()}, strings.Fields(flags)...)
}

// apply applies a policy, checks the exit code, and matches both outputs against the regular expressions.
func (s nscSite) apply(code int, policy, flags string, want ...string) {
	s.Helper()
	out, errs := command(s.T, code, s.args(policy, flags)...)
	for _, line := range want {
		if !regexp.MustCompile("(?m)" + line).MatchString(out + errs) {
			s.T.Errorf("want %s in:\n%s%s", line, out, errs)
		}
	}
}

func (s nscSite) claims() *jwt.AccountClaims {
	c, err := jwt.DecodeAccountClaims(s.read(s.file("APP.jwt")))
	s.check(err)
	return c
}

func (s nscSite) key(path string) nkeys.KeyPair {
	key, err := nkeys.FromSeed([]byte(s.read(path)))
	s.check(err)
	return key
}

func (s nscSite) seedFile(public string) string {
	return filepath.Join(s.target().Keys, "keys", public[:1], public[1:3], public+".nk")
}

// edited returns the stored account's JWT, changed by edit and signed by the operator.
func (s nscSite) edited(edit func(*jwt.AccountClaims)) string {
	c := s.claims()
	edit(c)
	text, err := json.Marshal(c)
	var doc keydir.Document
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	s.check(errors.Join(err, dec.Decode(&doc)))
	token, err := accounts.Sign(doc, s.key(s.operatorSeed), time.Now(), c.IssuedAt)
	s.check(err)
	return token
}

func (s nscSite) store(token string) { s.check(os.WriteFile(s.file("APP.jwt"), []byte(token), 0o600)) }

func (s nscSite) push(token string) {
	s.check((&accounts.Link{Pusher: s.Connect(s.T, s.System.User(s.T, jwt.Permissions{}))}).Push(bounded(s.T), token))
}

func (s nscSite) user(name string) *jwt.UserClaims {
	c, err := jwt.DecodeUserClaims(s.read(s.file("users/" + name + ".jwt")))
	s.check(err)
	return c
}
