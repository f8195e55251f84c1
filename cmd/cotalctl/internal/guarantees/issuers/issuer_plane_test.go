//go:build integration && unix

package issuers

import (
	"crypto/rand"
	"fmt"
	"regexp"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

// authority is the path of the plane.
type authority struct {
	directory
	exchange string // its address, which stays the same after a restart
	url      string // of the space at the exchange
}

func (a *authority) deploy() {
	a.matrix = true
	a.exchange = fmt.Sprint("127.0.0.1:", natstest.FreePorts(a.t, 1)[0])
	a.create()
	a.mustRun("plane enable shop")
	flags := ""
	if a.topology == inCluster {
		flags = " --replicas 3"
	}
	a.bringUp(flags)
	a.serve()
}

func (a *authority) serve() {
	const noWait = " --auth-timeout 1ms" // no login is under way during a revocation
	reach := " --server " + a.near().URL()
	line := "plane serve --exchange " + a.exchange + reach
	if a.provider {
		line += " --oidc " + a.sso.URL + " --audience " + local.Audience
	}
	if a.services {
		a.url = "http://" + a.exchange + "/spaces/shop"
		a.startProcess(line+" --all"+noWait, `"msg":"serving"`, `"msg":"working"`)
		return
	}
	a.url = "http://" + a.exchange
	a.startProcess("plane evictor"+noWait+reach, logsReady)
	a.startProcess(line, "^"+a.url)
}

// who names a principal. With an identity provider, the id is its owner's.
func (a *authority) who(id string) string {
	if a.provider {
		return "laptop --subject " + id
	}
	return id
}

var activated = regexp.MustCompile(`(u_\S+) is .*lifecycle (\w+)`)

func (a *authority) admit(id string) *person {
	identity := rand.Text()
	line := "principal activate " + a.who(id)
	if a.provider {
		a.write(identity, a.identityToken(id))
	} else {
		line += " --secret-out " + identity
	}
	if !a.tokensOnly {
		line += " -o " + identity + ".creds"
	}
	match := activated.FindStringSubmatch(a.mustRun(line).text)
	if match == nil {
		a.t.Fatal("the output names no principal")
	}
	p := agentOf(id, match[1], match[2])
	p.fetch = func() loginOptions { return a.loginToken(identity) }
	if !a.tokensOnly {
		p.held = []loginOptions{a.credsIn(identity + ".creds"), p.fetch()}
	}
	return p
}

// loginToken exchanges the secret or the provider's token in a file.
func (a *authority) loginToken(identity string) loginOptions {
	if a.run("principal token "+identity+" -o token --sentinel-out sentinel.creds --plane "+a.url).code != 0 {
		return nil
	}
	return append(a.credsIn("sentinel.creds"), nats.UserInfo(rand.Text(), a.shell.Read("token")))
}

func (a *authority) revoke(p *person) outcome {
	if a.provider { // login revoke takes no id of an owner
		return a.remove(p)
	}
	return a.run("login revoke " + p.id + a.target())
}

func (a *authority) remove(p *person) outcome {
	return a.run("principal retire " + a.who(p.id) + " --dir " + a.dir)
}

func (a *authority) replica() func() {
	rig.CopyTree(a.t, a.path(".cotal/spaces/shop/plane"), a.path("replica"))
	return func() {
		a.startProcess("callout serve replica/logins.yaml --keys replica/keys.json --server "+a.near().URL(), logsReady)
	}
}
