//go:build integration && unix

package issuers

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

const loginsFile = "logins.yaml"

// callout is what both modes of the auth callout share.
type callout struct {
	*site
	sentinel   loginOptions
	writer     loginOptions  // writes the required entries
	serveFlags string        // further flags of callout serve
	loginFlags func() string // by which login revoke reaches the servers
}

func bearerOf(id string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(id))) }

// writeLogins writes a rule for people, who have bearers or the provider's tokens. For a policy, another rule admits a guest.
func (c *callout) writeLogins() {
	bearer := func(id string) string {
		return fmt.Sprintf(`{name: %q, sha256: "%x"}`, id, sha256.Sum256([]byte(bearerOf(id))))
	}
	people := "{bearers: [" + strings.Join(slice.Map(everybody, bearer), ", ") + "]}"
	if c.provider {
		people = fmt.Sprintf("{oidc: %q, audience: %s}", c.sso.URL, local.Audience)
	}
	if c.matrix {
		c.write(loginsFile, fmt.Sprintf(`logins: shop
issuers: {people: %s}
connection: {connId: "{connect.user}"}
rules:
- {id: AGENT, issuer: people, profile: agent, params: {owner: local, actor: "{sub|token}", uid: %s}}
`, people, fixedUID))
		return
	}
	text := fmt.Sprintf(`logins: shop
contract: shop.yaml
issuers: {people: %s, kiosks: {bearers: [%s]}}
rules:
- {id: GUEST, issuer: kiosks, profile: guest}
- id: WEB
  issuer: people
  profile: web
  params: {user: "{sub|token}"}
`, people, bearer("kiosk"))
	if c.entries {
		text += `  must: [{resource: logins, key: "user.{sub|token}", where: {state: active}}]
reader: login-reader
`
	}
	c.write(loginsFile, text)
}

func entryOf(id string) string { return "user." + subject.Encode(id) }

func (c *callout) admit(id string) *person {
	if c.entries {
		nc := c.logIn(c.near(), append(loginOptions{nats.CustomInboxPrefix("_INBOX_login-writer")}, c.writer...))
		natstest.Must(nc.Request("$KV.logins."+entryOf(id), []byte(`{"state": "active", "team": "ops"}`), natstest.Patience))(c.t)
		nc.Close()
	}
	token := bearerOf(id)
	if c.provider {
		token = c.identityToken(id)
	}
	p := c.personOf(id)
	p.fetch = func() loginOptions { return append(loginOptions{nats.UserInfo(rand.Text(), token)}, c.sentinel...) }
	return p
}

func (c *callout) revoke(p *person) outcome { return c.revokeLogin(p.name) }

// remove revokes the person's entry. A rule without entries leaves only the name.
func (c *callout) remove(p *person) outcome {
	if c.entries {
		return c.revokeLogin("--row " + entryOf(p.id))
	}
	return c.revoke(p)
}

func (c *callout) revokeLogin(whom string) outcome {
	return c.run("login revoke " + whom + " --auth-timeout 1ms" + c.loginFlags())
}

func (c *callout) serve() {
	c.serveAlone(c.near().URL())
	if c.far().leaf { // a leaf node checks logins itself
		c.serveAlone(c.far().URL())
	}
}

func (c *callout) serveAlone(url string) { c.serveFile(loginsFile, url) }

func (c *callout) serveFile(file, url string) {
	watch := "100ms"
	if c.noReload {
		watch = "0"
	}
	c.startProcess("callout serve "+file+" --watch "+watch+" --server "+url+c.serveFlags, logsReady)
}

func (c *callout) replica() func() {
	for _, file := range []string{loginsFile, policyFile} {
		c.write("replica/"+file, c.read(file))
	}
	return func() { c.serveFile("replica/"+loginsFile, c.near().URL()) }
}

// operatorCallout is the path of the callout in operator mode.
type operatorCallout struct {
	*callout
	space directory
}

func newOperatorCallout(s *site) issuer {
	space := directory{s}
	return operatorCallout{&callout{site: s, loginFlags: space.target}, space}
}

func (c operatorCallout) deploy() {
	c.space.create()
	c.writeLogins()
	c.mustRun("callout provision " + loginsFile + " --yes --offline")
	c.sentinel = c.credsIn("callout/sentinel.creds")
	if c.entries {
		c.mustRun("mint login-writer -o writer.creds")
		c.writer = c.credsIn("writer.creds")
	}
	c.space.bringUp("")
	c.serve()
}

func (c operatorCallout) apply() outcome     { return c.space.apply() }
func (c operatorCallout) doctor() outcome    { return c.space.doctor() }
func (c operatorCallout) revokeAll() outcome { return c.space.revokeAll() }
