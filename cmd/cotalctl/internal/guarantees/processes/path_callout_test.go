//go:build integration && unix

package processes

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

const calloutPolicy = `policy: shop
accounts: [main, ledger]
buckets:
  logins: {account: ledger, replicas: %d}
profiles:
  web: {publish: "news.{user}"}
  login-reader: {account: ledger, kv: logins}
  login-writer: {account: ledger, kv: {bucket: logins, do: [read, write]}}
`

// calloutLogins requires an entry, so that a login also needs the service's reader and the leader of a bucket.
const calloutLogins = `logins: shop
contract: shop.yaml
reader: login-reader
issuers:
  staff: {bearers: [{name: alice, sha256: "%x"}]}
rules:
- id: CUSTOMER
  issuer: staff
  profile: web
  params: {user: "{sub}"}
  must:
  - {resource: logins, key: "user.{sub}", where: {state: active}}
`

func startCallout(t *testing.T, s setup) *cluster {
	shell := shellIn(t, t.TempDir())
	write := func(name, format string, value any) {
		shell.OK(os.WriteFile(filepath.Join(shell.Work, name), fmt.Appendf(nil, format, value), 0o600))
	}
	token := rand.Text() + rand.Text()
	write("logins.yaml", calloutLogins, sha256.Sum256([]byte(token)))
	write("shop.yaml", calloutPolicy, 1)
	shell.Run("cotalctl apply shop.yaml --yes") // makes the directory that the servers trust

	dir := filepath.Join(shell.Work, ".cotal")
	plan := spaceservers.Plan(t, natstest.Must(keydir.Open(dir))(t), s.servers)
	plan.Processes = true
	c := newCluster(t, dir, natstest.StartServers(t, plan).Processes)
	write("shop.yaml", calloutPolicy, s.servers)
	c.Run("cotalctl apply shop.yaml --yes --timeout 1m --server " + c.bystander)
	c.Run("cotalctl callout provision logins.yaml --yes --timeout 1m --server " + c.bystander)
	natstest.Must(c.accountOf("KV_logins").Request("$KV.logins.user.alice", []byte(`{"state":"active"}`), natstest.Patience))(t)

	p := c.add(onCallout)
	c.launch(p, "callout serve logins.yaml", `"msg":"ready"`)
	p.jobs = []*job{c.logins(nats.UserCredentials(filepath.Join(c.Work, "callout", "sentinel.creds")), nats.Token(token))}
	return c
}

// logins connects a stock client through a callout.
func (c *cluster) logins(login ...nats.Option) *job {
	options := append([]nats.Option{nats.Timeout(requestWait), nats.NoReconnect(), nats.IgnoreDiscoveredServers()}, login...)
	connect := func(context.Context, string) error {
		nc, err := nats.Connect(c.bystander, options...)
		if err == nil {
			nc.Close()
		}
		return err
	}
	return &job{name: "logins", do: connect}
}
