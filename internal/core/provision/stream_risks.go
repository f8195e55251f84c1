package provision

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Amount is a number of messages, or its upper bound.
type Amount struct {
	N     uint64
	Bound bool
}

// Of formats the amount with a noun: "up to 1,204 messages".
func (a Amount) Of(noun string) string {
	text := humanize.Comma(int64(min(a.N, math.MaxInt64))) + " " + noun
	if a.N != 1 {
		text += "s"
	}
	if a.Bound {
		return "up to " + text
	}
	return text
}

// risks lists the changes of an existing stream that lose messages or cannot be undone, and the lower limits that it is within.
func (p *planner) risks(ctx context.Context, s *Store, info *streamInfo) (out []Risk) {
	seals := slices.ContainsFunc(s.Changes, func(c resources.Change) bool { return c.Field == "sealed" && c.New != nil })
	if seals {
		const text = "sealing cannot be undone: the stream will never store or remove a message again"
		out = append(out, Risk{Text: text, Measured: text + " (it holds " + Amount{N: s.Messages}.Of("message") + ")", Messages: &s.Messages})
	}
	for _, c := range s.Changes {
		lowers := jsmodel.Stream.Of(c.Field).Drops && resources.Weakens(c) || c.Field == "retention" && c.New != "limits"
		switch back := (resources.Change{Field: c.Field, Old: c.New, New: c.Old}); {
		case resources.Irreversible(c): // it is refused
		case resources.Irreversible(back) && !seals:
			askedFor := c.New == true && s.Ownership != Adopted // an adopted store also gets defaults that no line states
			out = append(out, Risk{Text: "the new " + c.Field + " cannot be undone", Harmless: askedFor, AskedFor: askedFor})
		case c.Field == contract.KeyTransform && s.Messages > 0:
			out = append(out, Risk{Text: "its stored messages keep their subjects, so a filter for the new ones passes them over", Harmless: true})
		case lowers && s.Messages > 0:
			out = append(out, p.limitRisk(ctx, c, info))
		}
	}
	if lost := resources.Uncovered(s.Actual.Patterns("subjects"), s.Declared.Patterns("subjects")); lost != "" && s.Ownership == Adopted {
		out = append(out, Risk{Text: "would no longer store all of " + string(lost)})
	}
	return out
}

// limitRisk measures what a lower limit deletes. Where the server does not tell, all messages are at stake.
func (p *planner) limitRisk(ctx context.Context, c resources.Change, info *streamInfo) Risk {
	state, limit := info.State, uint64(max(0, resources.Number(c.New)))
	lost, holds := Amount{state.Messages, true}, Amount{N: state.Messages}.Of("message")
	switch c.Field {
	case "max_msgs":
		lost = Amount{N: state.Messages - min(limit, state.Messages)}
	case "max_msgs_per_subject":
		lost = p.beyondHistory(ctx, info, limit)
	case "max_age":
		lost = p.olderThan(ctx, info, time.Duration(resources.Number(c.New)))
		holds += ", the oldest from " + humanize.CustomRelTime(state.Oldest, info.Now, "ago", "ago", ages)
	case "max_bytes":
		holds += " in " + humanize.IBytes(state.Bytes)
		if state.Bytes <= limit {
			lost = Amount{}
		}
	case "retention":
		lost = p.unwanted(ctx, info)
	}
	risk := Risk{Text: "the new " + c.Field + " can delete messages", Messages: &state.Messages}
	what := lost.Of("message")
	switch {
	case lost.N == 0:
		what = "nothing now"
		risk.Text = "the new " + c.Field + " deletes " + what
		risk.Harmless = true
	case c.Field == "max_bytes": // the sizes of single messages are not known
		share := float64(state.Bytes-limit) / float64(state.Bytes)
		what = "about " + Amount{N: uint64(math.Ceil(share * float64(state.Messages)))}.Of("message")
	}
	risk.Measured = fmt.Sprintf("the new %s deletes %s (it holds %s)", c.Field, what, holds)
	return risk
}

// ages are in the units of a policy.
var ages = []humanize.RelTimeMagnitude{
	{D: 2 * time.Minute, Format: "%ds %s", DivBy: time.Second},
	{D: 2 * time.Hour, Format: "%dm %s", DivBy: time.Minute},
	{D: 2 * humanize.Day, Format: "%dh %s", DivBy: time.Hour},
	{D: math.MaxInt64, Format: "%dd %s", DivBy: humanize.Day},
}

// runTime is what a run may take from its plan to its last step. A message that reaches an age limit within it counts as deleted.
const runTime = time.Minute

