package room

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
)

// The broker adds a header when it copies a post to INBOX. If the headers then pass 64 KiB, it fails, and copies no later post either.
const (
	sourceHeaderBytes = 1024 // at most, besides the post's subject
	stallTime         = time.Second
)

// stall notes that INBOX is behind CHAT.
type stall struct {
	since    time.Time // zero if it is not
	copied   uint64    // the last sequence of INBOX
	searched bool      // CHAT has been searched for the cause
}

// tidyPosts trims the history at its bound, by a quarter so that it need not do so after each post. Only the largest senders lose posts.
func (k *Keeper) tidyPosts(ctx context.Context, b bounds) error {
	chat, err := k.info(ctx, "CHAT")
	if err != nil {
		return err
	}
	inbox, err := k.info(ctx, "INBOX")
	if err != nil {
		return err
	}
	if int64(chat.State.Bytes) > b.bytes {
		err = k.dropPosts(ctx, func(all holdings) holdings { return all.beyond(level(all.bySender(), b.bytes*3/4)) })
	}
	if err == nil && k.stall.lasts(chat, inbox) {
		err = k.dropPosts(ctx, uncopyable)
		k.stall.searched = true
	}
	if int64(inbox.State.Bytes) > b.bytes {
		err = errors.Join(err, k.trimInbox(ctx, int64(inbox.State.Bytes)-b.bytes*3/4))
	}
	return err
}

func (k *Keeper) dropPosts(ctx context.Context, choose func(holdings) holdings) error {
	k.posts.mu.Lock()
	defer k.posts.mu.Unlock()
	if err := k.refresh(ctx, &k.posts, "CHAT"); err != nil {
		return err
	}
	return k.drop(ctx, "CHAT", k.posts.held, choose(k.posts.held))
}

// lasts reports, at most once in stallTime, that INBOX has copied nothing for that long although CHAT has a newer post.
func (s *stall) lasts(chat, inbox nats.StreamInfo) bool {
	behind := len(inbox.Sources) > 0 && (inbox.Sources[0].Lag > 0 || chat.State.LastTime.After(inbox.State.LastTime))
	switch {
	case !behind:
		*s = stall{}
	case s.since.IsZero() || s.copied != inbox.State.LastSeq:
		*s = stall{since: time.Now(), copied: inbox.State.LastSeq}
	case time.Since(s.since) >= stallTime:
		s.since = time.Now()
		return true
	}
	return false
}

// uncopyable returns the posts that stall the copying. CHAT denies the deletion of one message, so the earlier ones of their subjects go too.
func uncopyable(all holdings) holdings {
	found := holdings{}
	for subject, messages := range all {
		for i, m := range messages {
			if int(m.header)+len(subject)+sourceHeaderBytes > math.MaxUint16 {
				found[subject] = messages[:i+1]
			}
		}
	}
	return found
}

// trimInbox removes the oldest entries of INBOX, which grows while the services are down or behind. They then take those posts from CHAT, and
// report a gap for any that it lacks too. INBOX denies a purge, but as a work queue it removes what is acknowledged.
func (k *Keeper) trimInbox(ctx context.Context, excess int64) error {
	nc, err := k.dial(ctx, "delivery", "INBOX", map[string]any{"actor": Self.Actor, "instance": nobody, "epoch": "1"})
	if err != nil {
		return err
	}
	defer nc.Close()
	reader := &store.Durable{Conn: nc, Stream: k.name.Stream("INBOX"), Name: "reader", BatchBytes: 1}
	for excess > 0 {
		batch, err := reader.Fetch(ctx, store.MaxBatch, 0)
		if err != nil || len(batch) == 0 {
			return err
		}
		for _, m := range batch {
			excess -= int64(sizeOf(m.Msg))
		}
		if err := acknowledge(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}
