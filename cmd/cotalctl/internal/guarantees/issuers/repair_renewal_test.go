//go:build integration && unix

package issuers

import (
	"crypto/rand"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A renewal drops the key of a credential for repairs, once that has ended even for a server with a slow clock.
func TestRenewalDropsTheKeyOfARepair(t *testing.T) {
	t.Parallel()
	dir, _ := rig.Provisioned(t, "main")
	file := filepath.Join(t.TempDir(), "repair.creds")
	rig.Visit(t, dir, func(_ *keydir.Dir, url string) {
		rig.Command(t, 0, "mint", "--repair", "servers", "--dir", dir, "-o", file)
		rig.ConnectWith(t, url, file) // under a contract, a stray system user would fail D019
		rig.Command(t, 0, "doctor", "--dir", dir)
	})
	user, _ := parsedCreds(t, file)
	end := time.Unix(user.Expires, 0)
	if left := time.Until(end); left > 15*time.Minute+time.Second || left < 15*time.Minute-2*rig.Patience {
		t.Errorf("the credential lasts for %s, want 15 minutes", left)
	}
	d := natstest.Must(keydir.Open(dir))(t)
	defer natstest.Must(d.Lock(rig.Bounded(t)))(t)()
	for after, want := range map[time.Duration]bool{-time.Minute: true, 48 * time.Hour: false} {
		renewal := natstest.Must(d.DraftRenewal(nil, end.Add(after), rand.Reader))(t)
		system := natstest.Must(jwt.DecodeAccountClaims(renewal.JWT))(t)
		if got := system.SigningKeys.Contains(user.Issuer); got != want {
			t.Errorf("a renewal %s after its end keeps the key: got %t, want %t", after, got, want)
		}
	}
}
