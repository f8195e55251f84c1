//go:build integration

package root_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/matrix"
)

// TestMintEveryProfile mints every profile in each of its accounts and topologies, and logs in with each credential. Sealed profiles and
// those of the system account must be refused.
func TestMintEveryProfile(t *testing.T) {
	t.Parallel()
	c, err := matrix.Embedded("cotal-v0.5")
	natstest.OK(t, err)
	for _, top := range c.Topologies {
		if !tier.Long && !top.Default {
			continue
		}
		t.Run(top.Name, func(t *testing.T) {
			t.Parallel()
			tmp := t.TempDir()
			dir := filepath.Join(tmp, "D")
			rig.Command(t, 0, "provision", "space", "main", "--dir", dir, "--topology", top.Name)
			var files []string
			refused := 0
			for _, p := range sorted.Values(c.Profiles) {
				accounts := compile.Accounts(c, top, p)
				for i, account := range accounts {
					file := filepath.Join(tmp, p.Name+"-"+account+".creds")
					args := []string{"mint", p.Name, "--dir", dir, "-o", file, "--params", paramsFile(t, tmp, c, top, p)}
					if i > 0 {
						args = append(args, "--account", account)
					}
					if p.Trust == contract.TrustSealed || account == contract.SystemAccount {
						rig.Command(t, 3, args...)
						refused++
						continue
					}
					_, stderr := rig.Command(t, 0, args...)
					if got, want := strings.Contains(stderr, "note: "+p.Name+" also has permissions in account"), i == 0 && len(accounts) > 1; got != want {
						t.Errorf("%s of %v: note %t, want %t: %s", p.Name, accounts, got, want, stderr)
					}
					files = append(files, file)
				}
			}
			if refused != 6 || len(files) < len(c.Profiles)-refused {
				t.Errorf("minted %d and refused %d of %d profiles, want 6 refused and the others minted", len(files), refused, len(c.Profiles))
			}
			rig.Visit(t, dir, func(_ *keydir.Dir, url string) {
				for _, file := range files {
					nc, err := natstest.Dial(url, nats.UserCredentials(file), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
					if err != nil {
						t.Errorf("%s: %v", filepath.Base(file), err)
						continue
					}
					nc.Close()
				}
			})
		})
	}
}

// paramsFile writes a profile's full sample parameters, or the minimal ones if the full sample has unused parts.
func paramsFile(t *testing.T, dir string, c *contract.Contract, top *contract.Topology, p *contract.Profile) string {
	t.Helper()
	samples := compile.Samples(c, p, "main", 0)
	full, err := compile.NewScope(c, top, p, samples[0].Input)
	natstest.OK(t, err)
	if _, err := compile.Compile(full, ""); err != nil {
		t.Fatal(err)
	}
	values := samples[0].Input.Values
	if full.Unused() != nil {
		values = samples[1].Input.Values
	}
	delete(values, compile.SpaceParam)
	data, err := json.Marshal(values)
	natstest.OK(t, err)
	path := filepath.Join(dir, fmt.Sprintf("%s.yaml", p.Name))
	natstest.OK(t, os.WriteFile(path, data, 0o600))
	return path
}
