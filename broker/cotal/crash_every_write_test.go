//go:build integration && long

package cotal_test

import (
	"testing"

	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
)

func TestLongKilledAtEveryWrite(t *testing.T) {
	for _, o := range operations {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			w := &world{Rig: pt.New(t, "split")}
			writes, cases := w.Crashes(t, o.scenario(w), true)
			wantSame(t, o.writes, familiesOf(writes...))
			t.Logf("%d writes, %d cases", len(writes), cases)
		})
	}
}
