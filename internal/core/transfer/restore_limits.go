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

// checkLimits fails if a standalone server cannot reserve the storage limits of the accounts: it would leave them without JetStream. checkLimits
// divides the remaining storage among the accounts that have a limit, and returns the share of one account.
func (i *importer) checkLimits(js *doctor.JetStream) (spare map[string]int64, err error) {
	claims := i.claims()
	if i.progress.Keep { // the directory's accounts win over the backup's
		for id := range claims {
			if a, err := i.space.Dir.Account(i.space.Name, id); err == nil {
				claims[id] = a.Claims
			}
		}
	}
	rooms := space.RoomsOf(js)
	otherSpaces := sync.OnceValues(func() ([]*jwt.AccountClaims, error) { return i.space.Dir.ClaimsOutside(i.space.Name) })
	spare = map[string]int64{}
	for _, key := range sorted.Keys(rooms) {
		needed, limited := space.SumOfLimits(sorted.Values(claims), key)
		if limited == 0 {
			continue
		}
		others, err := otherSpaces()
		if err != nil {
			return nil, err
		}
		taken, _ := space.SumOfLimits(others, key)
		if i.progress.Before == nil && !i.resumed { // otherwise the reserved bytes include the space's own
			taken = max(taken, rooms[key].Reserved)
		}
		left := space.Room(rooms[key].Max, 0, uint64(taken))
		if needed > max(0, left) {
			return nil, exit.Refused(fmt.Errorf("the accounts' limits on %s add up to %d bytes, but the server can reserve only %d more",
				key, needed, max(0, left)), "use a cluster, or a stock server with a higher "+space.StorageSetting[key])
		}
		spare[key] = min(left-needed, space.Room(rooms[key].Max, 0, uint64(rooms[key].Reserved))) / limited
	}
	return spare, nil
}

// roomFor returns the disk or memory limit that an account needs to restore its streams, capped at what the server can reserve. The limit is
// generous, because a server counts a snapshot of the older format, with its metadata, in addition to what the stream reserves.
func roomFor(a *keydir.Account, wanted access, key string) (bytes int64) {
	const metadata = 1 << 20
	for _, stream := range wanted.streams[a.Name] {
		if settings := stream.Settings(); (settings.Storage == "memory") == (key == contract.LimitMemory) {
			for range max(1, settings.Replicas) {
				bytes = contract.Sum(bytes, bytesNeeded(stream), int64(stream.State.Bytes), metadata)
			}
		}
	}
	if wanted.spare == nil {
		return bytes
	}
	return min(bytes, contract.Sum(*jwtplan.LimitIn(a.Claims, key), wanted.spare[key]))
}
