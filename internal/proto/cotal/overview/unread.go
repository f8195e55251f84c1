package overview

import (
	"context"
	"strings"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/room"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// unread adds what waits in the durables of principals and roles, and the gaps.
func (o *Operator) unread(ctx context.Context, s *Status) error {
	gaps, err := o.gaps.Rows(ctx)
	if err != nil {
		return err
	}
	direct, err := o.waiting(ctx, "DM", "dm_")
	if err != nil {
		return err
	}
	posts, err := o.waiting(ctx, "DLV", "dlv_")
	if err != nil {
		return err
	}
	for key := range direct {
		if who, ok := ep.ParseDash(key); ok {
			s.Unread = append(s.Unread, Unread{who.ID, direct[key], posts[key], gaps[duty.GapKey(who)].Missed})
		}
	}
	return o.tasks(ctx, s)
}

// waiting returns how many messages each durable of a stream has yet to acknowledge, by its name without the prefix.
func (o *Operator) waiting(ctx context.Context, stream, prefix string) (map[string]uint64, error) {
	consumers, _, err := room.Consumers(ctx, o.messages, o.space.Stream(stream))
	counts := map[string]uint64{}
	for _, c := range consumers {
		counts[strings.TrimPrefix(c.Name, prefix)] = c.NumPending + uint64(c.NumAckPending)
	}
	return counts, err
}

// tasks counts by subject, because a role that nobody has had has no durable.
func (o *Operator) tasks(ctx context.Context, s *Status) error {
	info, err := room.CountTasks(ctx, o.messages, o.space.Stream("TASK"))
	if err != nil {
		return err
	}
	byRole := map[string]uint64{}
	rest := info.State.Msgs
	for subject, count := range info.State.Subjects {
		role, _, _ := strings.Cut(strings.TrimPrefix(subject, o.space.Subject("svc", "")), ".")
		byRole[role] += count
		rest -= min(rest, count)
	}
	if rest > 0 && uint64(len(info.State.Subjects)) < info.State.NumSubjects {
		byRole["(not listed)"] = rest
	}
	for role, count := range byRole {
		s.Tasks = append(s.Tasks, Tasks{role, count})
	}
	return nil
}
