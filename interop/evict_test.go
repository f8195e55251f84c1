package interop

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/calloutserver"
)

// TestEvictLogins shows that each release either evicts a login or refuses, and never overlooks it.
func TestEvictLogins(t *testing.T) {
	for _, version := range supported {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			program := must(binaries.Release(binaries.ServerPackage, version))(t)
			want, wantErr := 1, error(nil)
			if slices.Contains([]string{"2.12.0", "2.12.15", "2.14.0", "2.15.0"}, version) {
				want, wantErr = 0, evict.ErrUntagged
			}
			for _, operatorMode := range []bool{true, false} {
				site := calloutserver.New(operatorMode, "shop", "one", "app")
				url := serve(t, program, fmt.Sprintf("%s\njetstream {store_dir: %q}\n", site.Config, t.TempDir()))
				mintLimits(t, site, url)
				system := connectAs(t, url, site.System)
				e, err := evict.New(evict.Config{Observer: system, Kicker: system, Accounts: []string{site.Keys.Accounts["app"].Account},
					Wait: time.Millisecond, Timeout: patience})
				if err != nil {
					t.Fatal(err)
				}
				if n, err := e.Evict(t.Context(), "web.alice"); n != 0 || err != nil {
					t.Errorf("operator mode %t, before the login: got %d, %v", operatorMode, n, err)
				}
				conn, err := site.Login(url, "none", nats.NoReconnect())
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(conn.Close)
				if n, err := e.Evict(t.Context(), "web.alice"); n != want || !errors.Is(err, wantErr) {
					t.Errorf("operator mode %t: got %d, %v, want %d, %v", operatorMode, n, err, want, wantErr)
				}
			}
		})
	}
}
