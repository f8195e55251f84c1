//go:build integration

package fitness

import (
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// apply keeps the consumer limits that an operator gives to a managed stream, so they are no drift.
func TestDoctorJudgesWhatApplyLeavesToTheOperator(t *testing.T) {
	t.Parallel()
	onConfAndNsc(t, webPolicy("streams: {S: {subjects: s}}", "read: S"), -1, func(t *testing.T, p appliedPolicy) {
		config := natstest.Must(p.js.Stream(t.Context(), "S"))(t).CachedInfo().Config
		for _, tt := range []struct {
			threshold     time.Duration
			failure, says string
		}{
			{time.Minute, "inactive threshold", "FAIL D074 .*refuse an ordered consumer"},
			{5 * time.Minute, "", ""},
		} {
			config.ConsumerLimits.InactiveThreshold = tt.threshold
			natstest.Must(p.js.UpdateStream(t.Context(), config))(t)
			wantCall(t, p.web(t), callReplay, tt.failure)
			p.says(tt.says)
		}
	})
}
