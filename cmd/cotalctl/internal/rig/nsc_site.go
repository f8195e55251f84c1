//go:build integration

package rig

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

// NscSite is an nsc store with the account APP, and its servers.
type NscSite struct {
	PolicyDir
	*natstest.Server
	OperatorSeed string
}

// NewNscSite starts a server and writes its nsc store.
func NewNscSite(t *testing.T) NscSite {
	return NscSiteOf(t, natstest.Start(t, natstest.FullResolver(t)))
}

// NscSiteOf writes the nsc store of a running server.
func NscSiteOf(t *testing.T, server *natstest.Server) NscSite {
	p := NewPolicyDir(t)
	s := NscSite{p, server, server.WriteNscStore(t, p.Dir)}
	s.Push(s.Read(s.File("APP.jwt"))) // a server takes seconds to reject an unknown account
	return s
}

func (s NscSite) Target() nsc.Target {
	return nsc.Target{Dir: filepath.Join(s.Dir, "stores", "test"), Keys: filepath.Join(s.Dir, "keys"), Account: "APP"}
}

func (s NscSite) File(name string) string {
	return filepath.Join(s.Target().Dir, "accounts", "APP", name)
}

func (s NscSite) CredsOf(user string) string { return filepath.Join(s.Out(), user+".creds") }

func (s NscSite) Login(user string) *nats.Conn { return ConnectWith(s.T, s.URL(), s.CredsOf(user)) }

func (s NscSite) Read(path string) string {
	data, err := os.ReadFile(path)
	s.Check(err)
	return string(data)
}

func (s NscSite) Save(name, text string) string {
	path := filepath.Join(s.TempDir(), name)
	s.Check(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// HandedOut returns a copy of a user's current credential file.
func (s NscSite) HandedOut(user string) string { return s.Save(user+".creds", s.Read(s.CredsOf(user))) }

func (s NscSite) Args(policy, flags string) []string {
	return append([]string{"apply", s.Save("policy.yaml", "policy: shop\n"+policy), "--nsc", "APP", "--nsc-store", s.Target().Dir,
		"--nsc-keys", s.Target().Keys, "--out", s.Out(), "--timeout", Patience.String()}, strings.Fields(flags)...)
}

// Apply applies a policy, checks the exit code, and matches both outputs against the regular expressions.
func (s NscSite) Apply(code int, policy, flags string, want ...string) {
	s.Helper()
	out, errs := Command(s.T, code, s.Args(policy, flags)...)
	for _, line := range want {
		if !regexp.MustCompile("(?m)" + line).MatchString(out + errs) {
			s.T.Errorf("want %s in:\n%s%s", line, out, errs)
		}
	}
}

func (s NscSite) Claims() *jwt.AccountClaims {
	c, err := jwt.DecodeAccountClaims(s.Read(s.File("APP.jwt")))
	s.Check(err)
	return c
}

func (s NscSite) Key(path string) nkeys.KeyPair {
	key, err := nkeys.FromSeed([]byte(s.Read(path)))
	s.Check(err)
	return key
}

func (s NscSite) SeedFile(public string) string {
	return filepath.Join(s.Target().Keys, "keys", public[:1], public[1:3], public+".nk")
}

// Edited returns the stored account's JWT, changed by edit and signed by the operator.
func (s NscSite) Edited(edit func(*jwt.AccountClaims)) string {
	c := s.Claims()
	edit(c)
	text, err := json.Marshal(c)
	var doc keydir.Document
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	s.Check(errors.Join(err, dec.Decode(&doc)))
	token, err := accounts.Sign(doc, s.Key(s.OperatorSeed), time.Now(), c.IssuedAt)
	s.Check(err)
	return token
}

func (s NscSite) Store(token string) { s.Check(os.WriteFile(s.File("APP.jwt"), []byte(token), 0o600)) }

func (s NscSite) Push(token string) {
	s.Check((&accounts.Link{Pusher: s.Connect(s.T, s.System.User(s.T, jwt.Permissions{}))}).Push(Bounded(s.T), token))
}

func (s NscSite) UserClaims(name string) *jwt.UserClaims {
	c, err := jwt.DecodeUserClaims(s.Read(s.File("users/" + name + ".jwt")))
	s.Check(err)
	return c
}

func (s NscSite) Put(path, text string) {
	s.Check(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)))
}

// AddUser writes a user who may do everything into the store.
func (s NscSite) AddUser(a *natstest.Account, name string, edit ...func(*jwt.UserClaims)) {
	folder := filepath.Join(s.Target().Dir, "accounts", a.Claims.Name, "users")
	user := a.User(s.T, jwt.Permissions{}, append(edit, func(c *jwt.UserClaims) { c.Name = name })...)
	s.Check(os.MkdirAll(folder, 0o700))
	s.Check(os.WriteFile(filepath.Join(folder, name+".jwt"), []byte(user.JWT), 0o600))
}

// Change edits the account in the store and on the server, as nsc edit and nsc push do.
func (s NscSite) Change(edit func(*jwt.AccountClaims)) {
	token := s.Edited(edit)
	s.Store(token)
	s.Push(token)
}
