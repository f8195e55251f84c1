package conf

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

const (
	threeAccounts = "accounts {A: {users: [{user: app, password: pw}]}, B: {}, C: {}}\n"
	shopRecord    = "cotalctl/shop/" + recordFile
)

func inAccounts(names string) string { return "accounts: [" + names + "]\n" + alice }

// afterEachStep applies a policy to account A, and kills the run of the next one after each of its steps, and at last not at all.
func afterEachStep(t *testing.T, before, next string, with option, check func(*fixture)) {
	killed := errors.New("killed")
	err := killed
	for last := 1; errors.Is(err, killed); last++ {
		f := running(t, threeAccounts)
		f.apply(before, inAccount("A"))
		steps := 0
		_, err = f.try(next, with, atSteps(func(string) error {
			steps++
			if steps == last {
				return killed
			}
			return nil
		}))
		check(f)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// plansInA wants the policy's first account to be A, without --account and --force.
func (f *fixture) plansInA(policy string) {
	f.Helper()
	plan := f.plan(policy)
	f.matches(plan.Target, `\bA(,| of)`)
	f.equal(len(plan.With(apply.Widens)), 0)
}

// seesMove wants a move out of account A to need --force.
func (f *fixture) seesMove() {
	f.Helper()
	plan, err := f.try(inAccounts("other, a"), inAccount("C"), planOnly)
	f.check(err)
	f.says(plan, `moves from account \w+ to other`)
}

// seesClash wants another policy to clash in account A alone.
func (f *fixture) seesClash() {
	f.Helper()
	for account, clashes := range map[string]bool{"A": true, "C": false} {
		plan, err := f.try("policy: other\n"+web+"users: {web: [bob]}\n", inAccount(account), planOnly)
		f.check(err)
		f.equal(strings.Contains(fmt.Sprint(plan.Lines()), "shares the inbox"), clashes)
	}
}

func TestRenamedAccountKeepsItsPlace(t *testing.T) {
	t.Parallel()
	for _, names := range [][2]string{{"first", "second"}, {"first, b", "second, b"}, {"c, b", "a, b"}} {
		before := inAccounts(names[0])
		for _, andUsers := range []string{"alice", "alice, carol"} { // the first changes no configuration
			next := strings.Replace(inAccounts(names[1]), "alice", andUsers, 1)
			t.Run(names[1]+" with "+andUsers, func(t *testing.T) {
				afterEachStep(t, before, next, inAccount("A"), func(f *fixture) {
					f.plansInA(before)
					f.seesMove()
					f.seesClash()
					f.apply(next, inAccount("A"))
					f.plansInA(next)
					f.refused("is in account A", next, inAccount("C"))
				})
				afterEachStep(t, before, next, inAccount("A"), func(f *fixture) {
					f.apply(before)
					f.refused("is in account A", before, inAccount("C"))
				})
			})
		}
	}
}

func TestKilledMoveIsNoRename(t *testing.T) {
	t.Parallel()
	afterEachStep(t, inAccounts("a, b"), inAccounts("c, b"), forced, func(f *fixture) {
		f.matches(f.plan(inAccounts("a, b")).Target, `^accounts A\b`)
	})
}

func TestFormerNameCanMeanAnotherAccount(t *testing.T) {
	t.Parallel()
	f := running(t, threeAccounts)
	f.apply(inAccounts("c"), inAccount("A"))
	f.apply(inAccounts("second"))
	f.matches(f.plan(inAccounts("second, c")).Target, `^accounts C, A\b`)
	f.says(f.plan(inAccounts("c, a")), "moves from account second to c")
	f.matches(f.plan(inAccounts("b, c")).Target, `^accounts B, C\b`)

	older := f.read(shopRecord)
	f.apply(inAccounts("c, b"), inAccount("C"), forced)
	f.write(shopRecord, older)
	f.matches(f.plan(inAccounts("c, b")).Target, `^accounts B, C\b`)
}

func TestAccountThatIsNotOnRecord(t *testing.T) {
	t.Parallel()
	for _, further := range []string{"", ", b"} {
		f := running(t, threeAccounts)
		f.apply(inAccounts("first"+further), inAccount("A"))
		stale := f.read(shopRecord)
		f.apply(inAccounts("second"+further), inAccount("A"))
		f.write(shopRecord, stale) // as version 0.4 leaves it
		f.seesMove()
		f.seesClash()
		f.check(target.State{Home: f.path("cotalctl"), Policy: "shop"}.Settle()) // the command does this, not the target
		f.plansInA(inAccounts("second, b"))
		f.plansInA(inAccounts("first" + further))
		f.refused("is in account A", inAccounts("second, b"), inAccount("C"))
		f.check(os.Remove(f.path(shopRecord)))
		f.seesMove()
	}
}
