// Package backlog reads what a space holds for one lifecycle: the history of channels, and what waits in its durables. An
// agent with direct reads uses it on its own connection. For the others the read service does, so both get the same.
package backlog

import (
	"context"
	"errors"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Frontier is the last sequence of CHAT.
func Frontier(ctx context.Context, nc *nats.Conn, space ep.Space) (uint64, error) {
	var info struct {
		State struct {
			Last uint64 `json:"last_seq"`
		}
	}
	err := store.Request(ctx, nc, &nats.Msg{Subject: "$JS.API.STREAM.INFO." + space.Stream("CHAT")}, &info)
	return info.State.Last, err
}

// Config resolves a channel's configuration, for every path that needs it (§7). A pattern has the space's defaults. An entry
// that is no configuration counts as absent: any agent can redirect an answer of the broker onto it.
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

// State is [Config] and [Frontier].
func State(ctx context.Context, nc *nats.Conn, space ep.Space, channel string) (ep.ChannelState, error) {
	config, err := Config(ctx, nc, space, channel)
	if err != nil {
		return ep.ChannelState{}, err
	}
	frontier, err := Frontier(ctx, nc, space)
	return ep.ChannelState{Replay: config.Replay, ReplayWindow: config.ReplayWindow, DeliveryClass: config.DeliveryClass, Frontier: frontier}, err
}

// ParsePresence reads an entry of the presence bucket. It refuses one that breaks §6 or is larger than a card needs to be.
func ParsePresence(key string, data []byte) (p wire.Presence, ok bool) {
	const maxBytes = 16 << 10
	ok = len(data) <= maxBytes && ep.Unmarshal(data, &p) == nil && p.Validate(key) == nil
	return p, ok
}
