//go:build integration && unix

package root

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
)

// wantRenewed checks that no system credential is due, and that the server admits them all.
func wantRenewed(t *testing.T, dir, url string) {
	t.Helper()
	if creds, rescue := natstest.Must(keydir.Open(dir))(t).SystemDue(time.Now()); creds || rescue {
		t.Errorf("still due: creds/ %v, rescue.creds %v", creds, rescue)
	}
	for _, file := range append(natstest.Must(filepath.Glob(filepath.Join(dir, "creds", "*.creds")))(t), filepath.Join(dir, "rescue.creds")) {
		connectWith(t, url, file).Close()
	}
}

// TestKilledRenewalConverges kills a revocation after each write of its renewal. The rescue credential is due too.
func TestKilledRenewalConverges(t *testing.T) {
	t.Parallel()
	dir, _ := provisioned(t, "main")
	alice := filepath.Join(filepath.Dir(dir), "alice.creds") // the file that killable revokes
	natstest.OK(t, os.Rename(mintAgent(t, dir, "alice"), alice))
	visit(t, dir, func(_ *keydir.Dir, url string) {
		const days = 1000
		ageSystem(t, dir, days, url)
		events := child(t, "revoke", dir, 0)
		events = events[:slices.Index(events, "planned")]
		if !slices.Contains(events, "file rescue.creds") || !slices.Contains(events, "file creds/claims-pusher.creds") {
			t.Fatalf("the renewal wrote only %q", events)
		}
		for at, event := range events {
			t.Log("killed after", event)
			ageSystem(t, dir, days, url)
			child(t, "revoke", dir, at+1)
			command(t, 0, "revoke", alice, "--dir", dir)
			wantRenewed(t, dir, url)
			command(t, 0, "doctor", "--dir", dir)
		}
		wantRefused(t, url, alice)
	})
}

// awaitAdmitted waits until each of the servers admits a credential.
func awaitAdmitted(t testing.TB, urls []string, file string) {
	t.Helper()
	options, _, err := connect.File(file)
	natstest.OK(t, err)
	for _, url := range urls {
		natstest.Await(t, func() string {
			nc, err := natstest.Dial(url, append(options, nats.IgnoreDiscoveredServers(), connect.Quiet())...)
			if err != nil {
				return fmt.Sprintf("%s at %s: %v", filepath.Base(file), url, err)
			}
			nc.Close()
			return ""
		})
	}
}

func TestRenewalInCluster(t *testing.T) {
	t.Parallel()
	site, servers := newTransferSite(t, "main", 3)
	dir, urls := site.dir, strings.Split(site.url, ",")
	mint := func() string {
		file := filepath.Join(t.TempDir(), "web.creds")
		command(t, 0, "mint", "web", "--dir", dir, "-o", file)
		awaitAdmitted(t, urls, file)
		return file
	}
	first, second := mint(), mint()
	pusher := filepath.Join(dir, "creds", "cotalctl-pusher.creds")

	t.Log("After 400 idle days and with one server dead, a revocation shuts its user out of the other two.")
	ageSystem(t, dir, 400, site.url)
	servers.StopServer(2)
	command(t, 0, "revoke", first, "--dir", dir, "--server", site.url, "--servers", "2")
	wantRefused(t, strings.Join(urls[:2], ","), first)
	wantRenewed(t, dir, urls[1])

	t.Log("The third server gets the renewal from the others.")
	servers.StartServer(2)
	awaitAdmitted(t, urls, pusher)

	t.Log("Without a rescue credential, the restart of one server is enough.")
	ageSystem(t, dir, 31, site.url)
	natstest.OK(t, os.Remove(filepath.Join(dir, "rescue.creds")))
	command(t, 1, "revoke", second, "--dir", dir, "--server", site.url)
	user := connectWith(t, urls[1], second)
	servers.StopServer(0)
	command(t, 0, "rotate", "system", "--offline", "--dir", dir)
	servers.StartServer(0)
	awaitAdmitted(t, urls, pusher)
	wantServed(t, user)
	testspace.AwaitServers(servers)
	command(t, 0, "revoke", second, "--dir", dir, "--server", site.url, "--servers", "3")
	wantRefused(t, site.url, second)
}