func (p *planner) olderThan(ctx context.Context, info *streamInfo, age time.Duration) Amount {
	state, cut := info.State, info.Now.Add(runTime-age)
	all := Amount{state.Messages, true}
	switch {
	case info.Now.IsZero():
		return all
	case state.Oldest.After(cut):
		return Amount{}
	case state.Newest.Before(cut):
		return Amount{N: state.Messages}
	case p.space.FixedLogin:
		return all
	}
	var first struct{ Message struct{ Seq uint64 } } // that stays
	request := "STREAM.MSG.GET." + info.name()
	err := p.session.once(ctx, p.account, []string{request}, func(c *Conn) error { return c.api(ctx, request, map[string]any{"start_time": cut}, &first) })
	if err != nil || first.Message.Seq <= state.First {
		return all
	}
	return Amount{min(first.Message.Seq-state.First, state.Messages), state.Deleted > 0}
}

func (p *planner) beyondHistory(ctx context.Context, info *streamInfo, limit uint64) (lost Amount) {
	further := info.State.Messages - min(info.State.Subjects, info.State.Messages) // beyond the first of each subject
	if further < limit {
		return Amount{}
	}
	counts := p.session.Subjects(ctx, p.account, info.name())
	if counts == nil {
		return Amount{further, true}
	}
	for _, n := range counts {
		lost.N += n - min(limit, n)
	}
	return lost
}

// unwanted counts the messages that no consumer waits for.
func (p *planner) unwanted(ctx context.Context, info *streamInfo) Amount {
	consumers, err := p.session.ConsumerInfos(ctx, p.account, info.name())
	slices.SortStableFunc(consumers, func(a, b ConsumerInfo) int { return cmp.Compare(b.Pending+b.Unacked, a.Pending+a.Unacked) })
	var wanted uint64
	var counted subject.Table[string]
	exact := err == nil
	selected := p.selectedBy(ctx, info)
	for _, c := range consumers {
		if counted.Overlapping(c.Config.Filters()...) != nil { // it may wait for the same messages
			exact = false
			continue
		}
		counted.Add(c.Name, c.Config.Filters()...)
		wanted += c.Pending
		if c.Unacked > 0 { // some may be of an earlier filter, and the stream does not keep those
			others := info.State.Messages - min(selected(c.Config.Filters()), info.State.Messages)
			wanted += c.Unacked - min(others, c.Unacked)
			exact = exact && others == 0
		}
	}
	return Amount{info.State.Messages - min(wanted, info.State.Messages), !exact}
}

// selectedBy returns a function that counts the messages of a stream that are known to match some filters.
func (p *planner) selectedBy(ctx context.Context, info *streamInfo) func([]subject.Pattern) uint64 {
	counts := sync.OnceValue(func() *subject.Table[uint64] {
		table := &subject.Table[uint64]{}
		for name, n := range p.session.Subjects(ctx, p.account, info.name()) {
			table.Add(n, name)
		}
		return table
	})
	return func(filters []subject.Pattern) (sum uint64) {
		if slices.Contains(filters, ">") {
			return info.State.Messages
		}
		for _, n := range counts().Overlapping(filters...) {
			sum += n
		}
		return sum
	}
}

// MayHoldAfter is false if a stream is known to have no message of some subjects after a sequence.
func (s *Session) MayHoldAfter(ctx context.Context, account, stream string, seq uint64, subjects []subject.Pattern) bool {
	const mostRequests = 64
	if s.space.FixedLogin || len(subjects) > mostRequests {
		return true
	}
	may := true
	request := "STREAM.MSG.GET." + stream
	_ = s.once(ctx, account, []string{request}, func(c *Conn) error { // without a connection, nothing is known
		may = slices.ContainsFunc(subjects, func(p subject.Pattern) bool {
			err := c.api(ctx, request, map[string]any{"seq": seq + 1, "next_by_subj": p}, nil)
			return jsapi.CodeOf(err) != jsapi.CodeNoMessage
		})
		return nil
	})
	return may
}

// Subjects returns how many messages a stream holds of each subject. It returns nil after an error, or if one answer cannot list them all.
func (s *Session) Subjects(ctx context.Context, account, stream string) map[subject.Pattern]uint64 {
	var info struct {
		Total int
		State struct{ Subjects map[subject.Pattern]uint64 }
	}
	c, err := s.conn(ctx, account, "")
	if err == nil {
		err = c.api(ctx, "STREAM.INFO."+stream, map[string]any{"subjects_filter": ">"}, &info)
	}
	if err != nil || len(info.State.Subjects) < info.Total {
		return nil
	}
	return info.State.Subjects
}
