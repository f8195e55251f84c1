//go:build integration && long

package processes

import (
	"testing"
	"time"
)

// TestLongAEPFrozen freezes the server for periods shorter and longer than a client's ping timeout.
func TestLongAEPFrozen(t *testing.T) {
	underAEPLoad(t, 1, func(k *aepKills) {
		for _, seconds := range []time.Duration{3, 8, 14, 25} {
			k.awaitProgress()
			k.space.Processes[0].Freeze()
			time.Sleep(seconds * time.Second)
			k.space.Processes[0].Thaw()
		}
	})
}
