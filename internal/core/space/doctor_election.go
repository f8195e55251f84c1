package space

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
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

// Electing reports whether JetStream, a stream or a consumer is without a leader that has heard from its peers. It is false if a server of
// the meta group is missing, because the doctor then fails anyway.
func Electing(s *doctor.Snapshot) bool {
	answered, size, leaderless := 0, 0, false
	for _, a := range s.Varz.Answers {
		if a.Data == nil || a.Data.JetStream == nil || a.Data.JetStream.Meta == nil {
			continue
		}
		answered++
		size = max(size, a.Data.JetStream.Meta.Size)
		leaderless = leaderless || a.Data.JetStream.Meta.Leader == ""
	}
	return answered > 0 && answered >= size && (leaderless || slices.ContainsFunc(s.Accounts, electingIn))
}

func electingIn(account doctor.AccountView) bool {
	led := map[[2]string]bool{} // by stream and consumer
	see := func(stream, consumer, server string, g *doctor.Group) {
		unheard := func(r doctor.Replica) bool { return r.Offline || !r.Current && r.Active == 0 }
		name := [2]string{stream, consumer}
		led[name] = led[name] || g == nil || g.Leader == server && !slices.ContainsFunc(g.Replicas, unheard)
	}
	for _, a := range account.Streams.Answers {
		for _, stream := range cmp.Or(a.Data, &doctor.Jsz{}).Streams {
			see(stream.Name, "", a.Server.Name, stream.Group)
		}
	}
	for _, a := range account.Consumers.Answers {
		for _, stream := range cmp.Or(a.Data, &doctor.Consumerz{}).Streams {
			for _, c := range stream.Consumers {
				see(stream.Stream, c.Name, a.Server.Name, c.Group)
			}
		}
	}
	refused := func(s doctor.Inspected) bool {
		return s.Error != nil && (s.Error.Code == jsapi.CodeNotForAccount || jsapi.Transient(&jsapi.Error{Code: s.Error.Code}))
	}
	return slices.Contains(slices.Collect(maps.Values(led)), false) ||
		account.Inspection != nil && slices.ContainsFunc(account.Inspection.Streams, refused)
}
