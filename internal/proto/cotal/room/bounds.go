package room

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
)

// Without --max-bytes, each of the five streams of messages may take an eighth of the storage. The rest is for the ledger and the endpoints.
const (
	storageShare           = 8
	leastBound, usualBound = 4 << 20, 1 << 30
)

// The servers are asked again before writes of fillRate bytes a second could have filled them, and at least every longestTrust.
const fillRate, longestTrust = 16 << 20, 10 * time.Minute

type bounds struct {
	bytes  int64 // of each stream; 0 if there is none
	shared bool  // false if only the broker enforces it
	stated bool  // it is that of --max-bytes
}

// storage is what the servers have last said of their room.
type storage struct {
	mu    sync.Mutex // held while they are asked, and while the reserve changes
	due   time.Time
	bound atomic.Int64 // the default that follows from it; 0 if unknown
}

// Bound returns the bytes that senders share in each stream, or 0 if the space has no shares.
func (k *Keeper) Bound() int64 {
	if b := k.bounds.Load(); b.shared {
		return b.bytes
	}
	return 0
}

func (k *Keeper) readBounds(ctx context.Context) error {
	info, err := k.Space.Dir.Space(k.Space.Name)
	if err != nil {
		return err
	}
	stated := info.Limits.MaxBytes
	if stated != 0 { // the record also has one that the broker has refused
		direct, err := k.info(ctx, "DM")
		if err != nil {
			return err
		}
		stated = max(direct.Config.MaxBytes, 0)
	}
	b := bounds{bytes: stated, shared: info.Shares, stated: stated != 0}
	if b.shared && !b.stated {
		b.bytes = cmp.Or(k.storage.bound.Load(), usualBound)
		k.saveBound(k.storage.bound.Load())
	}
	k.bounds.Store(&b)
	return nil
}

// Measure reads the space's settings. When that is due, it also asks the servers for their room, and completes the reserve.
func (k *Keeper) Measure(ctx context.Context) error {
	k.storage.mu.Lock()
	defer k.storage.mu.Unlock()
	if time.Now().Before(k.storage.due) {
		return k.readBounds(ctx)
	}
	found, err := k.askServers(ctx)
	if err != nil {
		return errors.Join(err, k.readBounds(ctx))
	}
	if err := errors.Join(k.readBounds(ctx), k.fillReserve(ctx, found)); err != nil {
		return err
	}
	k.storage.due = time.Now().Add(min(time.Duration(found.Free/fillRate), longestTrust/time.Second) * time.Second)
	return nil
}

// askServers returns the least room among the servers that hold CHAT. The account's limit counts if it is lower.
func (k *Keeper) askServers(ctx context.Context) (none servicehandle.Storage, err error) {
	chat, err := k.info(ctx, "CHAT")
	if err != nil {
		return none, err
	}
	servers := []string{k.watcher.ConnectedServerName()}
	if c := chat.Cluster; c != nil && c.Leader != "" {
		servers = []string{c.Leader}
		for _, replica := range c.Replicas {
			servers = append(servers, replica.Name)
		}
	}
	var account nats.AccountInfo
	if err := store.Request(ctx, k.watcher, &nats.Msg{Subject: "$JS.API.INFO"}, &account); err != nil {
		return none, err
	}
	found, err := servicehandle.LeastStorage(ctx, k.Space, servers)
	if err != nil {
		return none, err
	}
	replicas := max(chat.Config.Replicas, 1)
	limit := account.Limits.MaxStore / int64(replicas)
	if tier, has := account.Tiers["R"+strconv.Itoa(replicas)]; has {
		limit = tier.Limits.MaxStore
	}
	if limit > 0 {
		found.Total = min(found.Total, limit)
		found.Free = min(found.Free, limit-int64(account.Store)/int64(replicas))
	}
	return found, k.deriveBound(ctx, found.Total)
}

// deriveBound sets the default bound. Storage can shrink without anybody's decision, as when a broker starts on a fuller disk. The bound then
// falls only as far as it drops nothing.
func (k *Keeper) deriveBound(ctx context.Context, storage int64) error {
	former := k.storage.bound.Load()
	bound := min(max(storage/storageShare, leastBound), usualBound)
	for _, stream := range []string{"CHAT", "INBOX", "DM", "TASK"} {
		if bound >= former {
			break
		}
		info, err := k.info(ctx, stream)
		if err != nil {
			return err
		}
		bound = max(bound, min(int64(info.State.Bytes)*3/2, former))
	}
	k.storage.bound.Store(bound)
	return nil
}

// TakeOverBound removes the broker's bound from CHAT, at which it would drop the oldest posts of all channels. A space has that bound until it
// gets its plane; see [record.Limited].
func (k *Keeper) TakeOverBound(ctx context.Context) error {
	if b := k.bounds.Load(); !b.shared || !b.stated {
		return nil
	}
	var chat struct{ Config map[string]json.RawMessage } // keeps the settings that the client's type lacks
	name := k.name.Stream("CHAT")
	err := store.Request(ctx, k.inspector, &nats.Msg{Subject: "$JS.API.STREAM.INFO." + name}, &chat)
	if err != nil || string(chat.Config["max_bytes"]) == "-1" {
		return err
	}
	nc, err := k.dial(ctx, "provisioner", "CHAT", nil)
	if err != nil {
		return err
	}
	defer nc.Close()
	chat.Config["max_bytes"] = json.RawMessage("-1")
	body, _ := json.Marshal(chat.Config) // cannot fail: it was decoded from JSON
	return store.Request(ctx, nc, &nats.Msg{Subject: "$JS.API.STREAM.UPDATE." + name, Data: body}, nil)
}
