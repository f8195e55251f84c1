//go:build integration && unix

package issuers

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestCalloutServeWithRows runs "Required entries" of docs/callout/logins.md, with a static bearer in place of the OIDC issuer.
func TestCalloutServeWithRows(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(rig.Repo("docs/callout/logins.md"))
	natstest.OK(t, err)
	_, section, _ := strings.Cut(string(page), "\n## Required entries\n")
	dir, blocks := t.TempDir(), regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(section, 2)
	issuer := fmt.Sprintf(`{bearers: [{name: alice, sha256: "%x"}]}`, sha256.Sum256([]byte(servedBearer)))
	rig.Paste(t, dir, fmt.Sprintf(`echo '%s' > shop.yaml
echo '%s' > logins.yaml
cotalctl apply shop.yaml --yes
cotalctl mint login-writer -o signup.creds
cotalctl callout provision logins.yaml --yes`, blocks[0][1], regexp.MustCompile(`\{oidc.*`).ReplaceAllString(blocks[1][1], issuer)))
	url := rig.RunBroker(t, dir, "cotalctl broker run --listen 127.0.0.1:-1")
	served := startServed(t, dir, "0")
	signup, err := natstest.Dial(url, nats.UserCredentials(filepath.Join(dir, "signup.creds")),
		nats.CustomInboxPrefix("_INBOX_login-writer"))
	natstest.OK(t, err)
	defer signup.Close()
	try := func(state, want string) {
		if _, err := signup.Request("$KV.logins.user.alice", fmt.Appendf(nil, `{"state":%q}`, state), natstest.Patience); err != nil {
			t.Fatal(err)
		}
		conn, err := natstest.Dial(url, nats.UserCredentials(filepath.Join(dir, "callout", "sentinel.creds")), nats.Token(servedBearer))
		if conn.Close(); (err == nil) != (want == "admitted") {
			t.Fatalf("%s: got %v", state, err)
		}
		served.await(want)
	}
	try("active", "admitted")
	rig.Paste(t, dir, "cotalctl callout explain logins.yaml --token "+servedBearer+" --server "+url+" | grep -x 'admitted as web.alice'\n"+
		"cotalctl mint login-reader --no-context -o callout/reader.creds")
	served.await("reader renewed")
	try("active", "admitted")
	try("revoked", "refused")
	try("active", "admitted")
	rig.Paste(t, dir, "cotalctl login revoke web.alice --auth-timeout 1ms --timeout 1m")
}
