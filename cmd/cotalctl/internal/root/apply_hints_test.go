//go:build integration

package root

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestApplyHints follows the hints that every target gives, and then those of each target. The hints about streams and consumers are in
// testdata/script/targets, and those that name nsc in the module interop.
func TestApplyHints(t *testing.T) {
	t.Parallel()
	type steps = []func(*hintSite)
	common := steps{followNext, followMostUsers, followUnmanagedBucket}
	for kind, own := range map[string]steps{
		"dir": {followOut, followAuditError, followMinted, followRevokedKey, followStored, followOtherContract, followMovedDirectory},
		"conf": {followRefusedRevocation, followConfTarget, followNoServer, followWithout, followDeletedMarks, followAdoption, followOutsideTheMarks,
			followDeletedPassword, followRemovedKey, followRenamedAccount},
		"nsc": {followRefusedRevocation, followNscTarget, followMissingSeeds, followUnreachedServers, followLostRecords, followSign},
	} {
		t.Run(kind, func(t *testing.T) {
			s := newHintSite(t, kind)
			for _, follow := range slices.Concat(common, own) {
				follow(s)
			}
		})
	}
}

func followNext(s *hintSite) {
	if s.kind == "conf" {
		s.run(3, s.hint(`next: cotalctl (audit .*)`)...)
		s.hint("^error +app .*may do everything")
		s.applies(0, "--stored", "--renew", "web.ann")
	}
	s.run(0, s.hint(`next: cotalctl (users .*)`)...)
	s.hint(`web\.ann`)
	s.works("ann")
}

func followMostUsers(s *hintSite) {
	s.works("bob")
	s.edit("shop.yaml", "ann, bob", "cat")
	s.applies(3)
	s.applies(0, s.hint(`more than half of the users would be revoked(?s:.*)add (--force) if`)...)
	s.lockedOut("bob")
	s.works("cat")
	s.write("shop.yaml", hintedPolicy)
	s.applies(0)
}

func followUnmanagedBucket(s *hintSite) {
	s.root("request", "$JS.API.STREAM.CREATE.KV_carts",
		`{"name":"KV_carts","subjects":["$KV.carts.>"],"max_msgs_per_subject":1,"discard":"new","allow_direct":true,"allow_rollup_hdrs":true}`)
	s.root("store", "$KV.carts.bob.1")
	s.edit("shop.yaml", "profiles:", "buckets: {carts: {manage: false}}\nprofiles:")
	s.edit("shop.yaml", "web: {", `web: {kv: {bucket: carts, keys: "{user}.>", do: write}, `)
	s.applies(3)
	s.edit("shop.yaml", "manage: false", "")
	adopt := s.hint("over with (--adopt), without manage: false", "carts")
	s.applies(3, adopt...)
	s.applies(0, s.hint(`deny_delete cannot be undone(?s:.*)add (--force) if`, adopt...)...)
	s.works("ann")
	natstest.Must(s.as("web.ann", "store", "$KV.carts.ann.1"))(s)
	s.root("request", "$JS.API.STREAM.MSG.GET.KV_carts", `{"last_by_subj":"$KV.carts.bob.1"}`)
	s.write("shop.yaml", hintedPolicy)
	s.applies(0)
}

func followRefusedRevocation(s *hintSite) {
	withoutBob := strings.Replace(hintedPolicy, ", bob", "", 1)
	s.write("shop.yaml", withoutBob+"tests: {root: {cannot: publish hello}}\n")
	s.applies(3)
	s.hint("to revoke one now, apply the last policy with only that user removed")
	s.works("bob")
	s.write("shop.yaml", withoutBob)
	s.applies(0)
	s.lockedOut("bob")
	s.works("ann")
	s.write("shop.yaml", hintedPolicy)
	s.applies(0)
}

