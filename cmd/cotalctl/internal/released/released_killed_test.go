//go:build integration && unix

package released

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// trustOf lists what a directory must never lose: the signing keys, revocations and issued credentials of a space.
func trustOf(dir, name string) (lines []string) {
	d := must.Get(keydir.Open(dir))
	for _, id := range must.Get(d.AccountIDs(name)) {
		a := must.Get(d.Account(name, id))
		lines = slices.Concat(lines, []string{a.Public}, a.Claims.SigningKeys.Keys(), slices.Collect(maps.Keys(a.Claims.Revocations)))
	}
	for _, i := range must.Get(d.Issued(name, time.Unix(0, 0))) {
		lines = append(lines, i.User)
	}
	slices.Sort(lines)
	return lines
}

// The first provision space in the directory of an earlier release stores the contract, and renews the rescue credential.
func TestKilledUpgradeConverges(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ release, archive, dir, space, contract string }{
		{"245399c", "own", "own", "orders", "shop"},
		{"90d63bd0", "own", "own", "orders", "shop"},
		{"1dee6012", "dir", "dir/.cotal", "store", ""},
	} {
		t.Run(tt.release, func(t *testing.T) {
			t.Parallel()
			release := must.Get(filepath.Abs("../../../../testdata/released/" + tt.release))
			unpacked := func(t *testing.T) (dir, contract string) {
				home := t.TempDir()
				must.OK(rig.Untar(filepath.Join(release, tt.archive+".tar.gz"), home))
				if tt.contract != "" {
					contract = filepath.Join(home, tt.contract)
					must.OK(os.CopyFS(contract, os.DirFS(filepath.Join(release, "home", tt.contract))))
				}
				return filepath.Join(home, tt.dir), contract
			}
			dir, contract := unpacked(t)
			want := trustOf(dir, tt.space)
			events := rig.Child(t, "space "+tt.space+" "+contract, dir, 0)
			if contract != "" && !slices.Contains(events, "file spaces/orders/contract.json") {
				t.Fatalf("got %v, want the contract to be stored", events)
			}
			for _, at := range rig.KillPoints(t, events) {
				t.Run(strconv.Itoa(at), func(t *testing.T) {
					t.Parallel()
					dir, contract := unpacked(t)
					rig.Child(t, "space "+tt.space+" "+contract, dir, at)
					if diff := cmp.Diff(want, trustOf(dir, tt.space)); diff != "" {
						t.Errorf("killed after %s (-released +now):\n%s", events[at-1], diff)
					}
					args := []string{"provision", "space", tt.space, "--dir", dir}
					if contract != "" {
						rig.Command(t, 0, append(args, "--contract", contract)...)
						must.OK(os.RemoveAll(contract))
						args = []string{"rotate", "signing-key", "--plan", "--space", tt.space, "--dir", dir} // it needs the stored contract
					}
					rig.Command(t, 0, args...)
					if diff := cmp.Diff(want, trustOf(dir, tt.space)); diff != "" {
						t.Errorf("run again after %s (-released +now):\n%s", events[at-1], diff)
					}
				})
			}
		})
	}
}
