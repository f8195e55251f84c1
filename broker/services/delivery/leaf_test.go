//go:build integration

package delivery

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/internal/dev/test/leaftest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// tightShares has a bound that any copy exceeds.
type tightShares struct{ duty.Shares }

func (tightShares) Bound(context.Context) int64 { return 1 }

func TestBudgetBehindALeafLink(t *testing.T) {
	link := leaftest.Start(t, nats.StreamConfig{Name: "DLV_main", Subjects: []string{"dlv.>"}})
	members := link.Fill("dlv.%0200d", 100)
	s := &service{Group: &duty.Group{Env: &duty.Env{Space: "main"}}, conn: link.Far, shares: tightShares{}}
	s.budget = budget{piles: map[string]*pile{}, senders: map[string]int64{}}
	wantPiles := func(want map[string]uint64) {
		t.Helper()
		natstest.OK(t, s.measure(t.Context(), amount{}, nil))
		got := map[string]uint64{}
		for subject, p := range s.budget.piles {
			got[subject] = p.count()
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("waiting copies (-want +got):\n%s", diff)
		}
	}

	// The stream has only one of these copies left.
	for _, subject := range []string{members[0], members[0], "dlv.done"} {
		s.budget.add(s.budget.pileOf(subject), copyOf{"ann", copyBytes})
	}
	wantPiles(map[string]uint64{members[0]: 1})

	// With its next copy, the earlier one of another member counts too.
	natstest.Must(link.Hub.Publish(members[1], nil))(t)
	s.budget.add(s.budget.pileOf(members[1]), copyOf{"ann", copyBytes})
	wantPiles(map[string]uint64{members[0]: 1, members[1]: 2})
	link.WantSpared()
}
