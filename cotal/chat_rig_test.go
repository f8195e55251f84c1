//go:build integration

package cotal_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// room is the setup of one test case in a shared space: its own channels and role, a sender, and a reader's credential file.
type room struct {
	*testing.T
	space *cotaltest.Space
	name  string // names the channel and the role, and is the prefix of further channels
	alice *cotal.Conn
	bob   []byte
	reads string

	skipDiscarded bool // next passes over ErrDiscarded
}

func newRoom(t *testing.T, s *cotaltest.Space, name, reads string) *room {
	r := &room{T: t, space: s, name: name, reads: reads}
	r.alice, r.bob = s.Agent(name+"a", map[string]any{"allowPublish": []any{name, name + ".>"}}), r.reader("b")
	return r
}

// reader activates an agent that may read all channels of the room, and begins as a member of the first.
func (r *room) reader(suffix string) []byte {
	return r.space.Activate(r.name+suffix, map[string]any{"allowSubscribe": []any{r.name, r.name + ".>"}, "subscribe": []any{r.name},
		"role": r.name, "reads": r.reads})
}

func (r *room) send(to cotal.Destination, texts ...string) {
	r.Helper()
	for _, text := range texts {
		cotaltest.OK(r, r.alice.Send(r.Context(), to, text))
	}
}

func (r *room) join(c *cotal.Conn, channel string, opts ...cotal.JoinOption) *cotal.Membership {
	r.Helper()
	return cotaltest.Must(c.Join(r.Context(), channel, opts...))(r)
}

// next returns the next message or error.
func (r *room) next(c *cotal.Conn) (*cotal.Message, error) {
	ctx, cancel := context.WithTimeout(r.Context(), 40*time.Second) // below ack_wait
	defer cancel()
	for m, err := range c.Messages(ctx) {
		if !r.skipDiscarded || !errors.Is(err, cotal.ErrDiscarded) {
			return m, err
		}
	}
	return nil, errors.New("the messages have ended without an error")
}

// hear receives and acknowledges len(want) messages, and compares their texts in any order. In want, ^ marks a historical message.
func (r *room) hear(c *cotal.Conn, want ...string) {
	r.Helper()
	var got []string
	for range want {
		m := cotaltest.Must(r.next(c))(r)
		got = append(got, map[bool]string{true: "^"}[m.Historical]+m.Text())
		cotaltest.OK(r, m.Ack())
	}
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); diff != "" {
		r.Fatalf("%.2000s", diff)
	}
}

// member makes a principal a durable member of a channel, and then disconnects it.
func (r *room) member(creds []byte, channel string) {
	r.Helper()
	c := r.space.Connect(creds)
	if m := r.join(c, channel); !m.Durable() || m.Err() != nil {
		r.Fatalf("not a durable member: %v", m.Err())
	}
	c.Close()
}

func (r *room) history(c *cotal.Conn, channel string, since time.Time) (texts []string) {
	for m, err := range c.History(r.Context(), channel, since) {
		cotaltest.OK(r, err)
		texts = append(texts, m.Text())
	}
	return texts
}

func (r *room) refused(err error, code ep.Code) {
	r.Helper()
	if failure, ok := errors.AsType[*cotal.Error](err); !ok || failure.Code != code || failure.Outcome != ep.NotExecuted {
		r.Errorf("got %#v, want %s and not executed", err, code)
	}
}

func (r *room) configure(channel, config string) {
	nc := r.space.Dial("channel-writer", "space", nil)
	cotaltest.Must(nc.RequestWithContext(r.Context(), "$KV.cotal_channels_main."+channel, []byte(config)))(r)
}

func numbered(n int) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprint("n", i))
	}
	return texts
}
