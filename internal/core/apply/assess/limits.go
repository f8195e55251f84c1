package assess

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// ofSettings is about the new settings of a stream that lose messages or cannot be undone, and the lower limits that it is within.
func (s contents) ofSettings(revertible bool) (items []apply.Item) {
	seals := slices.ContainsFunc(s.Changes, func(c resources.Change) bool { return c.Field == "sealed" && c.New != nil })
	for _, c := range s.Changes {
		lowers := jsmodel.Stream.Of(c.Field).Drops && resources.Weakens(c) || c.Field == "retention" && c.New != limits
		switch back := (resources.Change{Field: c.Field, Old: c.New, New: c.Old}); {
		case c.Field == "sealed":
			item := s.item(revertible, c, "sealing cannot be undone: the stream will never store or remove a message again")
			items = append(items, s.measured(item, item.Text, ""))
		case resources.Irreversible(back) && !seals:
			askedFor := c.New == true && s.Ownership != jsplan.Adopted // an adopted store also gets defaults that no line states
			item := s.item(revertible && !askedFor, c, "the new "+c.Field+" cannot be undone")
			if c.Field == "mirror" {
				item.Measured = "ending its mirror cannot be undone"
			}
			items = append(items, item)
		case c.Field == contract.KeyTransform && s.Messages > 0:
			items = append(items, s.item(false, c, "its stored messages keep their subjects, so a filter for the new ones passes them over"))
		case c.Field == "discard" && c.Old == "new":
			items = append(items, s.ofDiscard()...)
		case lowers && s.Next()["discard"] == "new" && s.exceeds(c.Field):
			item := s.item(revertible, c, "the new "+c.Field+" deletes nothing, but it refuses new messages until it is below that")
			items = append(items, s.measured(item, item.Text, ""))
		case lowers && s.Messages > 0:
			items = append(items, s.ofLimit(c, "the new "+c.Field))
		case c.Field == "subjects" && s.Ownership == jsplan.Adopted:
			if lost := resources.Uncovered(s.Actual.Patterns(c.Field), s.Declared.Patterns(c.Field)); lost != "" {
				used := s.Last > 0 // one that has never stored a message may be a contract's own, which it has dropped and declares again
				items = append(items, s.item(revertible || used, c, "would no longer store all of "+string(lost)))
			}
		}
	}
	return items
}

func (s contents) item(harm bool, c resources.Change, text string) apply.Item {
	item := apply.Item{Mark: apply.Look, Effect: harmIf(harm && !slices.Contains(s.Asked, c.Field)), Text: text, Cause: c.String()}
	item.Kind, item.Name = apply.StoreName(s.Label)
	return item
}

func harmIf(harm bool) apply.Effect {
	if harm {
		return apply.Deletes
	}
	return apply.Note
}

// bucketKeys gives settings the names that they have in a bucket.
var bucketKeys = strings.NewReplacer("max_age", "ttl", "max_msgs_per_subject", "history")

func (s contents) measured(item apply.Item, text, detail string) apply.Item {
	item.Messages = &s.Messages
	item.Measured = text + " (it holds " + Amount{N: s.Messages}.Of("message") + detail + ")"
	if item.Kind != apply.KindStream {
		item.Measured = bucketKeys.Replace(item.Measured)
	}
	return item
}

// exceeds reports whether the stream will be above a limit on its size, which only discard: old enforces on stored messages.
func (s contents) exceeds(field string) bool {
	limit := resources.Number(s.Next()[field])
	return limit > 0 && map[string]uint64{"max_msgs": s.Messages, "max_bytes": s.Bytes}[field] > uint64(limit)
}

// ofDiscard is about the limits that a stream was above already, and that it now enforces.
func (s contents) ofDiscard() (items []apply.Item) {
	for _, field := range []string{"max_bytes", "max_msgs"} {
		if c := (resources.Change{Field: field, Old: s.Actual[field], New: s.Next()[field]}); s.exceeds(field) && !resources.Weakens(c) {
			items = append(items, s.ofLimit(c, "with discard: old, its "+field))
		}
	}
	return items
}

