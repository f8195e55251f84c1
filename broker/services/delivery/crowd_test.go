//go:build integration

package delivery_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/delivery"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestCrowd fans out to 1,000 members, which exist only as rows.
func TestCrowd(t *testing.T) {
	t.Parallel()
	const members, messages = 1000, 5
	w, crowd := newWorld(t, 1), make([]ep.Caller, members)
	for i := range crowd {
		crowd[i] = ep.Caller{ID: fmt.Sprint("local.a", i), UID: strings.Repeat("a", 26)}
	}
	for rows, row := range map[store.Store]string{store.Bucket(w.Dial("provisioner", "authority", nil), "cotal_acl_main"): `{"allowSubscribe":["team.a"]}`,
		store.Bucket(w.authority, "cotal_members_main"): `{"memberships":[{"channel":"team.a","joinCursor":0}]}`} {
		ok(t, store.Each(t.Context(), crowd, func(ctx context.Context, who ep.Caller) error {
			_, err := rows.Append(ctx, who.Dash(), []byte(row), nil)
			return err
		}))
	}
	w.Services(delivery.Start)
	began := time.Now()
	for range messages {
		w.send("team.a", "to all")
	}
	w.settle()
	t.Logf("%d copies in %v", members*messages, time.Since(began))
	// The next sequence of DLV shows how many copies were stored.
	if seq := cotaltest.Must(store.Stream(w.space, "DLV_main").Append(t.Context(), "cotal.main.dlv.a.b.c", nil, nil))(t); seq != members*messages+1 {
		t.Errorf("got %d copies, want %d", seq-1, members*messages)
	}
}
