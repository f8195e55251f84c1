package space

import (
	"context"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// electionPause is the time between two rounds of the doctor during an election.
const electionPause = 500 * time.Millisecond

// AfterElection repeats a round of the doctor for as long as it reports an election, within the command's patience.
func AfterElection(ctx context.Context, timeout time.Duration, round func() (electing bool, err error)) error {
	limit := retry.Limit(ctx, timeout)
	end := time.Now().Add(limit)
	electing, err := round()
	if err != nil || !electing {
		return err
	}
	defer retry.Announce(ctx, "JetStream to elect its leaders", limit)()
	for err == nil && electing && time.Until(end) > electionPause {
		if err := retry.Sleep(ctx, electionPause); err != nil {
			return err
		}
		electing, err = round()
	}
	return err
}

// replicaChecks ask for a leader and current replicas of each stream and consumer.
var replicaChecks = []string{"D032", "D037"}

// Electing reports whether the end of an election may turn the doctor's report into a pass. That needs every server of JetStream's meta
// group, so a missing server is reported at once.
func Electing(s *doctor.Snapshot, r *doctor.Report) bool {
	answered, size, leaderless := 0, 0, false
	for _, a := range s.Varz.Answers {
		if a.Data == nil || a.Data.JetStream == nil || a.Data.JetStream.Meta == nil {
			continue
		}
		meta := a.Data.JetStream.Meta
		answered++
		size = max(size, meta.Size)
		leaderless = leaderless || meta.Leader == ""
	}
	if answered == 0 || answered < size {
		return false
	}
	return slices.ContainsFunc(r.Checks, func(c doctor.Result) bool {
		return (c.Status == doctor.Fail || c.Status == doctor.Skip) && (leaderless || slices.Contains(replicaChecks, c.ID))
	})
}
