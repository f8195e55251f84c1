package space

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
)

// refuseShortRetention refuses an update that would keep fewer messages than an invariant of the contract requires. The audit reports
// that too, but cannot bring the messages back.
func refuseShortRetention(s record.Loaded, plan *provision.Plan, now time.Time) error {
	for _, inv := range s.Contract.Invariants {
		if inv.Severity != "error" || !inv.In(s.Topology.Name) {
			continue
		}
		minimums := map[string]any{}
		if inv.MinAge > 0 {
			minimums["max_age"] = int64(inv.MinAge)
		}
		maps.Copy(minimums, inv.Settings)
		for _, id := range inv.On { // the stores that the invariant is about
			waived := slices.ContainsFunc(s.Contract.Waivers, func(w *contract.Waiver) bool {
				return w.Code == inv.Code && w.About == id && !w.Expired(now)
			})
			for _, key := range sorted.Keys(minimums) {
				required, stated := minimums[key].(int64)
				limit, _ := s.Contract.Resources[id].Config[key].(int64)
				isRetentionLimit := stated && jsmodel.Stream.Of(key).Drops // at this limit, a stream removes messages
				tooShort := isRetentionLimit && keepsLess(limit, required)
				if !tooShort || waived {
					continue
				}
				why := fmt.Sprintf("%s would drop messages that invariant %s (%s) keeps: change the invariant too, if that is intended",
					key, inv.Code, inv.Pos)
				if err := refuseUpdate(s, plan, id, key, why); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// keepsLess reports whether limit is stricter than another limit. Zero or less means no limit.
func keepsLess(limit, than int64) bool { return limit > 0 && (than <= 0 || limit < than) }

// refuseUpdate refuses the action that lowers a limit of a store, if the plan has one.
func refuseUpdate(s record.Loaded, plan *provision.Plan, store, key, why string) error {
	scope, err := compile.NewScope(s.Contract, s.Topology, nil, compile.Input{Values: map[string]any{compile.SpaceParam: s.Name}})
	if err != nil {
		return err
	}
	stream, err := scope.StreamName(store)
	for i, a := range plan.Actions {
		lowers := slices.ContainsFunc(a.Changes, func(c resources.Change) bool {
			return c.Field == key && keepsLess(resources.Number(c.New), resources.Number(c.Old))
		})
		if a.Action == provision.Update && lowers && a.Name == stream {
			plan.Actions[i].Action = provision.Refuse
			plan.Actions[i].Reason = why
		}
	}
	return err
}
