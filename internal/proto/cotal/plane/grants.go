package plane

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Extra keys in the stored grants of a lifecycle. No parameter can have such a name.
const (
	viewsKey    = "cotalctl.views"
	endpointKey = "cotalctl.endpoint" // the endpoint that the lifecycle is an instance of
	runsKey     = "cotalctl.runs"     // the instance may drive workflow runs
	programKey  = "cotalctl.program"
	spawnerKey  = "cotalctl.spawner" // no change of grants touches it
)

func encodeGrants(g api.Grants) cotal.Params {
	stored := paramsOf(g.Params)
	if len(g.Views) > 0 {
		stored[viewsKey] = slices.Compact(slices.Sorted(slices.Values(g.Views)))
	}
	if g.Program != "" {
		stored[programKey] = g.Program
	}
	if g.Spawner.Valid() {
		stored[spawnerKey] = map[string]any{"id": g.Spawner.ID, "lifecycleUid": g.Spawner.UID}
	}
	return stored
}

func decodeGrants(stored cotal.Params) api.Grants {
	g := api.Grants{Params: paramsOf(stored)}
	g.Program, _ = stored[programKey].(string)
	if recode(stored[viewsKey], &g.Views) != nil {
		g.Views = nil
	}
	if recode(stored[spawnerKey], &g.Spawner) != nil {
		g.Spawner = ep.Caller{}
	}
	return g
}

// paramsOf returns a copy of stored grants without the extra keys.
func paramsOf(stored cotal.Params) cotal.Params {
	params := cotal.Params{}
	maps.Copy(params, stored)
	for _, key := range []string{viewsKey, endpointKey, runsKey, programKey, spawnerKey} {
		delete(params, key)
	}
	return params
}

// fingerprint returns a string that is equal for equal grants.
func fingerprint(stored cotal.Params) string {
	text, _ := json.Marshal(stored) // cannot fail: the grants were decoded from JSON
	return string(text)
}

func checkViews(in api.Activation) error {
	for _, view := range in.Views {
		if !slices.Contains(views, view) {
			return api.Errorf(api.BadRequest, "", "the view must be one of %s, not %q", strings.Join(views, ", "), view)
		} else if in.Subject == "" {
			return api.Errorf(api.BadRequest, "add --subject", "only a person can have a view")
		}
	}
	return nil
}

// loginParams returns the parameters that a login token carries. It fills in defaults, and drops the parameters that affect no permission.
func (s *Server) loginParams(g api.Grants) cotal.Params {
	params := cotal.Params{}
	for _, p := range s.issuing().Contract.Profiles[agentProfile].Params {
		if p.Name == "reads" {
			params[p.Name] = p.Default
		}
	}
	if joined, ok := g.Params["subscribe"]; ok {
		params["allowSubscribe"] = joined
	}
	maps.Copy(params, g.Params)
	delete(params, "subscribe")
	delete(params, "readers")
	return params
}

// provisioner removes the extra keys from stored grants before the compiler sees them.
type provisioner struct{ durables }

func (p provisioner) Check(params cotal.Params) error { return p.holders().Check(paramsOf(params)) }

func (p provisioner) Provision(ctx context.Context, params cotal.Params) error {
	return p.holders().Provision(ctx, paramsOf(params))
}

func (p provisioner) Frontiers(ctx context.Context, params cotal.Params) (map[string]uint64, error) {
	return p.holders().Frontiers(ctx, paramsOf(params))
}

func (p provisioner) Remove(ctx context.Context, params cotal.Params) error {
	return p.holders().Remove(ctx, paramsOf(params))
}
