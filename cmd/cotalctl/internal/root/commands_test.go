package root

import (
	"testing"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestOtherCommands(t *testing.T) {
	t.Parallel()
	commands := func(args ...string) []*kong.Node {
		parser, err := kong.New(commandsFor(args))
		natstest.OK(t, err)
		return parser.Model.Children
	}
	if got := commands("mint", "agent"); len(got) != 1 || got[0].Name != "mint" {
		t.Errorf("mint: got %d commands, want that one alone", len(got))
	}
	all := len(commands())
	for _, first := range []string{"help", "man", "complete", "--help", "mnit"} {
		if got := len(commands(first, "mint")); got != all || all < 20 {
			t.Errorf("%s: got %d commands, want all %d", first, got, all)
		}
	}
}
