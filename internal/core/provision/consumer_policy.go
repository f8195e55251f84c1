package provision

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// narrowedMark is the metadata key of a consumer whose filters were narrowed. It holds the last sequence delivered before, and the old filters.
const narrowedMark = "cotalctl.narrowed"

// ConsumerInfo is an answer to CONSUMER.INFO.
type ConsumerInfo struct {
	Name      string           `json:"name"` // Config has no name if the client gave none
	Created   string           `json:"created"`
	Config    resources.Config `json:"config"`
	Pending   uint64           `json:"num_pending"`
	Unacked   uint64           `json:"num_ack_pending"`
	Pulls     int              `json:"num_waiting"`
	Paused    bool             `json:"paused"`
	Delivered position         `json:"delivered"`
	AckFloor  position         `json:"ack_floor"`
	Now       time.Time        `json:"ts"` // by the server's clock
}

type position struct {
	Seq   uint64    `json:"stream_seq"`
	Count uint64    `json:"consumer_seq"`
	At    time.Time `json:"last_active"`
}

// Waiting returns how many messages a stream may be keeping for the consumer. A consumer with max_deliver does not count the messages that
// it has given up on, so the result may then be all messages of the stream.
func (c *ConsumerInfo) Waiting(in *Store) uint64 {
	if resources.Number(c.Config["max_deliver"]) > 0 && c.Delivered.Seq > 0 && in.Next()["retention"] != "limits" {
		return max(in.Messages, c.Pending+c.Unacked)
	}
	created, _ := time.Parse(time.RFC3339, c.Created)
	behind := in.Last > c.Delivered.Seq && in.Newest.After(created)
	if unfiltered(c.Config) && c.Pending == 0 && behind { // its count may stand still, see refiltered
		return min(in.Messages, in.Last-c.Delivered.Seq+c.Unacked)
	}
	return c.Pending + c.Unacked
}

// Redelivers returns the consumer's old, wider filters, as long as messages delivered under them are unacknowledged. The server redelivers
// such messages whatever the current filter is.
func (c *ConsumerInfo) Redelivers() (filters []any) {
	seq, rest, _ := strings.Cut(fmt.Sprint(c.Config.Metadata()[narrowedMark]), " ")
	if last, _ := strconv.ParseUint(seq, 10, 64); c.Unacked > 0 && c.AckFloor.Seq < last {
		for filter := range strings.FieldsSeq(rest) {
			filters = append(filters, filter)
		}
	}
	return filters
}

// Settled reports whether apply has narrowed the consumer, and no message of its old filters can come again.
func (c *ConsumerInfo) Settled() bool {
	return c.Config.Metadata()[narrowedMark] != nil && c.Redelivers() == nil
}

// Durable describes a consumer in the plan of a space.
type Durable struct {
	Ownership Ownership        // Owned, Adopted or Unmarked
	Declared  resources.Config // of an existing consumer, only the filters and the stated settings in it apply
	Actual    *ConsumerInfo    // nil if it does not exist
	Next      resources.Config // all settings of an existing one after the run
	Narrows   bool
	Widens    bool
	Rewinds   bool // the update fetches the stored messages of the new subjects
	Returns   bool // see Return
	rank      int  // see orderDurables
}

