package snapshot

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/retry"
)

// Restore makes a stream from its snapshot, and returns once every replica holds what was taken. A restore that fails may leave a part
// of the stream. It returns the durables that the snapshot lacked and that deliver again what was acknowledged.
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

// prove waits until the stream that the servers have holds what was taken: replicas and durables come after a restore has ended.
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

// Sizes of the chunks of a restore, before compression. The server gives up when it works five seconds on one chunk, and it makes the
// durables, which come first, one after another.
const (
	durableChunk = 8 << 10
	messageChunk = 256 << 10
	durableSize  = 1 << 10 // about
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
				err = decode(answer.Data, nil)
			}
			return errors.Is(err, nats.ErrNoResponders), err
		})
	})
}

// chunker packs a snapshot anew, so that the server can unpack each chunk by itself.
type chunker struct {
	send        func([]byte) error
	small, size int // how many chunks are still to be small, and the size of the others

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

// complete makes the durables that a snapshot lacks. Before 2.15 it has only those that the stream's leader keeps on its disk.
func (c *Client) complete(ctx context.Context, s Stream) (rewound []string, err error) {
	var got Stream
	count := -1
	_ = retry.For(ctx, c.stepTimeout(s), maxPause, func() (bool, error) { // a cluster takes up those of the snapshot one by one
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

// remake makes a durable from its configuration, and reports whether it goes on behind what was acknowledged.
func (c *Client) remake(ctx context.Context, s Stream, d Durable) (placed bool, err error) {
	from := d.AckFloor + 1
	if s.Bare {
		from = 1
	}
	if slices.Contains([]string{"new", "last"}, settingsOf(d.Config).Deliver) { // it would pass over what waits for it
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
	return atLeast(c.Conn.ConnectedServerVersion(), resetSince) &&
		c.request(ctx, "CONSUMER.RESET."+id, map[string]uint64{"seq": from}, nil, c.Timeout) == nil, nil
}

// stallTime is after how long a server has given up a restore whose client was killed.
const stallTime = 7 * time.Second

// Settle waits until a cluster has given up the restores of these streams, whose client may have been killed a moment ago. It then removes
// such a stream by its name, and must not meet the next one.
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
