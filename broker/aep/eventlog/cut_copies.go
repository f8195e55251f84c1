package eventlog

import (
	"context"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// copiesAtOnce is how many metadata-only copies of events are published before waiting for their acknowledgements.
const copiesAtOnce = 256

// writeCopies stores a metadata-only copy of each event of a capture level, for NATS consumers that may not see more. All instances share
// one durable for a level.
func (l *Log) writeCopies(level string) {
	for warned := false; ; {
		wrote, err := l.copyUntilError(level)
		if l.Ready() && (wrote || !warned) { // if the log is not ready, tail has already logged a warning
			warned = true
			l.log.Warn("cannot write the copies of events for a lower capture level; trying again", "level", level, "error", err)
		}
		if l.pause(l.life) != nil {
			return
		}
	}
}

func (l *Log) copyUntilError(level string) (wrote bool, _ error) {
	p, err := l.pull("cut_"+level, false)
	if err != nil {
		return false, err
	}
	defer p.close()
	for {
		var batch []message
		for len(batch) == 0 || len(batch) < copiesAtOnce && p.waiting() {
			m, ok, err := p.next(l.life)
			if err != nil {
				return wrote, err
			} else if ok {
				batch = append(batch, m)
			}
		}
		if err := l.copyAll(batch); err != nil {
			return wrote, err
		}
		wrote = true
	}
}

// copyAll acknowledges the originals once their copies are stored. A crash in between causes duplicate copies, which AEP allows.
func (l *Log) copyAll(batch []message) error {
	ctx, cancel := context.WithTimeout(l.life, requestWait)
	defer cancel()
	var acks []jetstream.PubAckFuture
	for _, m := range batch {
		e, err := l.entry(ctx, m)
		if err != nil {
			return err
		} else if e == nil {
			continue
		}
		if body := e.Cut(aep.Metadata).Bytes(); len(body) <= MaxEventBytes {
			ack, err := l.js.PublishAsync(e.copyTopic, body)
			if err != nil {
				return err
			}
			acks = append(acks, ack)
		}
	}
	for _, ack := range acks {
		select {
		case <-ack.Ok():
		case err := <-ack.Err():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	for _, m := range batch {
		if err := l.conn.Publish(m.ack, nil); err != nil {
			return err
		}
	}
	return nil
}
