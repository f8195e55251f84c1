//go:build integration && unix

package rows

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login"
)

// verdict checks the row with the timeout of a real login, and returns the refusal reason or "".
func verdict(r *Reader) string {
	ctx, cancel := context.WithTimeout(context.Background(), 1200*time.Millisecond)
	defer cancel()
	return reasonOf(r.Check(ctx, []login.Need{{Ref: login.Ref{Key: "alice"}, Bucket: "b", Where: isActive}}, time.Now()))
}

func awaitVerdict(t *testing.T, r *Reader, want string) {
	t.Helper()
	natstest.Await(t, func() string {
		if got := verdict(r); got != want {
			return "got " + got + ", want " + want
		}
		return ""
	})
}

func TestLongLeaderStallsAndThaws(t *testing.T) {
	fleet, ctx := natstest.StartProcesses(t, 3), t.Context()
	user := fleet.Account.User(t, jwt.Permissions{})
	js := must.Get(natstest.LegacyJetStream(fleet.All()[0].Connect(t, user)))
	must.Get(js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "b", Replicas: 3}))
	leader := fleet.Server(t, must.Get(js.StreamInfo("KV_b")).Cluster.Leader)
	near, far := New(leader.Connect(t, user)), New(fleet.All()[(slices.Index(fleet.All(), leader)+1)%3].Connect(t, user))
	table := ledger.Table{{Pattern: "*", Born: []string{"active"}, Moves: map[string][]string{"active": {"active", "revoked"}}}}
	nearStore := must.Get(ledger.Open(ctx, near.nc, "b", table))
	farStore := must.Get(ledger.Open(ctx, far.nc, "b", table, ledger.Patience(time.Minute)))
	active := must.Get(farStore.Put(ctx, ledger.Row{Key: "alice", Value: []byte(`{"state":"active"}`)}))
	awaitVerdict(t, near, "")
	awaitVerdict(t, far, "")

	leader.Freeze()
	if got := []string{verdict(far), verdict(near)}; !slices.Equal(got, []string{Unavailable, Unavailable}) {
		t.Errorf("without a leader: got %q, want no follower to answer", got)
	}
	awaitVerdict(t, far, "")
	must.Get(farStore.Put(ctx, active.With(map[string]string{"state": "revoked"})))
	if got := verdict(far); got != Mismatch {
		t.Errorf("after the revocation: got %q", got)
	}

	leader.Thaw()
	t.Logf("the first read after the thaw was old: %v", verdict(near) == "")
	if _, err := nearStore.Put(ctx, active); !errors.Is(err, ledger.ErrLost) && !errors.Is(err, ledger.ErrUnknown) {
		t.Errorf("a write on the old row: got %v, want it refused", err)
	}
	awaitVerdict(t, near, Mismatch)
	awaitVerdict(t, far, Mismatch)
}
