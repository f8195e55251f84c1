package provision

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
)

// lookupQuiet is how long to wait for more answers after the first one. Not every server answers a lookup.
const lookupQuiet = 250 * time.Millisecond

// LookupAccount returns the distinct account JWTs in the servers' resolvers, sorted, with "" for a server that has none. nc must be a
// system-account connection that may publish the lookup. servers is the number of answers to expect, or 0 if unknown.
func LookupAccount(ctx context.Context, nc *nats.Conn, account string, servers int) ([]string, error) {
	var held []string
	err := gather(ctx, nc, fmt.Sprintf(claimsLookup, account), nil, servers, func(body []byte) error {
		held = append(held, string(body))
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("look up account %s: %w", account, err)
	}
	slices.Sort(held)
	return slices.Compact(held), nil
}

// gather passes answers to take until the given number of servers has answered (0 if unknown), or lookupQuiet has passed since the first
// answer.
func gather(ctx context.Context, nc *nats.Conn, subject string, body []byte, servers int, take func([]byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, nc.Opts.Timeout)
	defer cancel()
	n := 0
	err := answers(ctx, nc, subject, body, func(msg *nats.Msg) (bool, error) {
		if n++; n == 1 {
			time.AfterFunc(lookupQuiet, cancel)
		}
		return n == servers, take(msg.Data)
	})
	if n > 0 && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
