package transfer

import (
	"fmt"
	"sync"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// checkLimits fails if a server without a cluster cannot reserve the limits of the accounts. It would leave them without JetStream. It
// divides the remaining storage among the accounts that have a limit, and returns the share of one account.
func (i *importer) checkLimits(js *doctor.JetStream) (spare map[string]int64, err error) {
	own := i.claims()
	for id := range own {
		if !i.progress.Keep {
			break
		}
		if a, err := i.space.Dir.Account(i.space.Name, id); err == nil {
			own[id] = a.Claims
		}
	}
	rooms := space.RoomsOf(js)
	outside := sync.OnceValues(func() ([]*jwt.AccountClaims, error) { return i.space.Dir.ClaimsOutside(i.space.Name) })
	spare = map[string]int64{}
	for _, key := range sorted.Keys(rooms) {
		need, accounts := space.SumOfLimits(sorted.Values(own), key)
		if accounts == 0 {
			continue
		}
		others, err := outside()
		if err != nil {
			return nil, err
		}
		taken, _ := space.SumOfLimits(others, key)
		if i.progress.Before == nil && !i.resumed { // otherwise the reserved bytes include the space's own
			taken = max(taken, rooms[key].Reserved)
		}
		left := space.Room(rooms[key].Max, 0, uint64(taken))
		if need > max(0, left) {
			return nil, exit.Refused(fmt.Errorf("the accounts' limits on %s add up to %d bytes, but the server can reserve only %d more", key, need, max(0, left)),
				"use a cluster, or a stock server with a higher "+space.StorageSetting[key])
		}
		spare[key] = min(left-need, space.Room(rooms[key].Max, 0, uint64(rooms[key].Reserved))) / accounts
	}
	return spare, nil
}

// roomFor returns a limit on disk or memory within which an account can restore the streams, as far as the server can reserve it. It is
// generous, because a server counts a snapshot of the older format, with its metadata, in addition to what the stream reserves.
func roomFor(a *keydir.Account, wanted access, key string) (bytes int64) {
	const metadata = 1 << 20
	for _, stream := range wanted.streams[a.Name] {
		if set := stream.Settings(); (set.Storage == "memory") == (key == contract.LimitMemory) {
			for range max(1, set.Replicas) {
				bytes = contract.Sum(bytes, need(stream), int64(stream.State.Bytes), metadata)
			}
		}
	}
	if wanted.spare == nil {
		return bytes
	}
	return min(bytes, contract.Sum(*jwtplan.LimitIn(a.Claims, key), wanted.spare[key]))
}
