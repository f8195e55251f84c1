//go:build integration && unix

package rig

import (
	"crypto/rand"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// AgeSystem replaces a directory's system credentials with ones that were minted some days ago. With a URL, it updates that server too.
// Like any rotation, it removes a policy's keys from the system account.
func AgeSystem(t testing.TB, dir string, days int, url string) {
	t.Helper()
	then := time.Now().AddDate(0, 0, -days)
	env := &space.Env{Context: t.Context(), Now: func() time.Time { return then }, Rand: rand.Reader, Notes: io.Discard}
	d := natstest.Must(keydir.Open(dir))(t)
	defer natstest.Must(d.Lock(Bounded(t)))(t)()
	if d.Guest() {
		keydir.Widen(d, natstest.Must(d.ListCreds(""))(t)[0], "unused") // makes creds/ due
		natstest.OK(t, d.RenewGuest(then, rand.Reader))
		return
	}
	name := natstest.Must(d.Spaces())(t)[0]
	contract, topology, err := record.Choice{}.Load(natstest.Must(record.Read(dir, name))(t))
	natstest.OK(t, err)
	push := func() {
		if url != "" {
			nc := ConnectWith(t, url, d.Rescuers()[0].Path)
			defer nc.Close()
			natstest.OK(t, (&accounts.Link{Pusher: nc, Rescue: true}).Push(Bounded(t), natstest.Must(d.SystemJWT())(t)))
		}
	}
	natstest.OK(t, d.StageSystem(keydir.Options{Now: then, Rand: rand.Reader, MintSystem: env.MintSystem(contract, topology, name)}))
	push()
	natstest.OK(t, d.AdoptSystem())
	if url != "" { // the push does not wait for a server that answers late
		AwaitAdmitted(t, strings.Split(url, ","), d.Rescuers()[0].Path)
	}
	natstest.OK(t, d.DropSystem(then))
	push()
	natstest.OK(t, d.EndSystem())
	_, _, err = d.WriteServerConfig(d.ConfigOptions())
	natstest.OK(t, err)
}

// WantRenewed checks that no system credential is due, and that the server admits them all.
func WantRenewed(t *testing.T, dir, url string) {
	t.Helper()
	if creds, rescue := natstest.Must(keydir.Open(dir))(t).SystemDue(time.Now()); creds || rescue {
		t.Errorf("still due: creds/ %v, rescue.creds %v", creds, rescue)
	}
	for _, file := range append(natstest.Must(filepath.Glob(filepath.Join(dir, "creds", "*.creds")))(t), filepath.Join(dir, "rescue.creds")) {
		ConnectWith(t, url, file).Close()
	}
}

// AwaitAdmitted waits until each of the servers admits a credential.
func AwaitAdmitted(t testing.TB, urls []string, file string) {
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
