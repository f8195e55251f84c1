package root_test

import (
	"maps"
	"testing"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/mint/fixtures"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

// TestFloorsOfEveryAccount checks that the required max_control_line covers a profile's credentials in all accounts, not only in its home
// account.
func TestFloorsOfEveryAccount(t *testing.T) {
	t.Parallel()
	c, err := matrix.Embedded("cotal-v0.5")
	natstest.OK(t, err)
	split, ok := c.Topology("split")
	if !ok {
		t.Fatal("the contract has no topology of several accounts")
	}
	floors, err := space.FloorsFor(t.TempDir(), c, split)
	set, setErr := fixtures.Build(c)
	if err != nil || setErr != nil || floors.ControlLine != set.RequiredControlLine() || floors.ControlLine <= contract.DefaultMargin {
		t.Fatalf("floor of the contract, got %d, %v, %v, want what its fixtures ask for", floors.ControlLine, err, setErr)
	}
	c.Fixtures = nil               // without fixtures, the floor comes from sample parameters
	const profile = "timer-writer" // this profile's durable is in the other account
	maps.DeleteFunc(c.Profiles, func(name string, _ *contract.Profile) bool { return name != profile })
	home := 0
	err = compile.EachSample(c, split, func(p *contract.Profile, scope *compile.Scope, err error) error {
		if err != nil {
			return err
		}
		set, err := compile.Compile(scope, "")
		if err != nil {
			return err
		}
		doc, err := credential.Document(c, set, p, scope)
		if err != nil {
			return err
		}
		home = max(home, doc.ConnectBytes)
		return nil
	})
	if err != nil || home == 0 {
		t.Fatalf("the largest CONNECT at home is %d bytes, %v", home, err)
	}
	floors, err = space.FloorsFor(t.TempDir(), c, split)
	natstest.OK(t, err)
	if floors.ControlLine <= home+c.Broker.Margin {
		t.Errorf("floor, got %d, want more than %d, which the home account alone asks for", floors.ControlLine, home+c.Broker.Margin)
	}
}
