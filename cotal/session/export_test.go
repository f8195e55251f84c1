//go:build integration

package session

import (
	"context"

	"github.com/nats-io/nats.go"
)

// SendRaw sends any payload in the place of a frame, as a faulty peer would.
func (s *Session) SendRaw(payload string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent.frames++
	_ = s.nc.PublishMsg(&nats.Msg{Subject: s.subject, Data: []byte(payload), Header: nats.Header{flowHeader: {flow{s.sent, s.told}.String()}}})
}

// PlaneReason is what the plane says of the session.
func (s *Session) PlaneReason(ctx context.Context) string { return s.askReason(ctx) }