// ofLimit measures what a lower limit deletes. Where the server does not tell, all messages are at stake.
func (s contents) ofLimit(c resources.Change, setting string) apply.Item {
	limit := uint64(max(0, resources.Number(c.New)))
	lost := Amount{s.Messages, true}
	var about, detail string
	switch c.Field {
	case "max_msgs":
		lost = Amount{N: s.Messages - min(limit, s.Messages)}
	case "max_msgs_per_subject":
		lost = s.beyondHistory(limit)
	case "max_age":
		lost = s.olderThan(time.Duration(resources.Number(c.New)))
		detail = ", the oldest from " + humanize.CustomRelTime(s.Oldest, s.Now, "ago", "ago", ages)
	case "max_bytes": // the sizes of single messages are not known
		share := float64(s.Bytes-min(limit, s.Bytes)) / float64(s.Bytes)
		lost = Amount{N: uint64(math.Ceil(share * float64(s.Messages)))}
		about = "about "
		detail = " in " + humanize.IBytes(s.Bytes)
	case "retention":
		lost = s.unwanted()
	}
	if lost.N == 0 {
		item := s.item(false, c, setting+" deletes nothing now")
		return s.measured(item, item.Text, detail)
	}
	return s.measured(s.item(true, c, setting+" can delete messages"), setting+" deletes "+about+lost.Of("message"), detail)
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

func (s contents) olderThan(age time.Duration) Amount {
	cut := s.Now.Add(runTime - age)
	all := Amount{s.Messages, true}
	switch {
	case s.Now.IsZero():
		return all
	case s.Oldest.After(cut):
		return Amount{}
	case s.Newest.Before(cut):
		return Amount{N: s.Messages}
	}
	stays := s.ask(Question{Place: s.Place, About: FirstSince, Since: cut}).First
	if stays <= s.First {
		return all
	}
	return Amount{min(stays-s.First, s.Messages), s.Gaps > 0}
}

func (s contents) beyondHistory(limit uint64) (lost Amount) {
	further := s.Messages - min(s.Subjects, s.Messages) // beyond the first of each subject
	if further < limit {
		return Amount{}
	}
	if s.subjects() == nil {
		return Amount{further, true}
	}
	for _, h := range s.subjects().Overlapping(everything...) {
		lost.N += h.messages - min(limit, h.messages)
	}
	return lost
}

// unwanted counts the messages that no consumer waits for.
func (s contents) unwanted() Amount {
	consumers := slices.Clone(s.Consumers)
	slices.SortStableFunc(consumers, func(a, b Consumer) int { return cmp.Compare(b.Pending+b.Unacked, a.Pending+a.Unacked) })
	var wanted uint64
	var counted subject.Table[string]
	exact := s.ConsumersKnown
	for _, c := range consumers {
		if counted.Overlapping(c.Config.Filters()...) != nil { // it may wait for the same messages
			exact = false
			continue
		}
		counted.Add(c.Name, c.Config.Filters()...)
		wanted += c.Pending
		exact = exact && s.outside(c.Config.Filters()) == 0 // a server may keep the others for a while
		if c.Unacked > 0 {                                  // some may be of an earlier filter, and the stream does not keep those
			others := s.outside(c.Config.Filters())
			wanted += c.Unacked - min(others, c.Unacked)
		}
	}
	return Amount{s.Messages - min(wanted, s.Messages), !exact}
}

// outside counts the messages that are not known to match some filters.
func (s contents) outside(filters []subject.Pattern) uint64 {
	if slices.Contains(filters, ">") {
		return 0
	}
	within := s.stored(filters, nil)
	if within.Bound {
		return s.Messages
	}
	return s.Messages - min(within.N, s.Messages)
}
