//go:build integration && unix

package changes

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// byHand is how an administrator changes access without the team's job.
type byHand interface {
	// access opens what the server knows about the logins of the first account.
	access(s *site) accessText
	// revoke locks out the user of a credential file.
	revoke(s *site, file string)
}

// accessText is a server's configuration, or the claims of an account in JSON.
type accessText interface {
	read() string
	load(text string) // into the running server
}

type configText struct{ site *site }

func (c configText) read() string { return c.site.read(serverConfig) }

func (c configText) load(text string) {
	c.site.write(serverConfig, text)
	natstest.OK(c.site, c.site.server.Reload())
}

type accountText struct {
	site     *site
	account  string
	operator nkeys.KeyPair
	pusher   string // a credential file
}

func (a accountText) claims() *jwt.AccountClaims {
	token := natstest.Must(a.site.server.AccountResolver().Fetch(a.account))(a.site)
	return natstest.Must(jwt.DecodeAccountClaims(token))(a.site)
}

func (a accountText) read() string { return string(natstest.Must(json.Marshal(a.claims()))(a.site)) }

func (a accountText) load(text string) {
	s := a.site
	var doc keydir.Document
	natstest.OK(s, json.Unmarshal([]byte(text), &doc))
	token := natstest.Must(accounts.Sign(doc, a.operator, time.Now(), a.claims().IssuedAt))(s)
	link := accounts.Link{Pusher: rig.ConnectWith(s.T, s.url(), a.pusher)}
	natstest.OK(s, link.Push(rig.Bounded(s.T), token))
}

func (s *site) accountIn(folder string) accountText {
	dir := natstest.Must(keydir.Open(folder))(s)
	account := natstest.Must(dir.Account("shop", keydir.AccountID(s.accounts, "app")))(s)
	operator := natstest.Must(dir.OperatorSigner())(s)
	return accountText{s, account.Claims.Subject, operator, filepath.Join(folder, "creds/cotalctl-pusher.creds")}
}

func (inDirectory) access(s *site) accessText { return s.accountIn(s.file("prod.cotal")) }

func (p statePath) access(s *site) accessText {
	unpacked := filepath.Join(s.TempDir(), "dir")
	s.run([]string{"state", "run"}, p.target(), []string{"--", "cp", "-Rp", "dir", unpacked}).want(0)
	return s.accountIn(unpacked)
}

func (confPath) access(s *site) accessText { return configText{s} }

func (p nscPath) access(s *site) accessText {
	account := p.account(s, "APP")
	pusher := p.sign(s, p.account(s, "SYS").Subject, func(*jwt.UserClaims) {})
	return accountText{s, account.Subject, p.key(s, account.Issuer), pusher}
}

func (p inDirectory) revoke(s *site, file string) {
	s.run([]string{"revoke", file}, p.target(), s.connection()).want(0)
}

func (p confPath) revoke(s *site, file string) {
	line := regexp.MustCompile(`.*` + s.userKey(file) + `.*\n`)
	config := p.access(s)
	config.load(line.ReplaceAllString(config.read(), ""))
}

// revoke does what "nsc revocations add-user" and "nsc push" do in a colleague's copy of the store.
func (p nscPath) revoke(s *site, file string) {
	account := p.account(s, "APP")
	account.Revoke(s.userKey(file))
	p.access(s).load(string(natstest.Must(json.Marshal(account))(s)))
}

func (s *site) userKey(file string) string {
	key := natstest.Must(nkeys.ParseDecoratedNKey([]byte(rig.ReadText(s.T, file))))(s)
	return natstest.Must(key.PublicKey())(s)
}
