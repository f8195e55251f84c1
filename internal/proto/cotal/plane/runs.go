package plane

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/journal"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const runRecords, runDriver = "run-records", "run-driver"

// runHost is the incarnation of an instance that may drive the workflow runs of its endpoint (§14.6).
type runHost struct {
	Act
	endpoint string
	epoch    uint64
}

// admitRunHost authenticates the calling instance. It reads the epoch before it verifies the credential, so that a superseded process cannot
// get its successor's epoch.
func (s *Server) admitRunHost(ctx context.Context) (none runHost, err error) {
	act, err := s.presenter(ctx)
	if err != nil {
		return none, err
	}
	status, err := s.plane.Show(ctx, act.holder().Principal)
	if err != nil {
		return none, err
	} else if _, err := s.plane.Verify(ctx, act.credential()); err != nil {
		return none, err
	}
	endpoint, _ := status.Grants[endpointKey].(string)
	if status.Grants[runsKey] != true {
		return none, api.Errorf(api.PermissionDenied, "add an instance with cotalctl endpoint add --runs", "%s may not drive runs", status.Principal)
	}
	return runHost{act, endpoint, status.Epoch}, nil
}

// runBearer signs a login token that depends on the root credential of the host's epoch. So a takeover of the instance revokes it.
func (s *Server) runBearer(ctx context.Context, h runHost, profile string, params cotal.Params) (api.Bearer, error) {
	expires := s.config.Env.Now().Add(dutyLifetime)
	root, err := s.plane.MintRoot(ctx, h.holder(), h.epoch, expires)
	if err != nil {
		return api.Bearer{}, err
	}
	return s.bearer(profile, actOf(root), params, expires)
}

func (s *Server) loginRunRecords(ctx context.Context, _ api.Done) (api.Bearer, error) {
	h, err := s.admitRunHost(ctx)
	if err != nil {
		return api.Bearer{}, err
	}
	return s.runBearer(ctx, h, runRecords, cotal.Params{"endpoint": h.endpoint})
}

// leaseRun hands out a lease that outranks all that were handed out before, with a new takeover id. It stores nothing of its own: the
// fencing token is the revision at which the mint has left the host's gate.
func (s *Server) leaseRun(ctx context.Context, in api.RunName) (out api.LeasedRun, err error) {
	h, err := s.admitRunHost(ctx)
	if err != nil {
		return out, err
	} else if err := s.checkRunOwner(ctx, in.Run, h.endpoint); err != nil {
		return out, err
	}
	out = api.LeasedRun{Holder: h.holder().Dot(), Epoch: h.epoch, TakeoverID: journal.NewTakeoverID()}
	lock := s.lockOf("leases of " + h.holder().LifecycleUID) // or two could read the same revision
	lock.Lock()
	defer lock.Unlock()
	note(ctx, "run", in.Run, "takeover", out.TakeoverID)
	if out.Bearer, err = s.runBearer(ctx, h, runDriver, cotal.Params{"runId": in.Run, "takeoverId": out.TakeoverID}); err != nil {
		return out, err
	}
	out.FencingToken, err = s.plane.GateRevision(ctx, h.holder())
	return out, err
}

// checkRunOwner fails unless the endpoint was the first to store a spec for the run. A journal's subject does not name the endpoint, and
// any host can store a spec under a run id that it has seen.
func (s *Server) checkRunOwner(ctx context.Context, run, endpoint string) error {
	if !ep.ValidID(run) {
		return api.Errorf(api.BadRequest, "", "%.80q is not a run id", run)
	}
	for first, err := range s.registrar.Registry.Records.List(ctx, ep.Join("run.*", run, "spec"), 0) {
		if err != nil || first.Key == ep.Join("run", ep.Token(endpoint), run, "spec") {
			return err
		}
		break
	}
	return api.Errorf(api.NotFound, "", "%s has not started the run %s", endpoint, run)
}
