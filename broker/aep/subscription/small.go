package subscription

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// smallLog is up to how many messages a log is tried in one pass. Their events must also fit in keptBytes.
const smallLog = 8192

// readSmallLog reads all sessions in one pass, because a scan for each takes milliseconds however short the session is.
// If they do not fit, it leaves the replays as they are.
func (s *Subscription) readSmallLog(ctx context.Context) error {
	type key struct{ token, owner string }
	sessions, bytes := map[key][]*eventlog.Entry{}, 0
	for e, err := range s.log.Scan(ctx, eventlog.Query{UpTo: s.head}) {
		if err != nil {
			return err
		}
		if bytes += len(e.Bytes()); bytes > keptBytes {
			s.small = false
			return nil
		}
		if e.Session != "" {
			k := key{aep.SessionToken(e.Session), e.Owner}
			sessions[k] = append(sessions[k], e)
		}
	}
	s.replays, s.small = nil, false
	byName := func(a, b key) int { return cmp.Or(cmp.Compare(a.token, b.token), cmp.Compare(a.owner, b.owner)) }
	for _, k := range slices.SortedFunc(maps.Keys(sessions), byName) {
		s.replays = append(s.replays, replay{read: sessions[k]})
	}
	return nil
}

// entries returns those of a replay in stored order.
func (s *Subscription) entries(ctx context.Context, r replay) iter.Seq2[*eventlog.Entry, error] {
	if r.read == nil {
		r.query.UpTo = s.head
		return s.log.Scan(ctx, r.query)
	}
	return func(yield func(*eventlog.Entry, error) bool) {
		for _, e := range r.read {
			if !yield(e, nil) {
				return
			}
		}
	}
}
