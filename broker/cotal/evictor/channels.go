package evictor

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// LiveChannels is the command that the membership feed calls every few seconds.
const LiveChannels = "live-channels"

const (
	channelsQuerySchema = object + `"after":` + text + `},"required":["after"],"type":"object"}`
	listenerSchema      = object + `"channels":{"items":` + text + `,"type":"array"},"principal":` + text +
		`},"required":["channels","principal"],"type":"object"}`
	channelsSchema = object + `"listeners":{"items":` + listenerSchema + `,"type":"array"},"more":{"type":"boolean"}` +
		`},"required":["listeners","more"],"type":"object"}`

	maxChannelBytes = 16 << 10 // per principal, because a client controls how many subscriptions it has
)

type channelsQuery struct {
	After string `json:"after"` // the last principal of the previous page
}

func (channelsQuery) validate() error { return nil }

type listener struct {
	Principal string   `json:"principal"`
	Channels  []string `json:"channels"`
}

type channelsPage struct {
	Listeners []listener `json:"listeners"`
	More      bool       `json:"more"`
}

// LiveChannels returns the channels and patterns that each principal subscribes to, sorted. It fails if a server does not answer.
func (c *Client) LiveChannels(ctx context.Context) (map[string][]string, error) {
	all := map[string][]string{}
	for query := (channelsQuery{}); ; {
		var page channelsPage
		if err := c.call(ctx, LiveChannels, livenessBudget, query, &page); err != nil {
			return nil, err
		}
		for _, l := range page.Listeners {
			if l.Principal <= query.After {
				return nil, errForeign
			}
			all[l.Principal], query.After = l.Channels, l.Principal
		}
		if !page.More || len(page.Listeners) == 0 {
			return all, nil
		}
	}
}

// liveChannels reports only chat subscriptions. Other subjects contain inboxes and call nonces, which must stay private.
func (s *Service) liveChannels(ctx context.Context, q channelsQuery, o *Outcome) (any, *ep.Error) {
	chat := "cotal." + s.config.Space + ".chat.*.*."
	conns, err := s.config.Evictor.Listeners(ctx, chat)
	if err != nil {
		return nil, ep.Refuse(ep.Unavailable, "%.300v", err)
	}
	live := map[string][]string{}
	for _, conn := range conns {
		principal := conn.Tag("principal")
		for _, subject := range conn.Subscriptions {
			channel, ok := strings.CutPrefix(subject, chat)
			if ok && principal > q.After && wire.ValidateChannelPattern(channel) == nil {
				live[principal] = append(live[principal], channel)
			}
		}
	}
	o.Result = "ok"
	return pageOf(live, int(s.conn.MaxPayload())/2), nil
}

func pageOf(live map[string][]string, room int) channelsPage {
	const punctuation = 8 // bytes per channel for quotes, a comma and an escaped >
	page := channelsPage{Listeners: []listener{}}
	for _, principal := range slices.Sorted(maps.Keys(live)) {
		if page.More = room <= 0; page.More {
			break
		}
		l, size := listener{principal, []string{}}, len(principal)+4*punctuation
		for _, channel := range slices.Compact(slices.Sorted(slices.Values(live[principal]))) {
			if size+len(channel) <= maxChannelBytes {
				l.Channels, size = append(l.Channels, channel), size+len(channel)+punctuation
			}
		}
		page.Listeners, room = append(page.Listeners, l), room-size
	}
	return page
}
