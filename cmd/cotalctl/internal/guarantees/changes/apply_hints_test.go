//go:build integration

package changes

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestApplyHints follows the hints that every target gives, and then those of each target. The hints about streams and consumers are in
// testdata/script/targets, and those that name nsc in the module interop.
func TestApplyHints(t *testing.T) {
	t.Parallel()
	type steps = []func(*rig.HintSite)
	common := steps{followNext, followMostUsers, followUnmanagedBucket}
	for kind, own := range map[string]steps{
		"dir": {followOut, followAuditError, followMinted, followRevokedKey, followStored, followOtherContract, followMovedDirectory},
		"conf": {followRefusedRevocation, followConfTarget, followNoServer, followWithout, followDeletedMarks, followAdoption, followOutsideTheMarks,
			followDeletedPassword, followRemovedKey, followRenamedAccount},
		"nsc": {followRefusedRevocation, followNscTarget, followMissingSeeds, followUnreachedServers, followLostRecords, followSign},
	} {
		t.Run(kind, func(t *testing.T) {
			s := rig.NewHintSite(t, kind)
			for _, follow := range slices.Concat(common, own) {
				follow(s)
			}
		})
	}
}

func followNext(s *rig.HintSite) {
	if s.Kind == "conf" {
		s.Run(3, s.Hint(`next: cotalctl (audit .*)`)...)
		s.Hint("^error +app .*may do everything")
		s.Applies(0, "--stored", "--renew", "web.ann")
	}
	s.Run(0, s.Hint(`next: cotalctl (users .*)`)...)
	s.Hint(`web\.ann`)
	s.Works("ann")
}

func followMostUsers(s *rig.HintSite) {
	s.Works("bob")
	s.Edit("shop.yaml", "ann, bob", "cat")
	s.Applies(3)
	s.Applies(0, s.Hint(`more than half of the users would be revoked(?s:.*)add (--force) if`)...)
	s.LockedOut("bob")
	s.Works("cat")
	s.Write("shop.yaml", rig.HintedPolicy)
	s.Applies(0)
}

func followUnmanagedBucket(s *rig.HintSite) {
	s.Root("request", "$JS.API.STREAM.CREATE.KV_carts",
		`{"name":"KV_carts","subjects":["$KV.carts.>"],"max_msgs_per_subject":1,"discard":"new","allow_direct":true,"allow_rollup_hdrs":true}`)
	s.Root("store", "$KV.carts.bob.1")
	s.Edit("shop.yaml", "profiles:", "buckets: {carts: {manage: false}}\nprofiles:")
	s.Edit("shop.yaml", "web: {", `web: {kv: {bucket: carts, keys: "{user}.>", do: write}, `)
	s.Applies(3)
	s.Edit("shop.yaml", "manage: false", "")
	adopt := s.Hint("over with (--adopt), without manage: false", "carts")
	s.Applies(3, adopt...)
	s.Applies(0, s.Hint(`deny_delete cannot be undone(?s:.*)add (--force) if`, adopt...)...)
	s.Works("ann")
	natstest.Must(s.As("web.ann", "store", "$KV.carts.ann.1"))(s)
	s.Root("request", "$JS.API.STREAM.MSG.GET.KV_carts", `{"last_by_subj":"$KV.carts.bob.1"}`)
	s.Write("shop.yaml", rig.HintedPolicy)
	s.Applies(0)
}

func followRefusedRevocation(s *rig.HintSite) {
	withoutBob := strings.Replace(rig.HintedPolicy, ", bob", "", 1)
	s.Write("shop.yaml", withoutBob+"tests: {root: {cannot: publish hello}}\n")
	s.Applies(3)
	s.Hint("to revoke one now, apply the last policy with only that user removed")
	s.Works("bob")
	s.Write("shop.yaml", withoutBob)
	s.Applies(0)
	s.LockedOut("bob")
	s.Works("ann")
	s.Write("shop.yaml", rig.HintedPolicy)
	s.Applies(0)
}

