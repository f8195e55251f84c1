package root_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestEveryCommandWithServerHasARow(t *testing.T) {
	t.Parallel()
	var commands []string
	for _, node := range natstest.Must(kong.New(&root.CLI{}))(t).Model.Leaves(false) {
		has := func(name string) bool {
			return slices.ContainsFunc(node.Flags, func(f *kong.Flag) bool { return f.Name == name })
		}
		if !has("server") {
			continue
		}
		name := node.Name
		if node.Parent.Parent != nil {
			name = node.Parent.Name + " " + name
		}
		commands = append(commands, name)
		for flag := range strings.FieldsSeq("context tlsca tlscert tlskey tlsfirst") {
			if !has(flag) {
				t.Errorf("%s lacks --%s: embed flags.ConnectionFlags", name, flag)
			}
		}
		if want := rig.Reaching[name].Looks == rig.AtAll; has("remember") != want {
			t.Errorf("%s has --remember: got %t, want %t", name, !want, want)
		}
	}
	slices.Sort(commands)
	if diff := cmp.Diff(commands, sorted.Keys(rig.Reaching)); diff != "" {
		t.Errorf("rows (-commands +table):\n%s", diff)
	}
}
