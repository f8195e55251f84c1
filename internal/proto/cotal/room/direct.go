package room

import (
	"context"
	"errors"
	"strings"

	"github.com/cotalctl/cotalctl/wire"
)

// reader is how far the durable of a recipient has got.
type reader struct {
	read    uint64 // it needs no message up to this sequence
	waiting int
}

// readers returns the state of each recipient that has a durable, by @owner.actor. Call it after a refresh: a message that arrives in between
// is then taken for unread.
func (k *Keeper) readers(ctx context.Context) (_ map[string]reader, complete bool, err error) {
	consumers, complete, err := Consumers(ctx, k.inspector, k.name.Stream("DM"))
	all := map[string]reader{}
	for _, c := range consumers {
		recipient, ours := strings.CutPrefix(strings.TrimSuffix(c.Config.FilterSubject, ".>"), k.name.Subject("inst", ""))
		if !ours {
			continue
		}
		r := reader{read: c.Delivered.Stream, waiting: int(c.NumPending) + c.NumAckPending}
		if r.waiting > 0 {
			r.read = max(c.AckFloor.Stream+1, c.Config.OptStartSeq) - 1
		}
		if other, has := all["@"+recipient]; has {
			r = reader{min(r.read, other.read), max(r.waiting, other.waiting)}
		}
		all["@"+recipient] = r
	}
	return all, complete, err
}

// unreadDirect returns the direct messages that a recipient waits for. The caller holds the lock of k.direct.
func (k *Keeper) unreadDirect(ctx context.Context) (holdings, error) {
	if err := k.refresh(ctx, &k.direct.usage, "DM"); err != nil {
		return nil, err
	}
	readers, _, err := k.readers(ctx)
	unread := holdings{}
	k.direct.pinned = map[string]int64{}
	for subject, messages := range k.direct.held {
		r := readers[routeOf(subject).to]
		messages = after(messages, r.read)
		if n := min(len(messages), r.waiting); n > 0 { // one unacknowledged message keeps the floor from rising
			unread[subject] = messages[:n]
			k.direct.pinned[routeOf(subject).sender] += bytesOf(messages[n:])
		}
	}
	return unread, err
}

// tidyDirect makes room in DM. The specification gives it limits retention, so it keeps what was read. That goes once it is half full. Unread
// messages go only if their sender has not kept to its allowance.
func (k *Keeper) tidyDirect(ctx context.Context, b bounds) error {
	info, err := k.info(ctx, "DM")
	if err != nil || int64(info.State.Bytes) <= b.bytes/2 {
		return err
	}
	k.direct.mu.Lock()
	defer k.direct.mu.Unlock()
	if err := k.purgeRead(ctx); err != nil || !b.shared {
		return err
	}
	if err := k.refresh(ctx, &k.direct.usage, "DM"); err != nil || !b.overrun(k.direct.held.bySender(), 0) {
		return err
	}
	excess := k.direct.held.beyond(b.share())
	return errors.Join(k.drop(ctx, "DM", k.direct.held, excess), k.tell(ctx, excess))
}

// purgeRead purges the messages that nobody waits for.
func (k *Keeper) purgeRead(ctx context.Context) error {
	if err := k.refresh(ctx, &k.direct.usage, "DM"); err != nil {
		return err
	}
	readers, complete, err := k.readers(ctx)
	if err != nil {
		return err
	}
	last := map[string]uint64{}
	for subject, messages := range k.direct.held {
		to := routeOf(subject).to
		if to == "" || !literal(to) {
			continue
		}
		r, claimed := readers[to]
		if !claimed { // a recipient may be in its activation, whose durable will start at an earlier message
			owner, actor, _ := strings.Cut(to[1:], ".")
			if complete && k.Gone(ctx, wire.Principal{Owner: owner, Actor: actor}) {
				r.read = k.direct.scanned
			}
			readers[to] = r
		}
		if messages[0].seq <= r.read {
			last[k.name.Subject("inst", to[1:], ">")] = r.read
		}
	}
	_, err = k.purgeUpTo(ctx, "DM", last)
	return err
}
