package service

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestBeaconWarnsUnlessTheServiceStops(t *testing.T) {
	t.Parallel()
	r := newRig(t, true, policy, logins)
	for _, stops := range []bool{false, true} {
		var log natstest.Log
		s := must.Get(New(Config{Keys: r.site.Keys, Load: r.config.Load, Log: slog.New(slog.NewTextHandler(&log, nil)),
			Reports: true}))
		ctx, cancel := context.WithCancel(t.Context())
		stop := s.tend(ctx, &nats.Conn{}, func(string) (*nats.Conn, error) {
			if stops {
				cancel()
			}
			return nil, errors.New("no connection")
		})
		stop()
		cancel()
		natstest.OK(t, s.Drain())
		if warned := strings.Contains(log.String(), "apply cannot see"); warned == stops {
			t.Errorf("the service stops during the dial: %v; got the log %q", stops, log.String())
		}
	}
}
