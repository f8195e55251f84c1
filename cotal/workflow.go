package cotal

import (
	"context"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	workflow "github.com/cotalctl/cotalctl/cotal/journal"
	"github.com/cotalctl/cotalctl/cotal/rail"
)

// Runs returns the records of the endpoint's workflow runs (§14). The instance must have been added with --runs. Call it once: each call
// opens a connection that lasts until [Conn.Close].
func (s *Service) Runs(ctx context.Context) (*workflow.Records, error) {
	const route = "/v1/run/records"
	var b exchange.Bearer
	if err := s.conn.askPlane(ctx, route, struct{}{}, &b); err != nil {
		return nil, err
	}
	nc, err := s.conn.dialRenewing(b, func() (next exchange.Bearer, err error) {
		ctx, cancel := rail.Bounded(s.conn.life)
		defer cancel()
		err = s.conn.askPlane(ctx, route, struct{}{}, &next)
		return next, err
	})
	if err != nil {
		return nil, err
	}
	s.conn.onClose(nc.Close)
	return workflow.Open(nc, s.conn.space, s.Endpoint)
}

// LeaseRun gets a lease for one of the endpoint's runs from the plane, and connects as its driver. Pass both to [workflow.Run.Activate],
// which supersedes every earlier lease. The caller closes the connection. It lasts 24 hours; after that, lease the run again.
func (s *Service) LeaseRun(ctx context.Context, run string) (*nats.Conn, workflow.Lease, error) {
	var leased struct {
		Holder       string          `json:"holder"`
		Epoch        uint64          `json:"epoch"`
		FencingToken uint64          `json:"fencingToken"`
		TakeoverID   string          `json:"takeoverId"`
		Bearer       exchange.Bearer `json:"bearer"`
	}
	if err := s.conn.askPlane(ctx, "/v1/run/lease", map[string]string{"run": run}, &leased); err != nil {
		return nil, workflow.Lease{}, err
	}
	nc, err := s.conn.dialBearer(leased.Bearer)
	return nc, workflow.Lease{Holder: leased.Holder, Epoch: leased.Epoch, FencingToken: leased.FencingToken, TakeoverID: leased.TakeoverID}, err
}
