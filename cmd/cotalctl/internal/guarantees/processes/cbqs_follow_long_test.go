//go:build integration && long && unix

package processes

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestCBQSFollowNotesAStall(t *testing.T) {
	withCBQSUsers(t, map[string]func(*cbqsUser){"once": func(u *cbqsUser) {
		u.append(0, 3, 10)
		u.run(0, "group create --max-in-flight 1")
		other, leases := u.lease(0, 1, 1)
		var out natstest.Log
		follower := u.start("consume --group 1 --follow", &out)
		const note = "the group is stalled; records that wait: 2: Backpressure"
		follower.stderr.Await(u, note)
		time.Sleep(6 * time.Second) // it asks every 5 s, and no event shows that it has asked and kept silent
		natstest.Must(other.Do(u.Context(), &cbqs.Ack{Lease: leases[0]}))(u)
		out.Await(u, "3\t")
		natstest.OK(u, follower.Process.Signal(os.Interrupt))
		follower.exits(0)
		u.hasOnce(out.String(), 2, 3)
		if n := strings.Count(follower.stderr.String(), note); n != 1 {
			u.Errorf("it has noted the stall %d times", n)
		}
	}})
}