// policyDurable plans a consumer of a policy. An update keeps the settings that the policy has not stated. actual may be nil.
func (p *planner) policyDurable(a *Action, stream string, declared resources.Config, actual *ConsumerInfo) {
	store := p.store(stream)
	d, retention := &Durable{Declared: declared, Actual: actual}, store.Next()["retention"]
	a.Durable = d
	metadata := map[string]any{resources.PolicyMark: p.space.Contract.Name}
	maps.Copy(metadata, declared.Metadata())
	declared["metadata"] = metadata
	if retention == "workqueue" {
		d.rank = 3
	}
	if actual == nil {
		return
	}
	marked := actual.Config.Metadata()[resources.PolicyMark] == p.space.Contract.Name
	label := a.Name
	if p.space.Label != nil {
		label = p.space.Label(a.Account, a.Name)
	}
	switch {
	case marked || store.Ownership.TookConsumers() && p.space.MadeUnmarked != nil && p.space.MadeUnmarked(a.Name, actual):
	case store.Ownership.TookConsumers() && p.space.Returns != nil && p.space.Returns(a.Account, a.Name, actual.Created, actual.Config):
	case slices.Contains(p.space.Adopt, label):
		d.Ownership = Adopted
	default:
		d.Ownership, a.Action = Unmarked, None
		a.Reason = "exists and was not made by this policy: left alone; --adopt " + label + " takes it over"
		return
	}
	next := refiltered(actual.Config, declared)
	lost, gained := resources.Uncovered(actual.Config.Filters(), next.Filters()), resources.Uncovered(next.Filters(), actual.Config.Filters())
	for _, change := range filterChanges(actual.Config, next) {
		if lost+gained != "" || !strings.HasPrefix(change, "filter_subject") {
			a.Diff = append(a.Diff, change)
		}
	}
	backoff, _ := next["backoff"].([]any)
	if most := resources.Number(next["max_deliver"]); most > 0 && most < int64(len(backoff)) {
		a.Action = Refuse
		a.Reason = fmt.Sprintf("its max_deliver of %d is below the number of values of its backoff: state both in the policy", most)
		return
	}
	d.Next = next
	d.Widens = gained != ""
	d.Rewinds = d.Widens && retention == "workqueue" && actual.canRewind()
	if d.Rewinds {
		a.Needs = []string{pauseRequest(stream, actual.Name), resetRequest(stream, actual.Name)}
	}
	a.Action = Update
	if marked && len(a.Diff) == 0 && slices.Equal(resources.Stated(actual.Config), resources.Stated(next)) {
		a.Action = None
	}
	if d.Narrows, d.rank = lost != "", 2; d.Narrows == (retention == "workqueue") {
		d.rank = 1
	}
	needs := a.Needs
	a.apply = func(ctx context.Context) error { return p.refilter(ctx, stream, d, needs) }
}

func filterChanges(actual, next resources.Config) (changes []string) {
	for _, c := range resources.Diff(actual, next) {
		switch {
		case c.New == nil && jsmodel.Consumer.Of(c.Field).Default != nil:
			was, _, _ := strings.Cut(c.String(), " → ")
			changes = append(changes, was+" → default")
		case c.Field != "metadata":
			changes = append(changes, c.String())
		}
	}
	return changes
}

// Return is the action that narrows a consumer of the policy to one filter, and leaves it to its client. One with unacknowledged messages
// keeps its marks until a later run finds it Settled.
func (s *Session) Return(account, stream string, actual *ConsumerInfo, filter subject.Pattern) Action {
	id := stream + "." + actual.Name
	filters := resources.Config{}
	request := "CONSUMER.CREATE." + id
	if filter != ">" {
		filters["filter_subject"] = string(filter)
		request += "." + string(filter)
	}
	declared := refiltered(actual.Config, filters)
	d := &Durable{Declared: declared, Actual: actual, Returns: true}
	d.Narrows = resources.Uncovered(actual.Config.Filters(), declared.Filters()) != ""
	a := Action{Kind: KindConsumer, Name: stream + "/" + actual.Name, Account: account, Action: Update, Durable: d,
		Diff: filterChanges(actual.Config, declared), Needs: []string{request}}
	a.Diff = append(a.Diff, "left to its client")
	a.apply = func(ctx context.Context) error {
		return s.once(ctx, account, append(a.Needs, "CONSUMER.INFO."+id), func(c *Conn) error {
			now, err := d.asPlanned(ctx, c, stream)
			if err != nil {
				return err
			}
			return d.update(ctx, c, stream, now)
		})
	}
	return a
}

