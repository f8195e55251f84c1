//go:build integration && unix

package changes

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This policy has no profile in the system account, so cotalctl login needs the key that callout provision makes there.
const (
	peoplePolicy = `accounts: [main, ledger]
buckets: {logins: {account: ledger}}
profiles:
  web: {publish: hello}
  person: {publish: "hello.{user}"}
  login-reader: {account: ledger, kv: logins}
  login-writer: {account: ledger, kv: {bucket: logins, do: write}}
`
	peopleLogins = `logins: shop
contract: %s
reader: login-reader
issuers:
  site: {bearers: [{name: alice, sha256: 3ef75fbc77f88ebe089e4246a7d58914c1aad51f5b31161e0e045c509a8b0db0}]}
rules:
- id: PERSON
  issuer: site
  when: {sub: {is: present}}
  profile: person
  params: {user: "{sub}"}
  must: [{resource: logins, key: "user.{sub}", where: {state: active}}]
`
	tokenOfAlice = "a-bearer-of-alice-that-is-long-enough"
)

// addPeople gives shop a callout that admits alice. It returns the file of the rules, and the folder of the callout's keys.
func (b *transferBroker) addPeople() (logins, keys string) {
	t := b.t
	logins = transferFile(t, "logins.yaml", fmt.Sprintf(peopleLogins, b.apply("shop", peoplePolicy)))
	keys = t.TempDir()
	b.run("callout", "provision", logins, "--yes", "--out", keys)
	ledger := rig.Admin(t, natstest.Must(keydir.Open(b.dir))(t), b.url, "shop", "ledger")
	natstest.Must(ledger.Publish("$KV.logins.user.alice", []byte(`{"state":"active"}`)))(t)
	return logins, keys
}

// serve runs a service until the test ends, and returns when it is ready.
func (b *transferBroker) serve(args ...string) {
	var log natstest.Log
	cmd := exec.CommandContext(b.t.Context(), "cotalctl", append(args, "--dir", b.dir, "--server", b.url)...)
	cmd.Stderr = &log
	natstest.OK(b.t, cmd.Start())
	b.t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	log.Await(b.t, `"msg":"ready"`)
}

// transferLoginsAfterwards starts the callout at the target with its old keys, and does not run callout provision there.
func transferLoginsAfterwards(t *guarantee.T, h transferHarness) {
	s := transferPlain(t, h)
	logins, keys := s.from.addPeople()
	s.finish("with a callout")

	s.to.serve("callout", "serve", logins, "--keys", filepath.Join(keys, "keys.json"))
	sentinel := nats.UserCredentials(filepath.Join(keys, "sentinel.creds"))
	alice := natstest.Must(natstest.Dial(s.to.url, sentinel, nats.Token(tokenOfAlice), nats.NoReconnect(), connect.Quiet()))(t)
	defer alice.Close()

	login := func(args ...string) transferResult {
		return transferRun(slices.Concat([]string{"login"}, args, []string{"--logins", logins}, s.to.flags())...)
	}
	if r := login("list"); r.code != 0 || !strings.Contains(r.stdout, "person.alice") {
		t.Violated("login list does not show the person: %s%s", r, r.stdout)
	}
	r := login("revoke", "person.alice", "--auth-timeout", "1ms")
	want, says := 0, "done: person.alice is disconnected"
	if slices.Contains(s.line, "restore") { // it leaves a gap: docs/backup.md#clean-up-after-a-restore
		want, says = 3, "are not on record"
	}
	if r.code != want || !strings.Contains(r.stdout+r.stderr, says) || alice.FlushTimeout(natstest.Patience) == nil {
		t.Violated("login revoke does not lock the person out: %s%s", r, r.stdout)
	}
}
