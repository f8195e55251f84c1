package conf

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

const threeAccounts = "accounts {A: {users: [{user: app, password: pw}]}, B: {}, C: {}}\n"

// A run that renames the policy's first account changes no configuration. Version 0.4 then left the old name in the record.
func TestRenamedAccountKeepsItsPlace(t *testing.T) {
	const record = "cotalctl/shop/" + recordFile
	for _, further := range []string{"", ", b"} {
		renamed := "accounts: [second" + further + "]\n" + alice
		checks := map[string]func(*fixture){
			"it needs no --account": func(f *fixture) { f.equal(f.plan(renamed).Pending(), false) },
			"it cannot move":        func(f *fixture) { f.refused("is in account A", renamed, inAccount("C")) },
			"a move needs --force": func(f *fixture) {
				f.says(f.plan("accounts: [c, a]\n"+alice), "moves from account second to c")
			},
			"a neighbor sees it": func(f *fixture) {
				for account, clashes := range map[string]bool{"A": true, "C": false} {
					plan, err := f.try("policy: other\n"+web+"users: {web: [bob]}\n", inAccount(account), planOnly)
					f.check(err)
					f.equal(strings.Contains(fmt.Sprint(plan.Lines()), "shares the inbox"), clashes)
				}
			},
		}
		for name, check := range checks {
			t.Run(name+further, func(t *testing.T) {
				f := running(t, threeAccounts)
				f.apply("accounts: [first"+further+"]\n"+alice, inAccount("A"))
				stale := f.read(record)
				f.apply(renamed, inAccount("A"))
				check(f)
				f.matches(f.read(record), `"second": "A"`)
				f.check(target.State{Home: f.path("cotalctl"), Policy: "shop"}.Settle())
				f.write(record, stale)
				check(f)
			})
		}
	}
}

// A killed move leaves the record ahead of the applied policy, which looks like a rename.
func TestKilledMoveIsNoRename(t *testing.T) {
	const before = "accounts: [a, b]\n" + alice
	killed := errors.New("killed")
	for last := 1; ; last++ {
		f := running(t, threeAccounts)
		f.apply(before)
		steps := 0
		_, err := f.try("accounts: [c, b]\n"+alice, forced, atSteps(func(string) error {
			steps++
			if steps == last {
				return killed
			}
			return nil
		}))
		f.matches(f.plan(before).Target, `^accounts A\b`)
		if !errors.Is(err, killed) {
			f.check(err)
			return
		}
	}
}
