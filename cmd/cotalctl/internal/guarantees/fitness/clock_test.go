//go:build integration

package fitness

import (
	"bytes"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/mintcmd"
	"github.com/cotalctl/cotalctl/internal/cli/spacecmd"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// TestClockThatIsOff checks that commands write nothing, and blame the clock, if it is days off the servers'. Such a clock would make
// rotations and revocations incomplete.
func TestClockThatIsOff(t *testing.T) {
	t.Parallel()
	dir, _ := rig.Provisioned(t, "main")
	alice := rig.MintAgent(t, dir, "alice")
	rig.Visit(t, dir, func(d *keydir.Dir, url string) {
		args := mintcmd.TrustFlags{DirFlag: flags.DirFlag{Dir: dir}, ServerFlags: rig.ServerFlags("")}
		onto := rig.ServerFlags(url)
		for name, cmd := range map[string]interface{ Run(*app.App) error }{
			"rotate signing-key": &mintcmd.RotateSigningKeyCmd{TrustFlags: args},
			"rotate system":      &mintcmd.RotateSystemCmd{TrustFlags: args},
			"revoke":             &mintcmd.RevokeCmd{User: alice, TrustFlags: args},
			"provision space":    &spacecmd.ProvisionSpaceCmd{Name: "other", DirFlag: flags.DirFlag{Dir: dir}, ServerFlags: onto},
			"mint": &mintcmd.MintCmd{Profile: "probe", Space: "main", Out: filepath.Join(t.TempDir(), "x.creds"), ConnectionFlags: onto.ConnectionFlags,
				TimeoutFlag: flags.TimeoutFlag{Timeout: flags.WaitFlag(rig.Patience)}, DirFlag: flags.DirFlag{Dir: dir}},
		} {
			for side, off := range map[string]time.Duration{"ahead of": -72 * time.Hour, "behind": 72 * time.Hour} {
				before := listing(t, dir)
				a := rig.TestApp(rig.Bounded(t))
				a.Now = func() time.Time { return time.Now().Add(off) }
				code := a.Report(cmd.Run(a))
				if got := a.Stderr.(*bytes.Buffer).String(); code != exit.CodeFindings || !strings.Contains(got, "error: server ") ||
					!strings.Contains(got, " "+side+" this clock") || !strings.Contains(got, "hint: correct the clock") {
					t.Errorf("%s, %s: exit %d, %s", name, side, code, got)
				}
				if after := listing(t, dir); after != before {
					t.Errorf("%s, %s: the directory was written to:\n%s\n%s", name, side, before, after)
				}
			}
		}
		rig.Command(t, 0, "rotate", "signing-key", "--dir", dir) // control: with a correct clock it works
	})
}

// TestClockThatRunsBackwards sets the clock back at every read. Each new JWT must still be newer than the one it replaces.
func TestClockThatRunsBackwards(t *testing.T) {
	t.Parallel()
	dir, _ := rig.Provisioned(t, "main")
	alice := rig.MintAgent(t, dir, "alice")
	var looks atomic.Int64
	rig.Visit(t, dir, func(d *keydir.Dir, url string) {
		args := mintcmd.TrustFlags{DirFlag: flags.DirFlag{Dir: dir}, ServerFlags: rig.ServerFlags("")}
		for name, cmd := range map[string]interface{ Run(*app.App) error }{
			"rotate signing-key": &mintcmd.RotateSigningKeyCmd{TrustFlags: args},
			"revoke":             &mintcmd.RevokeCmd{User: alice, TrustFlags: args},
			"provision space":    &spacecmd.ProvisionSpaceCmd{Name: "main", DirFlag: flags.DirFlag{Dir: dir}, ServerFlags: args.ServerFlags},
		} {
			a := rig.TestApp(rig.Bounded(t))
			a.Now = func() time.Time { return time.Now().Add(-time.Duration(looks.Add(1)) * 10 * time.Millisecond) }
			if code := a.Report(cmd.Run(a)); code != exit.CodeClean {
				t.Errorf("%s: exit %d, %s", name, code, a.Stderr)
			}
		}
		rig.WantRefused(t, url, alice)
		rig.ConnectWith(t, url, rig.MintAgent(t, dir, "bob")).Close()
	})
	if looks.Load() < 10 {
		t.Errorf("the clock was read %d times, want at least 10", looks.Load())
	}
}
