//go:build integration && unix

package issuers

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
)

// TestKilledRenewalConverges kills a revocation after each write of its renewal. The rescue credential is due too.
func TestKilledRenewalConverges(t *testing.T) {
	t.Parallel()
	dir, _ := rig.Provisioned(t, "main")
	alice := filepath.Join(filepath.Dir(dir), "alice.creds") // the file that killable revokes
	natstest.OK(t, os.Rename(rig.MintAgent(t, dir, "alice"), alice))
	rig.Visit(t, dir, func(_ *keydir.Dir, url string) {
		const days = 1000
		rig.AgeSystem(t, dir, days, url)
		events := rig.Child(t, "revoke", dir, 0)
		events = events[:slices.Index(events, "planned")]
		if !slices.Contains(events, "file rescue.creds") || !slices.Contains(events, "file creds/claims-pusher.creds") {
			t.Fatalf("the renewal wrote only %q", events)
		}
		for at, event := range events {
			t.Log("killed after", event)
			rig.AgeSystem(t, dir, days, url)
			rig.Child(t, "revoke", dir, at+1)
			rig.Command(t, 0, "revoke", alice, "--dir", dir)
			rig.WantRenewed(t, dir, url)
			rig.Command(t, 0, "doctor", "--dir", dir)
		}
		rig.WantRefused(t, url, alice)
	})
}

func TestRenewalInCluster(t *testing.T) {
	t.Parallel()
	site, servers := rig.NewTransferSite(t, "main", 3)
	dir, urls := site.Dir, strings.Split(site.URL, ",")
	mint := func() string {
		file := filepath.Join(t.TempDir(), "web.creds")
		rig.Command(t, 0, "mint", "web", "--dir", dir, "-o", file)
		rig.AwaitAdmitted(t, urls, file)
		return file
	}
	first := mint()
	second := mint()
	pusher := filepath.Join(dir, "creds", "cotalctl-pusher.creds")

	t.Log("After 400 idle days and with one server dead, a revocation shuts its user out of the other two.")
	rig.AgeSystem(t, dir, 400, site.URL)
	servers.StopServer(2)
	rig.Command(t, 0, "revoke", first, "--dir", dir, "--server", site.URL, "--servers", "2")
	rig.WantRefused(t, strings.Join(urls[:2], ","), first)
	rig.WantRenewed(t, dir, urls[1])

	t.Log("The third server gets the renewal from the others.")
	servers.StartServer(2)
	rig.AwaitAdmitted(t, urls, pusher)

	t.Log("Without a rescue credential, the restart of one server is enough.")
	rig.AgeSystem(t, dir, 31, site.URL)
	natstest.OK(t, os.Remove(filepath.Join(dir, "rescue.creds")))
	rig.Command(t, 1, "revoke", second, "--dir", dir, "--server", site.URL)
	user := rig.ConnectWith(t, urls[1], second)
	servers.StopServer(0)
	rig.Command(t, 0, "rotate", "system", "--offline", "--dir", dir)
	servers.StartServer(0)
	rig.AwaitAdmitted(t, urls, pusher)
	rig.WantServed(t, user)
	testspace.AwaitServers(servers)
	rig.Command(t, 0, "revoke", second, "--dir", dir, "--server", site.URL, "--servers", "3")
	rig.WantRefused(t, site.URL, second)
}
