package provision

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
)

// errOtherReplicas is for a consumer that is not ours to change.
var errOtherReplicas = errors.New("with interest retention it needs as many as its stream")

// inheritReplicas gives each durable of a stream the stream's replicas. A cluster refuses interest retention until they all have them.
func (p *planner) inheritReplicas(ctx context.Context, stream string, next resources.Config) error {
	s := p.space.Open()
	defer s.Close()
	durables, err := s.ConsumerInfos(ctx, p.account, stream)
	if err != nil {
		return err
	}
	shape, err := resources.Declare(p.space.Contract, p.space.Topology, p.space.Name, p.space.Replicas)
	if err != nil {
		return err
	}
	for _, d := range durables {
		own := resources.Number(d.Config[replicas])
		if own == 0 {
			continue
		}
		err := p.inherit(ctx, stream, d, shape.Recognize(p.account, stream, d.Name))
		needed := max(1, resources.Number(next[replicas]))
		switch foreign := errors.Is(err, errOtherReplicas); {
		case foreign && own != needed:
			return fmt.Errorf("replicas of consumer %s: %w, so set its %s to %d, or delete it", d.Name, err, replicas, needed)
		case !foreign && err != nil:
			return fmt.Errorf("replicas of consumer %s: %w", d.Name, err)
		}
	}
	return nil
}

// replicateDurables plans the stream's replicas for the durables of lifecycles that an earlier contract has given fewer.
func (p *planner) replicateDurables(ctx context.Context, r *contract.Resource, declared resources.Config) error {
	want := resources.Number(declared[replicas])
	if want <= 1 || declared["retention"] != "limits" || p.space.Observe == nil {
		return nil
	}
	shape, err := resources.Declare(p.space.Contract, p.space.Topology, p.space.Name, p.space.Replicas)
	mayHaveOne := func(d *contract.Consumer) bool {
		return d.Resource == r.ID && shape.InheritsReplicas(resources.Consumer{ID: d.ID})
	}
	if err != nil || !slices.ContainsFunc(sorted.Values(p.space.Contract.Consumers), mayHaveOne) {
		return err
	}
	stream := declared["name"].(string)
	durables, err := p.session.ObserveConsumers(ctx, p.account, stream)
	if err != nil {
		return err
	}
	for _, d := range durables {
		own := resources.Number(d.Config[replicas])
		named := slice.Filter(shape.Recognize(p.account, stream, d.Name), shape.InheritsReplicas)
		if own == 0 || own >= want || len(named) == 0 {
			continue
		}
		a := Action{Kind: KindConsumer, Name: stream + "/" + d.Name, Account: p.account, Action: Update}
		a.Diff = []string{fmt.Sprintf("%s: %d → %d", replicas, own, want)}
		a.Durable = &jsplan.Durable{Declared: d.Config, Actual: &d, Next: d.Config}
		a.apply = func(ctx context.Context) error { return p.inherit(ctx, stream, d, named) }
		p.replicated = append(p.replicated, a)
	}
	return nil
}

// inherit updates one durable. It logs in as the profile that has made it, with the parameters in the durable's name.
func (p *planner) inherit(ctx context.Context, stream string, d jsplan.ConsumerInfo, declared []resources.Consumer) error {
	for _, l := range sorted.Values(p.space.Contract.Lifecycles) {
		i := slices.IndexFunc(declared, func(c resources.Consumer) bool {
			return slices.ContainsFunc(l.Durables, func(own contract.LifecycleDurable) bool { return own.Consumer == c.ID })
		})
		if i < 0 {
			continue
		}
		in := compile.Input{Values: map[string]any{}}
		for name, value := range declared[i].Params {
			in.Values[name] = value
		}
		c, err := p.space.Connect(ctx, p.account, l.By, p.space.narrow(l.By, in))
		if err != nil {
			return err
		}
		defer c.Close()
		config := maps.Clone(d.Config)
		delete(config, replicas)
		return writeConsumer(ctx, c, "update", stream, d.Name, config)
	}
	return errOtherReplicas
}
