//go:build integration && unix

package issuers

import (
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// confCallout is the path of the callout on servers without JWTs. Commands edit the near server's file, and the others get copies.
type confCallout struct{ *callout }

const (
	confAccounts = `system_account: SYS
accounts {
  SHOP { jetstream: enabled }
  SYS { users: [{user: sys, password: a-password}] }
}
`
	confHub    = "leafnodes {listen: '127.0.0.1:-1', authorization {user: uplink, password: a-password, account: SHOP}}\n"
	systemUser = "sys:a-password@"

	readerSeed = "creds/login-reader.one.nk"
	writerSeed = "creds/login-writer.one.nk"
)

func newConfCallout(s *site) issuer {
	flags := func() string {
		if s.entries {
			return s.reach(systemUser) + " --reader-creds " + readerSeed + " --writer-creds " + writerSeed
		}
		return s.reach(systemUser)
	}
	return confCallout{&callout{site: s, loginFlags: flags}}
}

func (c confCallout) deploy() {
	if c.entries {
		c.writeContract("login-reader: [one]", "login-writer: [one]")
	} else {
		c.writeContract()
	}
	c.writeLogins()
	c.layOut()
	c.write(c.near().file(), c.ownLines(c.near())+confAccounts)
	c.mustRun("callout provision " + loginsFile + " --conf " + c.near().file() + " --write --offline --yes")
	c.mustRun(c.applyLine() + " --offline")
	shared := strings.TrimPrefix(c.read(c.near().file()), c.ownLines(c.near()))
	for _, n := range c.nodes[1:] {
		c.write(n.file(), c.ownLines(n)+shared)
	}
	c.startServers()
	if c.topology == withLeaf {
		leaf, hub := c.newLeaf()
		c.write(leaf.file(), c.ownLines(leaf)+shared+"leafnodes {remotes: [{url: 'nats://uplink:a-password@"+hub+"', account: SHOP}]}\n")
		c.startServers()
	}
	if c.entries {
		c.must(c.apply()) // it creates the bucket
		c.writer = loginOptions{natstest.Must(nats.NkeyOptionFromSeed(c.path(writerSeed)))(c.t)}
		c.write("delivered.nk", c.read(readerSeed))
		c.serveFlags = " --reader-creds delivered.nk"
	}
	c.serve()
}

// ownLines returns the settings that differ between the servers.
func (c confCallout) ownLines(n *node) string {
	text := fmt.Sprintf("server_name: %s\nlisten: %q\njetstream: {store_dir: %q}\n", n.place.Name, n.place.Address(), c.path(n.store()))
	if c.topology == withLeaf && !n.leaf {
		text += confHub
	}
	return text + n.place.Links()
}

func (c confCallout) applyLine() string {
	return "apply " + policyFile + " --yes --account SHOP --conf " + c.near().file()
}

func (c confCallout) apply() outcome { return c.runAndReload(c.applyLine() + c.reach("")) }

// revokeAll replaces the keys of the listed users, since a configuration has no revocations.
func (c confCallout) revokeAll() outcome {
	return c.runAndReload(c.applyLine() + " --renew login-reader.one,login-writer.one" + c.reach(""))
}

// runAndReload reloads the near server whenever the command asks for that.
func (c confCallout) runAndReload(line string) outcome {
	job := c.launch(line)
	ended := make(chan outcome, 1)
	go func() { ended <- c.finish(job) }()
	reloads := 0
	natstest.Until(c.t, "the end of "+line, func() bool {
		if strings.Count(job.Output(), "--signal reload") > reloads {
			reloads++
			natstest.OK(c.t, c.near().ReloadOptions(c.optionsOf(c.near())))
		}
		return len(ended) > 0
	})
	return <-ended
}

func (c confCallout) doctor() outcome {
	return c.run("doctor -o json --contract " + policyFile + " --conf " + c.near().file() + c.reach(systemUser))
}
