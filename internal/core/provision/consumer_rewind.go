package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// A consumer keeps its position when it gets a wider filter. On a work queue, the server then takes the older messages of the new subjects
// for processed, and deletes them. So the consumer first goes back to the oldest message. It is paused until it has its new filter, or it
// would pass them again. The pause ends by itself, so a run can be killed at each step.

const (
	rewindPause = time.Minute
	ackPatience = 2 * time.Second // for the workers to finish what they hold
)

func pauseRequest(stream, name string) string { return "CONSUMER.PAUSE." + stream + "." + name }
func resetRequest(stream, name string) string { return "CONSUMER.RESET." + stream + "." + name }

// whilePaused calls do while a consumer delivers nothing. Open pull requests stay, and so does a pause that somebody else has set.
func whilePaused(ctx context.Context, c *Conn, stream string, consumer *jsplan.ConsumerInfo, do func(context.Context) error) error {
	pause := func(ctx context.Context, until time.Time) error {
		return c.api(ctx, pauseRequest(stream, consumer.Name), map[string]time.Time{"pause_until": until}, nil)
	}
	earlier, _ := time.Parse(time.RFC3339, fmt.Sprint(consumer.Config["pause_until"])) // the zero time means no pause
	until := consumer.Now.Add(rewindPause)
	if earlier.After(until) {
		until = earlier
	}
	paused, cancel := context.WithTimeout(ctx, rewindPause/2)
	defer cancel()
	err := pause(paused, until)
	if err == nil { // a cluster answers before the consumer knows
		err = awaitConsumer(paused, c, stream, consumer.Name, rewindPause, func(now *jsplan.ConsumerInfo) bool { return now.Paused })
	}
	if err == nil {
		err = do(paused)
	}
	if ctx.Err() != nil { // an interrupted run still tries to end its pause
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
	}
	return cmp.Or(err, pause(ctx, earlier))
}

var errNotYet = errors.New("the consumer has not reached the expected state")

func awaitConsumer(ctx context.Context, c *Conn, stream, name string, patience time.Duration, ready func(*jsplan.ConsumerInfo) bool) error {
	return retry.For(ctx, patience, 100*time.Millisecond, func() (again bool, err error) {
		switch now, err := c.consumer(ctx, stream, name); {
		case now == nil:
			return false, cmp.Or(err, errConsumerChanged)
		case !ready(now):
			return true, errNotYet
		}
		return false, nil
	})
}

// rewind sends a paused consumer back to the oldest message, if its queue holds any of its new subjects. It returns the consumer's state.
func (p *planner) rewind(ctx context.Context, c *Conn, stream string, d *jsplan.Durable) (*jsplan.ConsumerInfo, error) {
	name := d.Actual.Name
	gained := slice.Filter(d.Declared.Filters(), func(f subject.Pattern) bool { return !subject.CoveredBy(f, d.Actual.Config.Filters()) })
	none := p.session.HoldsNone(ctx, p.account, stream, slice.Map(gained, func(f subject.Pattern) string { return string(f) }))
	if !none && gainsFrom(d, p.session.Subjects(ctx, p.account, stream)) {
		err := awaitConsumer(ctx, c, stream, name, ackPatience, func(now *jsplan.ConsumerInfo) bool { return now.Unacked == 0 })
		if err == nil || errors.Is(err, errNotYet) {
			err = c.api(ctx, resetRequest(stream, name), map[string]int{"seq": 1}, nil)
		}
		if err != nil {
			return nil, err
		}
	}
	now, err := c.consumer(ctx, stream, name)
	if now == nil {
		return nil, cmp.Or(err, errConsumerChanged)
	}
	return now, nil
}

// gainsFrom reports whether the new filters select one of the stored subjects that the old ones do not. Those are nil if they are not known.
func gainsFrom(d *jsplan.Durable, stored map[subject.Pattern]uint64) bool {
	before := d.Actual.Config.Filters()
	after := d.Declared.Filters()
	for name := range stored {
		if subject.CoveredBy(name, after) && !subject.CoveredBy(name, before) {
			return true
		}
	}
	return stored == nil
}
