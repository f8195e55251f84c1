//go:build integration

package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/broker/cbqs/client/clienttest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestFrozenBrokerIsNoticed(t *testing.T) {
	t.Parallel()
	server := clienttest.Serve(t, clienttest.Script(func(*peer, *cbqs.Request) { <-t.Context().Done() }))
	for { // retry: on a busy machine the dial itself may time out
		conn, err := client.Dial(t.Context(), server.Endpoint, client.Options{Policy: server.Policy, Timeout: 300 * time.Millisecond})
		if errors.Is(err, context.DeadlineExceeded) {
			continue
		} else if err != nil {
			t.Fatal(err)
		}
		s, err := conn.Open(t.Context(), server.Grant, server.Holder)
		if err == nil {
			_, err = s.Append(t.Context(), 0, nil)
		}
		if !errors.Is(err, client.ErrLost) {
			t.Errorf("got %v, want a lost connection", err)
		}
		return
	}
}
