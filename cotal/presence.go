package cotal

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/internal/inbox"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Statuses for [Conn.SetStatus]. After [Conn.Close] a principal is offline.
const (
	Idle    = wire.StatusIdle
	Waiting = wire.StatusWaiting
	Working = wire.StatusWorking
)

// SetStatus publishes the principal's presence, and repeats it every 2 s until Close (§6). If the space is full, it returns an error
// but still repeats the presence, which then shows as soon as there is room.
func (c *Conn) SetStatus(ctx context.Context, status wire.PresenceStatus, activity string) error {
	p := wire.Presence{Status: status, Activity: activity, LifecycleUID: c.self.UID, TS: float64(time.Now().UnixMilli()),
		Card: wire.AgentCard{ID: c.self.ID, Name: c.self.Principal().Actor, Kind: wire.CardAgent, Role: c.role(ctx), ProtocolVersion: wire.ProtocolVersion}}
	if len(c.file.Users) > 1 {
		p.Card.Kind = wire.CardEndpoint
	}
	body, _ := ep.Marshal(p) // on an error body is empty, and the next check fails
	if _, ok := backlog.ParsePresence(c.self.ID, body); !ok || status == wire.StatusOffline {
		return declined(ep.BadRequest, "the status must be idle, waiting or working, and the activity at most 15,000 bytes of UTF-8")
	}
	ctx, cancel := rail.Bounded(ctx)
	defer cancel()
	ch := c.messaging()
	ch.beating.Lock()
	defer ch.beating.Unlock()
	p.Attention = ch.presence.Attention
	err := c.unlessRefused(ctx, c.presenceSubject(c.self.ID), "publish its presence", func(ctx context.Context) error {
		body, _ := ep.Marshal(p) // checked above
		_, err := store.Bucket(c.nc, c.space.Bucket("presence")).Append(ctx, c.self.ID, body, nil)
		return err
	})
	if err != nil && !store.IsFull(err) {
		return c.brokerError(err, ep.Unknown)
	} else if ch.presence.Status == "" {
		go c.keepBeating()
		c.onClose(c.beat)
	}
	ch.presence = p
	return c.brokerError(err, ep.Unknown)
}

// SetAttention tells peers which messages the principal prefers, from its next heartbeat or [Conn.SetStatus] on. It filters nothing. Each
// connection begins as open (§6).
func (c *Conn) SetAttention(mode wire.AttentionMode) error {
	if mode != wire.AttentionOpen && mode != wire.AttentionDND && mode != wire.AttentionFocus {
		return declined(ep.BadRequest, "the attention mode must be open, dnd or focus, not %.32q", mode)
	}
	ch := c.messaging()
	ch.beating.Lock()
	defer ch.beating.Unlock()
	ch.presence.Attention = mode
	return nil
}

func (c *Conn) presenceSubject(key string) string {
	return "$KV." + c.space.Bucket("presence") + "." + key
}

func (c *Conn) keepBeating() {
	for retry.Sleep(c.life, wire.HeartbeatInterval) == nil {
		c.beat()
	}
}

// beat sends heartbeats without waiting for acknowledgements. A lost one is soon followed by the next, and peers treat silence as offline.
func (c *Conn) beat() {
	ch := c.messaging()
	ch.beating.Lock()
	defer ch.beating.Unlock()
	if ch.presence.TS = float64(time.Now().UnixMilli()); c.life.Err() != nil {
		ch.presence.Status, ch.presence.Activity, ch.presence.Attention = wire.StatusOffline, "", ""
	}
	body, _ := ep.Marshal(ch.presence) // cannot fail: SetStatus marshalled the same value
	_ = c.nc.Publish(c.presenceSubject(c.self.ID), body)
}

// Roster returns the principals that have sent a heartbeat in the last 6 s, sorted by id. A principal is shown as offline if it has
// disconnected cleanly or its heartbeat has an older timestamp. Only the id of an entry is authenticated.
func (c *Conn) Roster(ctx context.Context) ([]wire.Presence, error) {
	ctx, cancel := rail.Bounded(ctx)
	defer cancel()
	peers, read := map[string]wire.Presence{}, c.pagePresence
	if c.messaging().direct() {
		read = c.watchPresence
	}
	err := read(ctx, func(key string, data []byte) {
		if p, ok := backlog.ParsePresence(key, data); ok {
			if p.Status = p.At(time.Now(), wire.LivenessWindow); p.Status == wire.StatusOffline {
				p.Attention = ""
			}
			peers[key] = p
		} else {
			delete(peers, key)
		}
	})
	if err != nil {
		return nil, c.brokerError(err, ep.NotExecuted)
	}
	return slices.SortedFunc(maps.Values(peers), func(a, b wire.Presence) int { return cmp.Compare(a.Card.ID, b.Card.ID) }), nil
}

func (c *Conn) pagePresence(ctx context.Context, add func(key string, data []byte)) error {
	for q := (ep.Query{Of: ep.OfRoster, Max: store.MaxBatch}); ; {
		page, err := c.Read(ctx, q)
		for _, item := range page.Items {
			add(item.Subject, item.Data)
		}
		if q.After = page.Next; err != nil || page.Next == 0 {
			return err
		}
	}
}

// watchPresence reads the bucket through a push consumer that expires by itself. An agent has no other way to read it.
func (c *Conn) watchPresence(ctx context.Context, add func(key string, data []byte)) error {
	subject, _ := inbox.New(c.nc)
	sub, err := c.nc.SubscribeSync(subject)
	if err != nil {
		return err
	}
	defer sub.Unsubscribe()
	stream, name := "KV_"+c.space.Bucket("presence"), rand.Text()
	body, _ := json.Marshal(map[string]any{"stream_name": stream, "config": nats.ConsumerConfig{Name: name, DeliverSubject: sub.Subject,
		AckPolicy: nats.AckNonePolicy, InactiveThreshold: time.Second, MemoryStorage: true, Replicas: 1}})
	for request := (&nats.Msg{Subject: "$JS.API.CONSUMER.CREATE." + stream + "." + name, Data: body}); ; {
		var info nats.ConsumerInfo
		err := store.Request(ctx, c.nc, request, &info)
		if store.CodeOf(err) == store.CodeNoConsumer { // it has expired, or was on a server that is gone
			return c.watchPresence(ctx, add)
		} else if err != nil {
			return err
		}
		if read, _ := sub.Delivered(); info.NumPending == 0 && read >= int64(info.Delivered.Consumer) || c.readPushed(ctx, sub, add) {
			return nil
		}
		request = &nats.Msg{Subject: "$JS.API.CONSUMER.INFO." + stream + "." + name} // the pending entries may have expired
	}
}

// readPushed reports whether it has read the last entry before the consumer fell silent.
func (c *Conn) readPushed(ctx context.Context, sub *nats.Subscription, add func(key string, data []byte)) bool {
	for {
		soon, cancel := context.WithTimeout(ctx, 250*time.Millisecond)
		msg, err := sub.NextMsgWithContext(soon)
		if cancel(); err != nil {
			return false
		}
		add(strings.TrimPrefix(msg.Subject, c.presenceSubject("")), msg.Data)
		if meta, err := msg.Metadata(); err == nil && meta.NumPending == 0 {
			return true
		}
	}
}
