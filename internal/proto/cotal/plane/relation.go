package plane

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// relation reads from the ledger whether a caller may act on a target. The services check that both lifecycles are current.
func (s *Server) relation(ctx context.Context, r ep.Relation) (none ep.Related, err error) {
	if !r.Mode.NeedsRelation() || !r.Caller.Valid() || !r.Target.Valid() {
		return none, api.Errorf(api.BadRequest, "", "a relation needs the mode child or ledger, a caller and a target")
	}
	of := map[ep.Mode]ep.Caller{ep.Child: r.Target, ep.Ledger: r.Caller}[r.Mode]
	grants, err := s.plane.Grants(ctx, wire.Holder{Principal: of.Principal(), LifecycleUID: of.UID})
	switch {
	case err != nil && cotal.CodeOf(err) != cotal.NotFound:
		return none, err
	case r.Mode == ep.Child && decodeGrants(grants).Spawner != r.Caller:
		return ep.Related{Why: fmt.Sprintf("%s has not spawned %s", r.Caller.ID, r.Target.ID)}, nil
	case r.Mode == ep.Ledger && !escalates(grants, r):
		return ep.Related{Why: fmt.Sprintf("the ledger does not let %s send %s to agents of %s", r.Caller.ID, r.Command, r.Target.Principal().Owner)}, nil
	}
	return ep.Related{Holds: true}, nil
}

type capability struct {
	Endpoint string
	Whole    bool
	Targets  []grantedTarget // of a whole capability
	Commands []struct {
		Name    string
		Targets []grantedTarget
	}
}

// grantedTarget has one mode.
type grantedTarget map[ep.Mode]targetOwner

type targetOwner struct{ TOwner string }

// UnmarshalJSON also accepts the short form "self" for {"self": {}}, as the compiler does.
func (t *grantedTarget) UnmarshalJSON(data []byte) error {
	var mode ep.Mode
	if json.Unmarshal(data, &mode) == nil {
		*t = grantedTarget{mode: {}}
		return nil
	}
	return json.Unmarshal(data, (*map[ep.Mode]targetOwner)(t))
}

// capabilitiesOf gives each command of a whole capability that capability's targets. It returns nil for a malformed list, which the
// compiler refuses.
func capabilitiesOf(grants cotal.Params) (all []capability) {
	if recode(grants["capabilities"], &all) != nil {
		return nil
	}
	for _, c := range all {
		for i := range c.Commands {
			if c.Whole {
				c.Commands[i].Targets = c.Targets
			}
		}
	}
	return all
}

// escalates reports whether stored grants have the command in the mode ledger, for the target's owner.
func escalates(grants cotal.Params, r ep.Relation) bool {
	for _, capability := range capabilitiesOf(grants) {
		for _, command := range capability.Commands {
			for _, target := range command.Targets {
				if capability.Endpoint == r.Endpoint && command.Name == r.Command && target[ep.Ledger].TOwner == r.Target.Principal().Owner {
					return true
				}
			}
		}
	}
	return false
}
