package delivery

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// handOff is the trusted reader (§8). It acknowledges an entry of INBOX once the copy is stored in DLV.
func (s *service) handOff(ctx context.Context, batch []*store.Delivery) error {
	members, err := s.members.Rows(ctx)
	if err = errors.Join(err, s.refresh(ctx)); err != nil {
		return err
	}
	entries := map[string][]*store.Delivery{}
	for _, m := range batch {
		entries[m.Subject] = append(entries[m.Subject], m)
	}
	return store.Each(ctx, slices.Collect(maps.Values(entries)), func(ctx context.Context, ofOne []*store.Delivery) error {
		for _, m := range ofOne {
			if err := s.handOne(ctx, m, members); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *service) handOne(ctx context.Context, m *store.Delivery, members map[string]duty.Member) error {
	who, named := ep.ParseDash(strings.ReplaceAll(strings.TrimPrefix(m.Subject, s.Space.Subject("dinbox", "")), ".", "-"))
	message, isCopy := backlog.OpenCopy(s.Space, m.Msg)
	if !named || !isCopy {
		s.Count("reader", "junk")
		s.Log.Warn("discarded", "service", "reader", "subject", ep.Cut(m.Subject, 200), "seq", m.Seq)
		return m.Answer(ctx, store.Term)
	}
	origin, _ := wire.ParseSubject(message.Subject) // OpenCopy has checked it
	mention := m.Header.Get(ep.CopyMention) != ""
	allowed, err := s.mayRead(ctx, who, origin.Channel)
	if err != nil {
		return err
	} else if !allowed || !mention && !members[who.Dash()].Include(origin.Channel, message.Seq) {
		s.Count("reader", "refused")
		return m.Answer(ctx, store.Term)
	} else if err := s.put(ctx, "DLV", "dlv", who, message, mention); err != nil {
		return err
	}
	s.Count("reader", "delivered")
	return m.Answer(ctx, store.Ack)
}