func followOut(s *hintSite) {
	renew := slices.Concat([]string{"apply", s.path("shop.yaml"), "--yes", "--renew", "web.ann"}, s.flags)
	s.run(1, slices.Concat(renew, []string{"--out", s.path("shop.yaml")})...)
	s.run(0, slices.Concat(renew, s.hint("name a directory for the credentials with (--out)", s.path("creds")))...)
	s.works("ann")

	for _, tt := range []struct{ user, file, says string }{
		{"cat", "web.cat.creds", "not written for this policy; move it away, or use (--out)"},
		{"dan", "web.Dan.creds", `move \S*web.Dan.creds away, or use (--out)`},
	} {
		theirs := s.write("creds/"+tt.file, "theirs")
		s.edit("shop.yaml", `bob.*\]`, "bob, "+tt.user+"]")
		s.applies(3)
		s.run(0, slices.Concat([]string{"apply", s.path("shop.yaml"), "--yes"}, s.flags, s.hint(tt.says, s.path(tt.user)))...)
		s.worksWith(tt.user, nats.UserCredentials(s.path(tt.user+"/web."+tt.user+".creds")))
		printedValues(s, string(natstest.Must(os.ReadFile(theirs))(s)), "^theirs$")
	}
	s.write("shop.yaml", hintedPolicy)
	s.applies(0)
}

func followAuditError(s *hintSite) {
	s.edit("shop.yaml", "web: {", "web: {rows: {api: CONSUMER.CREATE.ORDERS}, ")
	s.applies(3)
	explain := s.hint(`cotalctl (explain A\d+) says what to do`)
	s.run(0, explain...)
	s.hint(explain[1])
	s.write("shop.yaml", hintedPolicy)
}

func followMinted(s *hintSite) {
	minted := s.path("minted.creds")
	s.run(0, append([]string{"mint", "web", "--set", "user=bob", "-o", minted, "--no-context"}, s.flags...)...)
	s.edit("shop.yaml", ", bob", "")
	s.applies(0)
	s.worksWith("bob", nats.UserCredentials(minted))
	name := s.hint(`^ *! user (\S+): a credential from mint stays valid`)
	s.run(0, slices.Concat(s.hint(`pass the name to cotalctl (\w+)`), name, s.flags)...)
	s.lockedOut("bob")
	s.works("ann")
}

func followRevokedKey(s *hintSite) {
	key, _ := s.listOwnKey()
	s.run(0, append([]string{"revoke", "web.eve"}, s.flags...)...)
	s.edit("shop.yaml", "eve", "fay")
	s.applies(3)
	s.applies(0, s.hint("its key was revoked by hand as web.eve; .* pass the name to (--renew)", "web.fay")...)
	token := natstest.Must(os.ReadFile(s.path("creds/web.fay.jwt")))(s)
	s.worksWith("fay", nats.UserJWTAndSeed(string(token), string(natstest.Must(key.Seed())(s))))
}

func followStored(s *hintSite) {
	stored := []string{"apply", "--stored", "--yes", "--renew", "web.ann", "--out", s.path("creds")}
	s.run(3, slices.Concat(stored, []string{"--dir", s.path("typo")})...)
	stored = append(stored, s.hint("name the target with (--dir)", s.path("D"))...)
	s.run(0, stored...)
	s.works("ann")

	s.run(0, append([]string{"apply", s.write("other.yaml", "policy: other\nprofiles: {job: {publish: j}}"), "--yes"}, s.flags...)...)
	s.run(2, stored...)
	named := s.hint("name one: cotalctl (apply FILE .*)", stored[2:]...)
	named[1] = s.path("shop.yaml")
	s.run(0, named...)
	s.lockedOut("ann")
	s.works("ann")
}

func followOtherContract(s *hintSite) {
	s.run(0, "provision", "space", "shop", "--dir", s.path("taken"), "--contract", scriptsDir+"/../tiny")
	s.run(3, "apply", s.path("shop.yaml"), "--yes", "--out", s.path("creds"), "--dir", s.path("taken"))
	s.appliesTo(0, s.hint("name another directory with (--dir)", s.path("D"))...)
	s.works("ann")
}

func followMovedDirectory(s *hintSite) {
	copyTree(s, s.path("D"), s.path("copy"))
	s.flags = []string{"--dir", s.path("copy")}
	s.applies(3, "--renew", "web.ann")
	s.applies(0, s.hint("stop that broker and start it here, or name it with (--server)", s.url, "--renew", "web.ann")...)
	s.lockedOut("ann")
	s.works("ann")
}
