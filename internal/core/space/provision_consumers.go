package space

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// checkConsumers reports the consumers that deliver more than the contract grants. A server checks a filter only when the consumer is created or
// updated, so even a new credential would get those messages. "cotalctl apply" does this check for the spaces that it manages.
func (a assessor) checkConsumers(plan *provision.Plan) error {
	s := a.space
	switchesContract := s.Request.CutFrom != ""
	if !s.Provisioned() || s.ManagedByApply() || switchesContract {
		return nil
	}
	declared, err := resources.Declare(s.Contract, s.Topology, s.Name, s.Info.Replicas)
	if err != nil {
		return err
	}
	for _, store := range target.StoresOf(plan, declared) {
		if store.Actual == nil || !declared.NamesConsumers(store.Account, store.Stream) {
			continue
		}
		target.ObserveConsumers(s.Env.Context, store, s.session)
		if !store.ConsumersKnown {
			a.assessed.Warn(apply.Unmet, apply.KindStream, store.Label, "its consumers cannot be checked, because not all of them have answered")
		}
		for _, c := range store.Consumers {
			if part := declared.BeyondRows(resources.Existing{Account: store.Account, Stream: store.Next(), Config: c.Config}); part != "" {
				a.assessed.Warn(apply.Unmet, apply.KindConsumer, store.Label+"/"+c.Name,
					"this consumer still delivers "+string(part)+", which is more than the contract grants")
			}
		}
	}
	return nil
}

// verifyConsumers fails if [assessor.checkConsumers] has found anything.
func verifyConsumers(assessed *apply.Plan) error {
	unmet := slice.Filter(assessed.Items, func(i apply.Item) bool { return i.Effect == apply.Unmet })
	if len(unmet) == 0 {
		return nil
	}
	hint := "let the consumer's client set the new filter; or delete the consumer (cotalctl explain cluster#repairs), " +
		"which loses its position, and provision its principal or endpoint again"
	if unmet[0].Kind == apply.KindStream {
		hint = "cotalctl doctor shows which consumers do not answer; run this again when they do"
	}
	names := apply.Names(assessed.With(apply.Unmet))
	return exit.Refused(fmt.Errorf("the contract is provisioned, but it is not known to be enforced for %s", names), hint)
}
