package native

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/queue"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// withSource opens a source and runs use in a goroutine of its own.
func (se *session) withSource(open *cbqs.OpenSubscription, use func(*queue.Source)) error {
	source, err := se.queue.Subscribe(se.service.ctx, se.grant, open)
	if err != nil {
		return err
	}
	if err := se.service.countSource(se, 1); err != nil {
		source.Close()
		return err
	}
	se.service.wg.Go(func() {
		defer se.service.countSource(se, -1)
		defer source.Close()
		defer context.AfterFunc(se.service.ctx, source.Close)() // Take may wait for a commit that never comes
		use(source)
	})
	return nil
}

// take waits for records. It returns an error instead if the grant has expired or been revoked meanwhile.
func (se *session) take(ctx context.Context, source *queue.Source, maxBytes uint64) ([]cbqs.Delivery, error) {
	records, err := source.Take(ctx, maxBytes)
	if _, ended := se.check(); ended != nil {
		return nil, ended
	}
	return records, err
}

// pull answers a read or a lease with records, or with an empty result when its wait is over.
func (se *session) pull(c *call, r request, open *cbqs.OpenSubscription) {
	err := se.withSource(open, func(source *queue.Source) {
		ctx, cancel := context.WithTimeout(se.ctx, r.wait)
		defer cancel()
		records, err := se.take(ctx, source, r.maxBytes)
		switch {
		case err == nil:
			se.service.release(se, c)
			for i := range records {
				se.service.publish(c.reply, recordMessage(&records[i], len(records)-1-i))
			}
		case !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled):
			se.finish(c, nil, err)
		case open.Cursor != nil:
			se.finish(c, new(source.Progress()), nil)
		default:
			se.finish(c, &cbqs.OK{}, source.Blocked())
		}
	})
	if err != nil {
		se.finish(c, nil, err)
	}
}

// feed publishes new records until its timer stops it.
type feed struct {
	ctx   context.Context
	stop  context.CancelFunc
	timer *time.Timer
}

// watch starts a feed, or extends a running one.
func (se *session) watch(r request, open *cbqs.OpenSubscription) error {
	maps.DeleteFunc(se.feeds, func(_ string, f *feed) bool { return f.ctx.Err() != nil })
	if f := se.feeds[r.feed]; f != nil {
		if f.timer.Stop() {
			f.timer.Reset(r.wait)
			return nil
		}
		f.stop() // stop the old feed first, so that no record is published twice
	}
	ctx, stop := context.WithCancel(se.ctx)
	f := &feed{ctx, stop, time.AfterFunc(r.wait, stop)}
	subject := se.prefixes.Live + "." + r.feed
	err := se.withSource(open, func(source *queue.Source) {
		err := se.publishRecords(ctx, source, subject)
		f.close()
		if !errors.Is(err, context.Canceled) && se.service.open.Err() == nil {
			se.service.publish(subject, errorMessage(err))
		}
	})
	if err != nil {
		f.close()
		return err
	}
	se.feeds[r.feed] = f
	return nil
}

func (f *feed) close() {
	f.timer.Stop()
	f.stop()
}

func (se *session) publishRecords(ctx context.Context, source *queue.Source, subject string) error {
	for {
		records, err := se.take(ctx, source, maxBatchBytes)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		for i := range records {
			se.service.publish(subject, recordMessage(&records[i], 0))
		}
	}
}
