//go:build integration && clients && linux

package signers_test

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"sort"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

const softHSM = "/usr/lib/softhsm/libsofthsm2.so"

// newTokenSite returns a site whose agent has keys in SoftHSM. They are listed in token.pub, by the commands of docs/signers.md.
func newTokenSite(t *testing.T, keys sshagent.Keys) *site {
	const pin = "1234"
	token := newSite(t, "")
	token.write("softhsm2.conf", "directories.tokendir = "+t.TempDir()+"\n")
	token.write("askpass", "#!/bin/sh\necho "+pin+"\n")
	must.OK(os.Chmod(token.path("askpass"), 0o700))
	config := "SOFTHSM2_CONF=" + token.path("softhsm2.conf")
	token.env = append(token.env, config, "SSH_ASKPASS="+token.path("askpass"), "SSH_ASKPASS_REQUIRE=force")
	token.tool("softhsm2-util", "--init-token", "--free", "--label", "nats", "--pin", pin, "--so-pin", pin+pin)
	for i, key := range keys {
		token.write("key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must.Get(x509.MarshalPKCS8PrivateKey(key))})))
		token.tool("softhsm2-util", "--import", "key.pem", "--token", "nats", "--label", fmt.Sprint("nats-", i), "--id", fmt.Sprintf("%02x", i+1), "--pin", pin)
	}
	token.socket = sshagent.Start(t, nil, config).Socket
	token.tool(sshagent.Program("ssh-add"), "-s", softHSM)

	s := newSite(t, token.socket)
	s.write("token.pub", token.tool(sshagent.Program("ssh-keygen"), "-D", softHSM))
	return s
}

// padded returns a profile whose subjects add about so many bytes to the JSON of its account.
func padded(size int) string {
	subjects := []string{"pad." + strings.Repeat("x", 1+size%100)}
	for i := range size / 100 {
		subjects = append(subjects, fmt.Sprintf("pad.%093d", i)) // 100 bytes with quotes and comma
	}
	return "pad: {publish: [" + strings.Join(subjects, ", ") + "]}"
}

func TestSmallPolicyThroughAToken(t *testing.T) {
	t.Parallel()
	const tooLarge = `account shop: .* for the operator's key in the ssh-agent: it needs \d+ bytes, with room for 32 revocations, but the limit is 10000`
	keys := sshagent.NewKeys(first + 1)
	s := newTokenSite(t, keys)
	s.write("large.yaml", shop("alice, bob", padded(signer.TokenLimit)))
	for _, flag := range []string{"--plan", "--yes"} {
		s.run(3, "apply large.yaml --agent-keys token.pub "+flag+allKinds, tooLarge)
	}

	s.begin(" --agent-keys token.pub" + allKinds)
	s.enforces(shopWorks(), verdicts{"creds/web.bob.creds chat.bob": allowed})
	before := s.signed()
	for _, flag := range []string{"--plan", "--yes"} {
		s.run(3, "apply large.yaml "+flag, tooLarge)
	}
	if diff := cmp.Diff(before, s.signed()); diff != "" {
		t.Errorf("a refused apply has changed the directory (-before +after):\n%s", diff)
	}

	// The token still signs, with the operator's key and with a profile's.
	s.run(0, "revoke web.bob")
	s.run(0, "mint web --set user=erin -o erin.creds")
	s.enforces(shopWorks(), verdicts{"creds/web.bob.creds chat.bob": refused, "erin.creds chat.erin": allowed})
	s.backUp("shop")
	for kind, files := range s.places("shop") {
		if found := withSeeds(files, keys); found != nil {
			t.Errorf("%s: %q have seeds", kind, found)
		}
	}

	// The control: without the plan's refusal, the token fails at that size, and then signs nothing.
	s.run(1, "apply large.yaml --yes --agent-limit 260000", "a key in a token signs at most 10000", "ssh-add -s")
	s.run(1, "mint web --set user=fred -o fred.creds", "ssh-agent")
}

func TestRevocationsFitBesideTheLargestPolicy(t *testing.T) {
	t.Parallel()
	const revocations = 32
	users := []string{"alice"}
	for i := range revocations {
		users = append(users, fmt.Sprint("u", i))
	}
	for name, exists := range map[string]bool{"new account": false, "existing account": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newTokenSite(t, sshagent.NewKeys(2))
			const flags = " --agent-keys token.pub"
			if exists {
				s.begin(flags)
			}
			resize := func(size int) { s.write("shop.yaml", shop(strings.Join(append(users, "bob"), ", "), padded(size))) }
			least := sort.Search(signer.TokenLimit, func(size int) bool {
				resize(size)
				_, _, stderr := s.try("apply shop.yaml --plan" + flags)
				return strings.Contains(stderr, "but the limit is 10000")
			})
			resize(least)
			s.run(3, applyShop+flags, "but the limit is 10000")
			resize(least - 1)
			s.run(0, applyShop+flags)
			if !exists {
				s.start()
			}

			accepted, want := len(s.read(".cotal/spaces/shop/account.jwt")), shopWorks()
			for _, user := range users[1:] {
				attempt := "creds/web." + user + ".creds chat." + user
				s.enforces(verdicts{attempt: allowed})
				s.run(0, "revoke web."+user)
				want[attempt] = refused
			}
			s.enforces(want)
			full := len(s.read(".cotal/spaces/shop/account.jwt"))
			t.Logf("the account has %d bytes, and %d with the revocations", accepted, full)
			if full < signer.TokenLimit*9/10 {
				t.Errorf("the account has only %d bytes, so the plan refuses too early", full)
			}
			s.run(0, applyShop) // the revocations have used up the room, and block no change
		})
	}
}