func followOut(s *rig.HintSite) {
	renew := slices.Concat([]string{"apply", s.Path("shop.yaml"), "--yes", "--renew", "web.ann"}, s.Flags)
	s.Run(1, slices.Concat(renew, []string{"--out", s.Path("shop.yaml")})...)
	s.Run(0, slices.Concat(renew, s.Hint("name a directory for the credentials with (--out)", s.Path("creds")))...)
	s.Works("ann")

	for _, tt := range []struct{ user, file, says string }{
		{"cat", "web.cat.creds", "not written for this policy; move it away, or use (--out)"},
		{"dan", "web.Dan.creds", `move \S*web.Dan.creds away, or use (--out)`},
	} {
		theirs := s.Write("creds/"+tt.file, "theirs")
		s.Edit("shop.yaml", `bob.*\]`, "bob, "+tt.user+"]")
		s.Applies(3)
		s.Run(0, slices.Concat([]string{"apply", s.Path("shop.yaml"), "--yes"}, s.Flags, s.Hint(tt.says, s.Path(tt.user)))...)
		s.WorksWith(tt.user, nats.UserCredentials(s.Path(tt.user+"/web."+tt.user+".creds")))
		rig.PrintedValues(s, string(natstest.Must(os.ReadFile(theirs))(s)), "^theirs$")
	}
	s.Write("shop.yaml", rig.HintedPolicy)
	s.Applies(0)
}

func followAuditError(s *rig.HintSite) {
	s.Edit("shop.yaml", "web: {", "web: {rows: {api: CONSUMER.CREATE.ORDERS}, ")
	s.Applies(3)
	explain := s.Hint(`cotalctl (explain A\d+) says what to do`)
	s.Run(0, explain...)
	s.Hint(explain[1])
	s.Write("shop.yaml", rig.HintedPolicy)
}

func followMinted(s *rig.HintSite) {
	minted := s.Path("minted.creds")
	s.Run(0, append([]string{"mint", "web", "--set", "user=bob", "-o", minted, "--no-context"}, s.Flags...)...)
	s.Edit("shop.yaml", ", bob", "")
	s.Applies(0)
	s.WorksWith("bob", nats.UserCredentials(minted))
	name := s.Hint(`^ *! user (\S+): a credential from mint stays valid`)
	s.Run(0, slices.Concat(s.Hint(`pass the name to cotalctl (\w+)`), name, s.Flags)...)
	s.LockedOut("bob")
	s.Works("ann")
}

func followRevokedKey(s *rig.HintSite) {
	key, _ := s.ListOwnKey()
	s.Run(0, append([]string{"revoke", "web.eve"}, s.Flags...)...)
	s.Edit("shop.yaml", "eve", "fay")
	s.Applies(3)
	s.Applies(0, s.Hint("its key was revoked by hand as web.eve; .* pass the name to (--renew)", "web.fay")...)
	token := natstest.Must(os.ReadFile(s.Path("creds/web.fay.jwt")))(s)
	s.WorksWith("fay", nats.UserJWTAndSeed(string(token), string(natstest.Must(key.Seed())(s))))
}

func followStored(s *rig.HintSite) {
	stored := []string{"apply", "--stored", "--yes", "--renew", "web.ann", "--out", s.Path("creds")}
	s.Run(3, slices.Concat(stored, []string{"--dir", s.Path("typo")})...)
	stored = append(stored, s.Hint("name the target with (--dir)", s.Path("D"))...)
	s.Run(0, stored...)
	s.Works("ann")

	s.Run(0, append([]string{"apply", s.Write("other.yaml", "policy: other\nprofiles: {job: {publish: j}}"), "--yes"}, s.Flags...)...)
	s.Run(2, stored...)
	named := s.Hint("name one: cotalctl (apply FILE .*)", stored[2:]...)
	named[1] = s.Path("shop.yaml")
	s.Run(0, named...)
	s.LockedOut("ann")
	s.Works("ann")
}

func followOtherContract(s *rig.HintSite) {
	s.Run(0, "provision", "space", "shop", "--dir", s.Path("taken"), "--contract", rig.ScriptsDir+"/../tiny")
	s.Run(3, "apply", s.Path("shop.yaml"), "--yes", "--out", s.Path("creds"), "--dir", s.Path("taken"))
	s.AppliesTo(0, s.Hint("name another directory with (--dir)", s.Path("D"))...)
	s.Works("ann")
}

func followMovedDirectory(s *rig.HintSite) {
	rig.CopyTree(s, s.Path("D"), s.Path("copy"))
	s.Flags = []string{"--dir", s.Path("copy")}
	s.Applies(3, "--renew", "web.ann")
	s.Applies(0, s.Hint("stop that broker and start it here, or name it with (--server)", s.URL, "--renew", "web.ann")...)
	s.LockedOut("ann")
	s.Works("ann")
}
