//go:build integration

package root_test

import (
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
)

// The nightly apply --stored must not undo the apply of a merge.
func TestOvertakenApplyStored(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	const narrow = "profiles: {web: {publish: kept}}\n"
	p.Apply(0, "profiles: {web: {publish: [kept, dropped]}}\n", "--yes")
	a := app.New(nil, strings.NewReader(""), io.Discard, io.Discard)
	defer a.Close()
	a.Ctx = rig.Overtaken{Context: a.Ctx, Other: sync.OnceFunc(func() { p.Apply(0, narrow, "--yes") })}
	stored := []string{"apply", "--stored", "--yes", "--dir", p.Dir, "--out", p.Out(), "--timeout", rig.Patience.String()}
	if err := must.Get(kong.Must(&root.CLI{}).Parse(stored)).Run(a); err == nil || jobs.CodeOf(err) != 3 {
		t.Errorf("got %v, want exit code 3", err)
	}
	rig.Command(t, 0, stored...)
	p.Apply(0, narrow, "--plan", "nothing to do")

	p.Check(os.WriteFile(p.Dir+".yaml", []byte("\ufeffpolicy: shop\r\nprofiles: {web: {publish: other}}\r\n"), 0o600)) // as Windows saves it
	rig.Command(t, 0, append([]string{"apply", p.Dir + ".yaml"}, stored[2:]...)...)
	rig.Command(t, 0, stored...)
}
