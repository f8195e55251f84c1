//go:build integration && long && unix

package processes

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestLongStandbyStartsWhilePlaneIsSilent starts a standby at about the time at which the plane gives up its silent server, and cancels the
// reads of all calls. A copy that is then told that its secret is retired exits for good.
func TestLongStandbyStartsWhilePlaneIsSilent(t *testing.T) {
	t.Parallel()
	const watched = 30 * time.Second
	late := 9*time.Second + time.Duration(rand.New(rand.NewPCG(tier.Seed(), 0)).Int64N(int64(2*time.Second)))
	c := newCotalSpace(t, setup{servers: 3, peerServer: 1})
	var urls []string
	for _, s := range c.servers {
		urls = append(urls, s.URL())
	}
	all := strings.Join(urls, ",")
	c.Await(`"msg":"ready"`, c.spawn("plane evictor --server "+all).Output)
	plane := c.spawn("plane serve --exchange " + c.exchange + " --server " + urls[0]) // it learns of the others from that one
	c.Await(`^http://`, plane.Output)
	c.Run("cotalctl services secret -o services.secret")
	probes := map[string]string{}
	startCopy := func(name string) func() string {
		probes[name] = freeAddress(t)
		started := c.spawn("services serve --secret services.secret --plane " + c.Exchange + " --server " + all + " --metrics " + probes[name])
		c.eventually(func(context.Context) error {
			_, err := readiness(probes[name])
			if strings.Contains(started.Output(), "cotalctl: error") {
				return nil // wantRunning reports it
			}
			return err
		})
		return started.Output
	}
	wantRunning := func() {
		for name, address := range probes {
			_, err := readiness(address)
			if err != nil {
				t.Fatalf("a copy has ended, %s: %v", name, err)
			}
		}
	}
	c.Await(`"msg":"working"`, startCopy("the working one"))
	ann := c.peer("")
	read := func(ctx context.Context) error {
		wantRunning()
		_, err := ann.Read(ctx, ep.Query{Of: ep.OfPeers})
		return err
	}
	c.eventually(read)

	c.servers[0].Freeze()
	time.Sleep(late) // this is the fault itself
	startCopy("the standby")
	since := c.startStopwatch()
	for pace := time.Tick(pollEvery); since.elapsed() < watched; <-pace {
		wantRunning()
	}
	c.Await(`"msg":"restarting"`, plane.Output) // or the fault has missed it
	c.servers[0].Thaw()
	since = c.startStopwatch()
	for name, address := range probes {
		violation := c.becomesReady(name, address, since)
		if violation != "" {
			t.Errorf("%s: %s", name, violation)
		}
	}
	c.eventually(read)
	wantRunning()
}
