package provision

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// defaultConsumers is a stream's consumer limit on servers from 2.15 on, if neither the stream nor its account sets one.
const defaultConsumers = 1000

// refuseFull refuses the durables that their stream has no room for. The broker would do so too, but only after the holder's records were
// written.
func (l *lifecycle) refuseFull(ctx context.Context, actions []Action) error {
	wanted := map[string]int64{}
	for _, a := range actions {
		if stream, ok := a.newDurable(); ok {
			wanted[stream]++
		}
	}
	full := map[string]string{}
	for i := range actions {
		a := &actions[i]
		stream, ok := a.newDurable()
		if !ok {
			continue
		}
		if _, known := full[stream]; !known {
			conn, err := l.conn(ctx, a.Account)
			if err != nil {
				return err
			}
			if full[stream], err = conn.full(ctx, stream, wanted[stream]); err != nil {
				return err
			}
		}
		if full[stream] != "" {
			a.Action, a.Reason = Refuse, full[stream]
		}
	}
	return nil
}

// newDurable returns the name of the stream, if the action creates a durable on one.
func (a *Action) newDurable() (stream string, ok bool) {
	stream, _, _ = strings.Cut(a.Name, "/")
	return stream, a.Kind == KindConsumer && a.Action == Create
}

// full returns why a stream has no room for the given number of additional consumers, or "".
func (c *Conn) full(ctx context.Context, stream string, more int64) (string, error) {
	info, err := c.stream(ctx, stream)
	if err != nil || info == nil { // a missing stream fails in a later step
		return "", err
	}
	most := resources.Number(info.Config["max_consumers"])
	if info.State.Consumers+more > defaultConsumers { // a space's accounts never have a limit below the default
		if most, err = c.consumerLimit(ctx, most, resources.Number(info.Config[replicas])); err != nil {
			return "", err
		}
	}
	if most <= 0 || info.State.Consumers+more <= most {
		return "", nil
	}
	return fmt.Sprintf("stream %s has %d consumers, and its limit is %d: %s", stream, info.State.Consumers, most, hintConsumers), nil
}

// consumerLimit returns the effective consumer limit of a stream whose own limit is own. Like the server, it takes the lower of own and the
// account's limit, or else the default. 0 means unlimited, or that this credential may not ask.
func (c *Conn) consumerLimit(ctx context.Context, own, copies int64) (int64, error) {
	type tier struct {
		Limits struct {
			Consumers int64 `json:"max_consumers"`
		} `json:"limits"`
	}
	var account struct {
		tier
		Tiers map[string]tier `json:"tiers"`
	}
	err := c.api(ctx, "INFO", nil, &account)
	var denied *DeniedError
	if errors.As(err, &denied) {
		return own, nil
	}
	if err != nil {
		return 0, err
	}
	limit := account.Limits.Consumers
	if t, ok := account.Tiers[fmt.Sprintf("R%d", copies)]; ok {
		limit = t.Limits.Consumers
	}
	switch {
	case own > 0 && limit > 0:
		return min(own, limit), nil
	case own > 0 || limit > 0:
		return max(own, limit), nil
	case serverfacts.LimitsConsumersByDefault.HoldsOn(c.nc.ConnectedServerVersion()):
		return defaultConsumers, nil
	}
	return 0, nil
}
