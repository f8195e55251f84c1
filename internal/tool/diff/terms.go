package diff

import (
	"cmp"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// terms adds the terms of a login, apart from its validity and its password. See [party.doors] and [statedTerms] for those.
func (p *party) terms(t contract.Terms) {
	p.connects(t.ConnectionTypes, t.SourceNetworks)
	none := new(int64(jwt.NoLimit))
	p.messageLimits(jwt.NatsLimits{Subs: *cmp.Or(t.MaxSubscriptions, none), Payload: *cmp.Or(t.MaxPayload, none)})
	p.hours(t.Times)
	if t.Bearer {
		p.grant("connection", "logs in with the JWT alone (bearer)")
	}
	if !t.ProxyRequired {
		p.note(fact{kind: "connection", text: "connects without a trusted proxy", usual: true})
	}
}

// hours adds the times of login. A range covers those inside it.
func (p *party) hours(times []string) {
	if len(times) == 0 {
		p.note(fact{kind: "connection", text: "connects at any time", key: "times", usual: true})
	}
	for _, text := range times {
		for _, extent := range timeExtents(text) {
			p.note(fact{kind: "connection", text: "connects at " + text, key: "times", extent: extent, usual: true})
		}
	}
}

// timeExtents divides a range of the day into blocks of seconds, with one token for each bit as in [networkExtent].
func timeExtents(text string) []subject.Pattern {
	span, zone, _ := strings.Cut(text, " ")
	first, last, _ := strings.Cut(span, "-")
	start, errStart := time.Parse(time.TimeOnly, first)
	end, errEnd := time.Parse(time.TimeOnly, last)
	if errStart != nil || errEnd != nil || start.Equal(end) {
		return []subject.Pattern{token(text)}
	}
	midnight := start.Truncate(24 * time.Hour)
	if end.Before(start) {
		return append(blocksOf(zone, midnight, end), blocksOf(zone, start, midnight.AddDate(0, 0, 1))...)
	}
	return blocksOf(zone, start, end)
}

func blocksOf(zone string, start, end time.Time) (extents []subject.Pattern) {
	var divide func(block subject.Pattern, from time.Time, length time.Duration)
	divide = func(block subject.Pattern, from time.Time, length time.Duration) {
		switch to := from.Add(length); {
		case !from.Before(start) && !to.After(end):
			extents = append(extents, block+".>")
		case from.Before(end) && to.After(start) && length > time.Second:
			divide(block+".0", from, length/2)
			divide(block+".1", from.Add(length/2), length/2)
		}
	}
	divide(token(zone), start.Truncate(24*time.Hour), time.Second<<17)
	return extents
}
