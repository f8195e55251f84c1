//go:build integration && unix

package changes

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
)

var transferSuite = guarantee.Suite[transferHarness]{
	Name: "4 honest runs",
	Checks: []guarantee.Check[transferHarness]{
		{Name: "plan", Run: transferPlanChangesNothing},
		{Name: "plan of a killed run", Run: transferPlanAfterKill},

		{Name: "no room", Run: transferNoRoom},
		{Name: "account limits", Run: transferAccountLimits},
		{Name: "too many replicas", Run: transferTooManyReplicas},
		{Name: "replicas of a durable", Run: transferDurableReplicas},
		{Name: "unfit server", Run: transferUnfitServer},
		{Name: "placement", Run: transferPlacement},
		{Name: "memory resolver", Run: transferMemoryResolver},
		{Name: "logins afterwards", Run: transferLoginsAfterwards},
		{Name: "server limits", Run: transferServerLimits},
		{Name: "max_payload", Run: transferMaxPayload},
		{Name: "max_connections", Run: transferMaxConnections},
		{Name: "listeners", Run: transferListeners},
		{Name: "new directory", Run: transferNewDirectory},
		{Name: "second MQTT callout", Run: transferSecondSentinel},
		{Name: "wrong URL", Run: transferWrongURL, NotApplicable: guarantee.ByPath{"restore": "it does not redirect clients"}},

		{Name: "name is taken", Run: transferNameIsTaken},
		{Name: "target has messages", Run: transferOverMessages},
		{Name: "account already served", Run: transferAccountIsServed},
		{Name: "outdated directory", Run: transferOutdatedDirectory},
		{Name: "late message", Run: transferLateMessage, NotApplicable: guarantee.ByPath{"move": "it refuses a target with the space"}},
		{Name: "repeated run", Run: transferRepeated},
		{Name: "two runs at once", Run: transferTwoAtOnce},

		{Name: "killed run", Run: transferKilled},
		{Name: "killed with little room", Run: transferKilledWithLittleRoom},
		{Name: "lost connection", Run: transferLostConnection},
		{Name: "store lost midway", Run: transferLostStore},
		{Name: "undo", Run: transferUndo},
		{Name: "killed when open", Run: transferKilledWhenOpen},
	},
}

func TestTransfer(t *testing.T) { transferSuite.Run(t, transferPaths) }

func TestTransferPage(t *testing.T) {
	guarantee.CheckPage(t, "Transfers", transferPaths, transferSuite)
}
