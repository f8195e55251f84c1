package snapshot

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

func newFormat(version string) bool { return serverfacts.SnapshotsMessages.HoldsOn(version) }

// ReadBy returns an error unless a server of the given version can restore the stream's snapshot.
func (s Stream) ReadBy(version string) error {
	if newFormat(s.Server) && !newFormat(version) {
		return fmt.Errorf("nats-server %s cannot read the snapshots of %s; use %s", version, s.Server, serverfacts.SnapshotsMessages.Since())
	}
	return nil
}

// ErrStalled reports that the server aborted a snapshot because it was read too slowly.
var ErrStalled = errors.New("the server gave up: the store or this machine stalled")

// Take writes a stream's snapshot to w. It fails with ErrStalled if w blocks for minutes.
func (c *Client) Take(ctx context.Context, name string, w io.Writer) (Stream, error) {
	s, err := c.Inspect(ctx, name)
	if err != nil {
		return s, err
	}
	before := s.State
	if s.Settings().Storage == "memory" && !newFormat(s.Server) {
		s.Bare = true
		return s, nil
	}
	out := newBuffer(w, bufferedChunks, stallPace)
	if err := cmp.Or(c.receive(ctx, &s, out), out.close()); err != nil {
		return s, fmt.Errorf("snapshot of stream %s: %w", name, err)
	}
	after, err := c.Inspect(ctx, name)
	s.Changed = after.State != before
	s.Durables = slices.DeleteFunc(s.Durables, func(d Durable) bool {
		_, found := after.durable(d.Name)
		return !found
	})
	for i, d := range s.Durables { // the count in the snapshot is between the counts before and after it
		later, _ := after.durable(d.Name)
		s.Durables[i].Waiting = min(d.Waiting, later.Waiting)
	}
	return s, err
}

func (c *Client) receive(ctx context.Context, s *Stream, out *buffer) error {
	sub, err := c.Conn.SubscribeSync(delivery + rand.Text())
	if err != nil {
		return err
	}
	defer sub.Unsubscribe() //nolint:errcheck // the connection may be gone by now
	begun := struct {
		Config *json.RawMessage
		State  *State
	}{&s.Config, &s.State}
	if err := c.request(ctx, "STREAM.SNAPSHOT."+s.Name, map[string]string{"deliver_subject": sub.Subject}, &begun, c.Timeout); err != nil {
		return err
	}
	for {
		msg, err := next(ctx, sub, c.stepTimeout(*s))
		if err != nil {
			return err
		}
		if len(msg.Data) == 0 {
			return ending(msg.Header)
		}
		if err := out.add(msg.Data); err != nil {
			return err
		}
		if msg.Reply != "" {
			if err := c.Conn.Publish(c.Prefix+msg.Reply, nil); err != nil {
				return err
			}
		}
	}
}

// ending returns the error in a snapshot's final message, if any.
func ending(h nats.Header) error {
	switch status := h.Get("Status") + " " + h.Get("Description"); {
	case h.Get("Status") == "" || h.Get("Status") == "204":
		return nil
	case status == "408 No Flow Response":
		return ErrStalled
	default:
		return fmt.Errorf("the server gave up: %q", status)
	}
}

func next(ctx context.Context, sub *nats.Subscription, wait time.Duration) (*nats.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return sub.NextMsgWithContext(ctx)
}

// Work estimates how long a slow server needs to transfer the stream, at one megabyte or ten durables per second.
func (s Stream) Work() time.Duration {
	return time.Duration(s.State.Bytes>>20+uint64(len(s.Durables)/10)) * time.Second
}

// stepTimeout is the timeout of a step that may process the whole stream.
func (c *Client) stepTimeout(s Stream) time.Duration { return 3*c.Timeout + s.Work() }

// NeedsPayload reports whether a server restores the stream only if each message fits its max_payload.
func NeedsPayload(s Stream) bool { return newFormat(s.Server) }
