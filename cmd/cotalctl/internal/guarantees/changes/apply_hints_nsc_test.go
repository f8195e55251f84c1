//go:build integration

package changes

import (
	"os"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func followNscTarget(s *rig.HintSite) {
	keys := []string{"--nsc-keys", s.Path("keys")}
	store := []string{"--nsc-store", s.Path("stores")}
	s.AppliesTo(3, "--conf", s.Path("nats.conf"))
	account := s.Hint("use (--nsc) ACCOUNT or --dir D in place of --conf", "APP")
	s.AppliesTo(1, slices.Concat(account, keys, []string{"--nsc-store", s.Path("creds")})...)
	s.AppliesTo(0, slices.Concat(account, keys, s.Hint("name it with (--nsc-store)", s.Path("stores")))...)

	s.AppliesTo(2, slices.Concat([]string{"--nsc", "typo/APP"}, keys, store)...)
	named := s.Hint(`must be one of (\w+),(?s:.*)name it: (--nsc) OPERATOR(/\w+)`)
	s.AppliesTo(0, slices.Concat([]string{named[1], named[0] + named[2]}, keys, store)...)

	s.Edit("shop.yaml", "profiles:", "accounts: [main, acme]\nprofiles:")
	s.AppliesTo(3, slices.Concat([]string{"--nsc", "ACME"}, keys, store)...)
	s.AppliesTo(0, slices.Concat(s.Hint("(--nsc) names the account for the first one, main", "APP"), keys, store)...)
	s.Works("ann")

	s.Write("shop.yaml", rig.HintedPolicy)
	s.AppliesTo(3, slices.Concat(account, store, []string{"--nsc-keys", s.Path("none")})...)
	s.AppliesTo(0, slices.Concat(account, store, s.Hint("name the key store that has it with (--nsc-keys)", s.Path("keys")))...)
	s.Works("ann")
}

func followMissingSeeds(s *rig.HintSite) {
	natstest.OK(s, os.Remove(s.SeedOf("accounts/APP/users/web.ann.jwt")))
	natstest.OK(s, os.Remove(s.Path("creds/web.ann.creds")))
	s.Applies(3)
	s.Applies(0, s.Hint(`replace it: (--renew \S+)`)...)
	s.LockedOut("ann")
	s.Works("ann")

	system := s.SeedOf("accounts/SYS/SYS.jwt")
	natstest.OK(s, os.Rename(system, s.Path("system.nk")))
	s.Applies(3, "--renew", "web.ann")
	s.Applies(0, s.Hint("skip the servers with (--offline)", "--renew", "web.ann")...)
	s.Hint("run apply again with --server URL")
	natstest.OK(s, os.Rename(s.Path("system.nk"), system))
	s.Applies(0)
	s.LockedOut("ann")
	s.Works("ann")
}

func followLostRecords(s *rig.HintSite) {
	for _, lost := range []string{"shop/policy.yaml", "shop/record.json", "shop"} {
		s.Log("lost:", lost)
		natstest.OK(s, os.RemoveAll(s.Path("stores/test/cotalctl/APP/"+lost)))
		s.Applies(3)
		s.Applies(0, s.Hint(`(--force) replaces the .*, which locks \w+ users out`)...)
		s.LockedOut("ann")
		s.Works("ann")
	}
}

func followUnreachedServers(s *rig.HintSite) {
	s.Applies(3, "--offline", "--servers", "1", "--renew", "web.ann")
	s.Hint("run apply again with --server$")
	s.Applies(0, "--servers", "1")
	s.LockedOut("ann")
	s.Works("ann")

	second := natstest.Must(os.ReadFile(s.Path("nats.conf")))(s)
	elsewhere := strings.NewReplacer(s.Path("js"), s.Path("js2"), s.Path("resolver"), s.Path("resolver2"))
	gone := natstest.StartConfigured(s, s.Write("second.conf", elsewhere.Replace(string(second))))
	s.Run(0, slices.Concat([]string{"apply", s.Path("shop.yaml"), "--yes", "--out", s.Path("creds"), "--server", s.URL + "," + gone.ClientURL()}, s.Flags)...)
	gone.Shutdown()
	s.Applies(3, "--renew", "web.ann")
	s.Applies(0, s.Hint(`run apply with (--forget-server [^\s;]+)`)...)
	s.LockedOut("ann")
	s.Works("ann")
}

func followSign(s *rig.HintSite) {
	natstest.OK(s, os.Rename(s.SeedOf("test.jwt"), s.Path("operator.nk")))
	s.Works("bob")
	s.Edit("shop.yaml", "bob", "cat")
	s.Applies(3)
	s.Run(0, s.Hint(`run: cotalctl (sign \S+ --key) operator.nk; then run the same apply again`, s.Path("operator.nk"), "--yes")...)
	s.Hint("then run the same cotalctl apply again")
	s.Applies(0)
	s.LockedOut("bob")
	s.Works("cat")
}
