package space

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// settlePause is the time between two rounds of the doctor on a cluster that is settling.
const settlePause = 500 * time.Millisecond

// AwaitSettled repeats a round of the doctor for as long as it reports that the cluster is settling, within the command's patience.
func AwaitSettled(ctx context.Context, timeout time.Duration, round func() (settling bool, err error)) error {
	limit := retry.Limit(ctx, timeout)
	end := time.Now().Add(limit)
	settling, err := round()
	if err != nil || !settling {
		return err
	}
	defer retry.Announce(ctx, "the cluster to form and elect its leaders", limit)()
	for err == nil && settling && time.Until(end) > settlePause {
		if err := retry.Sleep(ctx, settlePause); err != nil {
			return err
		}
		settling, err = round()
	}
	return err
}

// joinTime is how long after a cluster's first server the others may still be starting.
const joinTime = 30 * time.Second

// unseenPeer begins the name that a server gives to a peer from which it has not heard since its own start.
const unseenPeer = "Server name unknown"

// Settling reports whether a cluster that has just started still lacks a server, or whether JetStream, a stream or a consumer is without a
// leader that has heard from its peers. It is false if a server was there and is gone, because the doctor then fails anyway. stated is the
// number of servers that the user expects, or 0.
func Settling(s *doctor.Snapshot, stated int) bool {
	answered, size, leaderless := 0, 0, false
	var uptime time.Duration
	seen := map[string]bool{}
	for _, a := range s.Varz.Answers {
		if a.Data == nil || a.Data.JetStream == nil || a.Data.JetStream.Meta == nil {
			continue
		}
		meta := a.Data.JetStream.Meta
		answered++
		size = max(size, meta.Size)
		uptime = max(uptime, a.Data.Now.Sub(a.Data.Start))
		leaderless = leaderless || meta.Leader == ""
		seen[a.Server.Name] = true
		for _, peer := range meta.Peers {
			if !strings.HasPrefix(peer, unseenPeer) {
				seen[peer] = true
			}
		}
	}
	switch {
	case answered == 0:
		return false
	case answered < size || len(s.Varz.Answers) < stated:
		return uptime < joinTime && len(seen) == answered
	}
	return leaderless || slices.ContainsFunc(s.Accounts, electingIn)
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
