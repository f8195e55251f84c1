//go:build integration && long

package eventlog_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestLongManyCursorsBehindKeepTheConnection(t *testing.T) {
	s := aeptest.New(t, aeptest.Options{})
	early := s.Serve()
	for seq := range 40 {
		_, err := early.Log.Send(patient(t), early.Login("coder"), status(t, "s", seq, strings.Repeat("x", 70_000)), eventlog.Target{})
		natstest.OK(t, err)
	}
	late := s.Serve() // a new instance has no events cached
	var readers sync.WaitGroup
	for range 300 {
		readers.Go(func() {
			c := late.Log.Follow(0)
			defer c.Close()
			if _, err := c.Next(patient(t)); err != nil {
				t.Error(err)
			}
		})
	}
	readers.Wait()
	aeptest.Equal(t, "reconnects", 0, late.Relay.Stats().Reconnects)
}
