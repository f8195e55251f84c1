package plane

import (
	"cmp"
	"context"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const serveProfile = "endpoint-serve"

func (s *Server) selectInstances(ctx context.Context, in api.InstanceName) (head ep.Govern, names []string, err error) {
	if head, err = s.registrar.Head(ctx, in.Endpoint); err == nil {
		names, err = registration.Select(head, in.Endpoint, in.Instance)
	}
	return head, names, err
}

// findInstance returns the lifecycle of the named instance, or of the endpoint's only instance.
func (s *Server) findInstance(ctx context.Context, in api.InstanceName) (h wire.Holder, status cotal.Status, err error) {
	head, names, err := s.selectInstances(ctx, in)
	switch {
	case err != nil:
		return h, status, err
	case registration.Reserved(in.Endpoint):
		return h, status, errReserved(in.Endpoint)
	case len(names) == 0:
		return h, status, api.Errorf(api.NotFound, "add one with cotalctl endpoint add", "%s has no instance", in.Endpoint)
	case len(names) > 1:
		return h, status, api.Errorf(api.BadRequest, "name one with --instance", "%s has the instances %s", in.Endpoint, strings.Join(names, ", "))
	}
	return s.find(ctx, api.Operation{Who: api.Who{Name: head.Owner + "." + head.Instances[names[0]]}})
}

// instancesOf returns the endpoint instances that a lifecycle serves. They have the same epoch as the lifecycle.
func (s *Server) instancesOf(ctx context.Context, h wire.Holder, status cotal.Status) (instances []cotal.Instance, err error) {
	if endpoint, ok := status.Grants[endpointKey].(string); ok {
		return []cotal.Instance{{Endpoint: endpoint, ID: h.Actor}}, nil
	} else if h.Principal != registration.Services {
		return nil, nil
	}
	for _, def := range servicesEndpoints() {
		head, err := s.registrar.Head(ctx, def.Endpoint)
		if err != nil {
			return nil, err
		} else if head.Instances[registration.FirstInstance] == h.LifecycleUID {
			instances = append(instances, cotal.Instance{Endpoint: def.Endpoint, ID: h.LifecycleUID})
		}
	}
	return instances, nil
}

// servicesEndpoints returns the definitions of the endpoints that the services serve.
func servicesEndpoints() []ep.Definition {
	return []ep.Definition{ep.DeliveryDefinition(), ep.ManagerDefinition()}
}

func (s *Server) takeoverInstance(ctx context.Context, in api.InstanceOperation) (api.Outcome, error) {
	h, _, err := s.findInstance(ctx, in.InstanceName)
	if err != nil {
		return api.Outcome{}, err
	}
	return s.orShutOut(takeover, s.takeoverForGood)(ctx, api.Operation{Who: api.Who{Name: h.Dot()}, UID: h.LifecycleUID, Epoch: in.Epoch,
		Creds: in.Creds, Secret: in.Secret, TTL: in.TTL})
}

// takeoverWith takes over a lifecycle together with its instances. If an earlier takeover has moved only some of them to the next epoch, it
// finishes that takeover instead.
func (s *Server) takeoverWith(ctx context.Context, in api.Operation, h wire.Holder, status cotal.Status,
	instances []cotal.Instance) (none api.Outcome, err error) {
	if in.ID != "" {
		return none, api.Errorf(api.BadRequest, "use --epoch", "%s serves an endpoint, so its takeover cannot have an operation id", h.Dot())
	}
	lowest, unfinished := status.Epoch, pending(status) == takeover
	for _, i := range instances {
		gate, err := s.plane.ShowInstance(ctx, i)
		if err != nil {
			return none, err
		}
		lowest, unfinished = min(lowest, gate.Epoch), unfinished || gate.Gate.OpKind == takeover
	}
	target := lowest + 1
	switch {
	case in.Epoch > status.Epoch:
		return none, api.Errorf(api.Expired, "", "%s is at epoch %d, not %d", h.Dot(), status.Epoch, in.Epoch)
	case in.Epoch != 0:
		target = in.Epoch + 1
	case unfinished:
		target = lowest
	}
	epoch, err := s.registrar.Takeover(ctx, h, instances, target)
	if err != nil {
		return none, err
	} else if in.Epoch != 0 {
		epoch = target
	}
	return s.issue(ctx, in, h, epoch, epoch > lowest || unfinished)
}

// removeInstances removes the instances that a lifecycle serves. Except for the services, this also retires the lifecycle.
func (s *Server) removeInstances(ctx context.Context, h wire.Holder, status cotal.Status) error {
	instances, err := s.instancesOf(ctx, h, status)
	var removals errgroup.Group
	for _, i := range instances {
		removals.Go(func() error {
			if _, err := s.registrar.Remove(ctx, i.Endpoint, i.ID); err != nil && failureOf(err).Code != api.NotFound {
				return err
			}
			return nil
		})
	}
	return cmp.Or(err, removals.Wait())
}
