// Package backlog reads the messages that a space stores for one lifecycle: channel history (history.go) and the contents of its durables
// (queue.go). An agent with direct reads uses this package on its own connection. The read service uses it for all other agents, so both
// get the same results.
package backlog

import (
	"context"
	"errors"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Frontier returns the last sequence of the stream CHAT.
func Frontier(ctx context.Context, nc *nats.Conn, space ep.Space) (uint64, error) {
	var info struct {
		State struct {
			Last uint64 `json:"last_seq"`
		}
	}
	err := store.Request(ctx, nc, &nats.Msg{Subject: "$JS.API.STREAM.INFO." + space.Stream("CHAT")}, &info)
	return info.State.Last, err
}

// Config returns a channel's effective configuration (§7). A pattern gets the space's defaults. An invalid entry counts as absent, because
// any agent can make the broker write a reply to the entry's key.
func Config(ctx context.Context, nc *nats.Conn, space ep.Space, channel string) (wire.Effective, error) {
	registry := store.Bucket(nc, space.Bucket("channels"))
	defaults, err := entry[wire.ChannelDefaults](ctx, registry, wire.DefaultsKey)
	var own *wire.ChannelConfig
	if err == nil && wire.ValidateChannel(channel) == nil {
		own, err = entry[wire.ChannelConfig](ctx, registry, channel)
	}
	if err != nil {
		return wire.Effective{}, err
	}
	return wire.Resolve(own, defaults)
}

// Classes remembers the delivery classes of channels. Clear it to notice a change.
type Classes map[string]wire.DeliveryClass

// Live reports whether a channel has the class live. A pattern never has, because it can match a durable channel.
func (known Classes) Live(ctx context.Context, nc *nats.Conn, space ep.Space, channel string) (bool, error) {
	if known[channel] == "" && wire.ValidateChannel(channel) == nil {
		config, err := Config(ctx, nc, space, channel)
		if err != nil {
			return false, err
		}
		known[channel] = config.DeliveryClass
	}
	return known[channel] == wire.ClassLive, nil
}

// Durable returns the memberships that are in force: those that are not left, and whose channel has not become live (§7).
func (known Classes) Durable(ctx context.Context, nc *nats.Conn, space ep.Space, all ep.Memberships) (ep.Memberships, error) {
	var failure error
	open := all.Open()
	open.Memberships = slices.DeleteFunc(open.Memberships, func(m ep.Membership) (live bool) {
		if failure == nil {
			live, failure = known.Live(ctx, nc, space, m.Channel)
		}
		return live
	})
	return open, failure
}

func entry[T interface{ Validate() error }](ctx context.Context, registry store.Store, key string) (*T, error) {
	e, err := registry.Get(ctx, key)
	if errors.Is(err, store.ErrMarker) {
		return nil, nil
	}
	var value T
	if err != nil || ep.Unmarshal(e.Data, &value) != nil || value.Validate() != nil {
		return nil, err
	}
	return &value, nil
}

// State returns the results of [Config] and [Frontier] together.
func State(ctx context.Context, nc *nats.Conn, space ep.Space, channel string) (ep.ChannelState, error) {
	config, err := Config(ctx, nc, space, channel)
	if err != nil {
		return ep.ChannelState{}, err
	}
	frontier, err := Frontier(ctx, nc, space)
	return ep.ChannelState{Replay: config.Replay, ReplayWindow: config.ReplayWindow, DeliveryClass: config.DeliveryClass, Frontier: frontier}, err
}

// ParsePresence parses an entry of the presence bucket. It refuses an entry that violates §6 or is larger than an agent's card needs.
func ParsePresence(key string, data []byte) (p wire.Presence, ok bool) {
	const maxBytes = 16 << 10
	ok = len(data) <= maxBytes && ep.Unmarshal(data, &p) == nil && p.Validate(key) == nil
	return p, ok
}
