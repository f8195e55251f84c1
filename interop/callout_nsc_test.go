package interop

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func testCalloutNsc(t *testing.T, built programs) {
	s := newNscStore(t, built)
	before := s.traffic(t, s.others)
	const logins = "logins: shop\ncontract: shop.yaml\nissuers: {site: {bearers: [{name: alice, sha256: %x}]}}\n" +
		"rules: [{id: WEB, issuer: site, profile: web}]\n"
	check(t, os.WriteFile(filepath.Join(s.home, "logins.yaml"), fmt.Appendf(nil, logins, sha256.Sum256([]byte("token"))), 0o600))
	check(t, os.WriteFile(filepath.Join(s.home, "shop.yaml"), []byte("policy: shop\nprofiles: {web: {publish: a}}\n"), 0o600))
	s.apply(t, 0, "--yes")
	provision := func(flags, want string) {
		out := s.call(t, s.program, 0, "callout provision logins.yaml --nsc SHOP "+flags)
		equal(t, want+" in "+out, strings.Contains(out, want), true)
	}
	for n, flags := range []string{"--yes", "--yes --rotate"} {
		provision(flags, "are applied on")
		equal(t, "valid JWTs", strings.Count(s.nsc(t, "validate -A"), "No issues found"), 8)
		equal(t, "what the others can do", s.traffic(t, s.others), before)
		s.nsc(t, fmt.Sprint("edit account SHOP_CALLOUT --disallow-bearer --conns ", 500+n)) // nsc clears --disallow-bearer unless it is repeated
		s.nsc(t, "push -A")
		provision("--plan", "nothing to write")
		equal(t, "apply has nothing to do", strings.Contains(s.apply(t, 0, "--plan"), "nothing to do"), true)
	}
}