// orderDurables lets an interest stream get its new consumers and wider filters first, so that no subject is without a consumer in
// between. A work queue refuses filters that overlap, so there the narrower filters come first and the new consumers last.
func orderDurables(actions []Action) {
	rank := func(a Action) int { return cmp.Or(a.Durable, &Durable{}).rank }
	slices.SortStableFunc(actions, func(a, b Action) int { return rank(a) - rank(b) })
}

func unfiltered(c resources.Config) bool {
	return c["filter_subject"] == nil && c["filter_subjects"] == nil
}

// refiltered returns a consumer's configuration with the declared filters, stated settings and marks.
func refiltered(actual, declared resources.Config) resources.Config {
	next, metadata := maps.Clone(actual), map[string]any{}
	maps.DeleteFunc(next, func(key string, _ any) bool { return strings.HasPrefix(key, "filter_subject") })
	for _, key := range []string{"filter_subject", "filter_subjects"} {
		if declared[key] != nil {
			next[key] = declared[key]
		}
	}
	// A server stops telling a consumer of new messages if an update leaves it without a filter.
	if unfiltered(next) && !unfiltered(actual) {
		next["filter_subjects"] = []any{">"}
	}
	stated := resources.Stated(declared)
	for _, key := range append(resources.Stated(actual), stated...) {
		switch {
		case jsmodel.Consumer.Of(key).Access != jsmodel.Amount: // another program has written the mark
		case slices.Contains(stated, key):
			next[key] = declared[key]
		case key == "ack_wait" || key == "max_deliver":
			next[key] = json.Number(fmt.Sprint(jsmodel.Consumer.Of(key).Default))
		default: // the server fills in max_ack_pending, which the limits of the stream may lower
			delete(next, key)
		}
	}
	maps.Copy(metadata, actual.Metadata())
	delete(metadata, contract.StatedMark)
	maps.Copy(metadata, declared.Metadata())
	next["metadata"] = metadata
	return next
}

var errConsumerChanged = errors.New("another program deleted or changed it after the plan was made")

// asPlanned reads a consumer, and fails if it is no longer as the plan saw it.
func (d *Durable) asPlanned(ctx context.Context, c *Conn, stream string) (*ConsumerInfo, error) {
	now, err := c.consumer(ctx, stream, d.Actual.Name)
	if now == nil || len(resources.Diff(now.Config, d.Actual.Config)) > 0 {
		return nil, cmp.Or(err, errConsumerChanged)
	}
	return now, nil
}

// refilter carries out the update of a consumer.
func (p *planner) refilter(ctx context.Context, stream string, d *Durable, needs []string) error {
	name := d.Actual.Name
	c, err := p.lazy(ctx, stream+"/"+name)
	if err != nil {
		return err
	}
	now, err := d.asPlanned(ctx, c, stream)
	switch {
	case err != nil:
		return err
	case !d.Rewinds:
		return d.update(ctx, c, stream, now)
	}
	return p.session.once(ctx, p.account, append(needs, "CONSUMER.INFO."+stream+"."+name), func(steering *Conn) error {
		return whilePaused(ctx, steering, stream, now, func(ctx context.Context) error {
			rewound, err := p.rewind(ctx, steering, stream, d)
			if err != nil {
				return err
			}
			return d.update(ctx, c, stream, rewound)
		})
	})
}

// update gives a consumer the declared filters.
func (d *Durable) update(ctx context.Context, c *Conn, stream string, now *ConsumerInfo) error {
	next := refiltered(now.Config, d.Declared)
	if d.Narrows {
		words := append([]any{now.Delivered.Seq}, now.Redelivers()...)
		for _, filter := range now.Config.Filters() {
			words = append(words, filter)
		}
		next.Metadata()[narrowedMark] = strings.TrimSpace(fmt.Sprintln(words...))
	}
	mayRedeliver := d.Narrows && now.Unacked > 0
	if d.Returns && !mayRedeliver { // a server refuses the client's own request to create it, if the metadata differ
		delete(next.Metadata(), resources.PolicyMark)
		delete(next.Metadata(), narrowedMark)
	}
	return writeConsumer(ctx, c, "update", stream, now.Name, next)
}
