// Package snapshot copies an account's streams out of JetStream and back with the server's snapshot and restore API, and verifies the copy.
// Start in take.go and restore.go.
package snapshot

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// The subjects that a client works with.
const (
	API      = "$JS.API.>"
	Acks     = "$JS.SNAPSHOT.ACK.>"     // acknowledgements of snapshot chunks
	Chunks   = "$JS.SNAPSHOT.RESTORE.>" // restore chunks; a service import would add a header, which the server would read as data
	Delivery = delivery + ">"           // snapshot chunks and restore replies; not an inbox, which users may be allowed to read

	delivery = "$COTALCTL.SNAPSHOT."
)

// Reading returns the subjects needed to list streams and take snapshots.
func Reading() []string {
	return []string{"$JS.API.STREAM.NAMES", "$JS.API.STREAM.INFO.*", "$JS.API.CONSUMER.LIST.*", "$JS.API.STREAM.SNAPSHOT.*", Acks}
}

// Deleting returns the subjects of [Reading], plus the subject for deleting streams.
func Deleting() []string { return append(Reading(), "$JS.API.STREAM.DELETE.*") }

// Restoring returns the subjects of [Deleting], plus the subjects for restoring streams.
func Restoring() []string {
	return append(Deleting(), "$JS.API.STREAM.RESTORE.*", "$JS.API.STREAM.CREATE.*", "$JS.API.CONSUMER.CREATE.*.*", "$JS.API.CONSUMER.RESET.*.*", Chunks)
}

// maxPause is the longest pause between two attempts at a request.
const maxPause = 500 * time.Millisecond

// Client works on the streams of one account. It is safe for concurrent use.
type Client struct {
	Conn    *nats.Conn
	Prefix  string        // prefix for API and Acks, if the connection's account imports them
	Timeout time.Duration // timeout of a short request
}

// Gone reports whether an error says that the stream is not there.
func Gone(err error) bool { return jsapi.CodeOf(err) == jsapi.CodeNoStream }

// request calls the JetStream API, and waits up to wait for an answer.
func (c *Client) request(ctx context.Context, api string, body, into any, wait time.Duration) error {
	send := func(ctx context.Context, m *nats.Msg) (*nats.Msg, error) {
		return jsapi.FirstAnswer(ctx, c.Conn, c.Prefix, m)
	}
	return jsapi.Client{Send: send, Wait: wait, Patience: c.Timeout, NewAccount: true}.Call(ctx, api, body, into)
}

// Names lists the streams and buckets of the account, sorted.
func (c *Client) Names(ctx context.Context) ([]string, error) {
	var names []string
	for {
		var page struct {
			Total   int
			Streams []string
		}
		if err := c.request(ctx, "STREAM.NAMES", map[string]int{"offset": len(names)}, &page, c.Timeout); err != nil {
			return nil, fmt.Errorf("list the streams: %w", err)
		}
		if names = append(names, page.Streams...); len(names) >= page.Total || len(page.Streams) == 0 {
			slices.Sort(names)
			return slices.Compact(names), nil
		}
	}
}

// Delete removes a stream with its durables. A missing stream is not an error.
func (c *Client) Delete(ctx context.Context, name string) error {
	if err := c.request(ctx, "STREAM.DELETE."+name, nil, nil, c.Timeout+time.Minute); err != nil && !Gone(err) {
		return fmt.Errorf("delete stream %s: %w", name, err)
	}
	return nil
}
