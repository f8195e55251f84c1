package snapshot

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// Restore creates a stream from its snapshot, and returns once every replica has the data. A failed restore may leave a partial stream.
// rewound lists the durables that had to be created anew, because the snapshot lacked them, and that will redeliver acknowledged messages.
func (c *Client) Restore(ctx context.Context, s Stream, snapshot io.Reader) (rewound []string, err error) {
	if s = s.Kept(); s.Bare {
		err = c.request(ctx, "STREAM.CREATE."+s.Name, s.Config, nil, c.Timeout)
	} else {
		err = c.restore(ctx, s, snapshot)
	}
	if err == nil && (s.Changed || !newFormat(s.Server)) {
		rewound, err = c.complete(ctx, s)
	}
	if err != nil {
		return nil, fmt.Errorf("restore stream %s: %w", s.Name, err)
	}
	return rewound, c.prove(ctx, s)
}

// prove waits until the restored stream matches s. Replicas and durables appear only after the restore request ends.
func (c *Client) prove(ctx context.Context, s Stream) error {
	return retry.For(ctx, c.stepTimeout(s), maxPause, func() (bool, error) {
		got, err := c.Inspect(ctx, s.Name)
		switch {
		case err != nil:
			return !c.Conn.IsClosed(), err
		case got.lagging:
			return true, fmt.Errorf("stream %s: a replica is not current", s.Name)
		}
		return true, s.In(got)
	})
}

// Sizes of restore chunks, before compression. The server aborts if one chunk takes five seconds. Durables come first in a snapshot and are
// created one at a time, so their chunks are small.
const (
	durableChunk = 8 << 10
	messageChunk = 256 << 10
	durableSize  = 1 << 10 // an estimate
)

func (c *Client) restore(ctx context.Context, s Stream, snapshot io.Reader) error {
	answers, err := c.Conn.SubscribeSync(delivery + rand.Text())
	if err != nil {
		return err
	}
	defer answers.Unsubscribe() //nolint:errcheck // the connection may be gone by now
	var begun struct {
		Subject string `json:"deliver_subject"`
	}
	if err := c.request(ctx, "STREAM.RESTORE."+s.Name, map[string]any{"config": s.Config, "state": s.State}, &begun, c.stepTimeout(s)); err != nil {
		return err
	}
	return inChunks(snapshot, s, int(c.Conn.MaxPayload()), func(chunk []byte) error {
		return retry.For(ctx, c.Timeout, maxPause, func() (bool, error) {
			if err := c.Conn.PublishRequest(begun.Subject, answers.Subject, chunk); err != nil {
				return false, err
			}
			answer, err := next(ctx, answers, c.stepTimeout(s))
			if err == nil && len(answer.Data) > 0 {
				err = cmp.Or(jsapi.Refusal(answer.Data), jsapi.Decode(answer.Data, nil))
			}
			return errors.Is(err, nats.ErrNoResponders), err
		})
	})
}

// chunker recompresses a snapshot so that the server can decompress each chunk on its own.
type chunker struct {
	send        func([]byte) error
	small, size int // number of small chunks left, and the size of the others

	plain  []byte
	chunk  bytes.Buffer
	packer *s2.Writer
}

// Write implements io.Writer.
func (c *chunker) Write(data []byte) (int, error) {
	for rest := data; len(rest) > 0; {
		size := c.size
		if c.small > 0 {
			size = min(size, durableChunk)
		}
		n := min(len(rest), size-len(c.plain))
		if c.plain, rest = append(c.plain, rest[:n]...), rest[n:]; len(c.plain) == size {
			if err := c.flush(); err != nil {
				return 0, err
			}
		}
	}
	return len(data), nil
}

func (c *chunker) flush() error {
	if len(c.plain) == 0 {
		return nil
	}
	c.chunk.Reset()
	_, err := c.packer.Write(c.plain)
	c.plain, c.small = c.plain[:0], c.small-1
	if err = errors.Join(err, c.packer.Flush()); err != nil {
		return err
	}
	return c.send(c.chunk.Bytes())
}

// inChunks sends a snapshot, and an empty chunk for its end.
func inChunks(snapshot io.Reader, s Stream, maxPayload int, send func([]byte) error) (err error) {
	c := &chunker{send: send, small: len(s.Durables) * durableSize / durableChunk, size: min(messageChunk, maxPayload/2)}
	c.packer = s2.NewWriter(&c.chunk, s2.WriterConcurrency(1))
	if plain := s2.NewReader(snapshot); newFormat(s.Server) {
		err = fixSnapshot(c, plain, s)
	} else {
		_, err = io.Copy(c, plain)
	}
	if err == nil {
		err = c.flush()
	}
	if err != nil {
		return err
	}
	return send(nil)
}

// complete creates the durables that a snapshot lacks. Before 2.15, a snapshot has only the durables stored on the stream's leader.
func (c *Client) complete(ctx context.Context, s Stream) (rewound []string, err error) {
	var got Stream
	count := -1
	_ = retry.For(ctx, c.stepTimeout(s), maxPause, func() (bool, error) { // a cluster adds the snapshot's durables one by one
		before := count
		got, err = c.Inspect(ctx, s.Name)
		if count = len(got.Durables); err != nil || count >= len(s.Durables) || count == before {
			return false, nil
		}
		time.Sleep(time.Second)
		return true, errSilent
	})
	if err != nil {
		return nil, err
	}
	for _, d := range s.Durables {
		if _, found := got.durable(d.Name); found {
			continue
		}
		placed, err := c.remake(ctx, s, d)
		if err != nil {
			return nil, fmt.Errorf("durable %s: %w", d.Name, err)
		}
		if !placed {
			rewound = append(rewound, d.Name)
		}
	}
	return rewound, nil
}

// remake creates a durable from its configuration, and reports whether it resumes after its acknowledged messages.
func (c *Client) remake(ctx context.Context, s Stream, d Durable) (placed bool, err error) {
	from := d.AckFloor + 1
	if s.Bare {
		from = 1
	}
	if slices.Contains([]string{"new", "last"}, settingsOf(d.Config).Deliver) { // these policies would skip the pending messages
		if d.Config, err = with(d.Config, map[string]any{"deliver_policy": "by_start_sequence", "opt_start_seq": from}); err != nil {
			return false, err
		}
		placed = true
	}
	id := s.Name + "." + d.Name
	if err := c.request(ctx, "CONSUMER.CREATE."+id, map[string]any{"stream_name": s.Name, "config": d.Config}, nil, c.Timeout); err != nil {
		return false, err
	}
	if placed || from == 1 {
		return true, nil
	}
	return serverfacts.ResetsConsumers.HoldsOn(c.Conn.ConnectedServerVersion()) &&
		c.request(ctx, "CONSUMER.RESET."+id, map[string]uint64{"seq": from}, nil, c.Timeout) == nil, nil
}

// stallTime is how long after its client was killed a server is sure to have aborted a restore.
const stallTime = 7 * time.Second

// Settle waits until a cluster has aborted any interrupted restores of these streams. An abort deletes the stream by name, and would
// otherwise delete a new restore of it.
func (c *Client) Settle(ctx context.Context, cutOff []string) {
	if c.Conn.ConnectedClusterName() == "" {
		return
	}
	_ = retry.For(ctx, stallTime, maxPause, func() (bool, error) {
		names, err := c.Names(ctx)
		if err == nil && slices.ContainsFunc(cutOff, func(name string) bool { return slices.Contains(names, name) }) {
			return true, errSilent
		}
		return false, err
	})
}
