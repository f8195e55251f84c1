//go:build integration

package cbqsd_test

import (
	"bytes"
	"context"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/broker/cbqs/evidence"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Retention drops records while they are being fetched. The result may be unverifiable, but must never blame an honest broker.
func TestEvidenceWhileTheFloorMoves(t *testing.T) {
	t.Parallel()
	space := cbqstest.New(t, cbqstest.Options{})
	instance, stream := space.Serve(), space.Stream(t)
	g, key := stream.Grant()
	producer, auditor := instance.Session(t, g, key), instance.Session(t, g, key)
	settings := cbqs.DefaultParams().Settings()
	settings.RetainedBytesLimit = 12_000
	if _, err := producer.Do(t.Context(), &cbqs.SetStreamSettings{Settings: settings}); err != nil {
		t.Fatal(err)
	}

	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			for range 20 {
				if _, err := producer.Append(t.Context(), 0, make([]byte, 200)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	producing, done := context.WithCancel(t.Context())
	go func() { wg.Wait(); done() }()
	defer wg.Wait()

	o := evidence.Options{All: true, Patience: cbqstest.Patience}
	for last := false; !last; {
		if last = producing.Err() != nil; last {
			o.Anchor = nil // retention may have removed the receipts after the anchor
		}
		var file bytes.Buffer
		natstest.OK(t, evidence.Fetch(t.Context(), &file, auditor, o))
		got := natstest.Must(evidence.Check(&file, stream.Snapshot(), o))(t)
		switch {
		case got.Verdict == cbqs.Invalid:
			t.Fatalf("at the sequence %d: %s", got.Sequence, got.Reason)
		case last && (got.Verdict != cbqs.Valid || got.Last != 320 || got.First == 1):
			t.Fatalf("got %+v, want a valid chain from a seam to the sequence 320", got)
		}
		o.Anchor = got.Latest
	}
}
