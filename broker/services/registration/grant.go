package registration

import (
	"maps"
	"slices"
	"strconv"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// ServeParams are the parameters of the profile endpoint-serve for an instance.
func ServeParams(endpoint string, c *ep.Contract, who wire.Principal, self ep.Incarnation) cotal.Params {
	commands, pools, timers := []any{}, []any{}, false
	for _, name := range c.Names() {
		if command := c.Commands[name]; command.Cluster != "" { // skip the reserved commands, which the profile adds
			commands = append(commands, cotal.Params{"name": name, "class": command.Class, "action": command.Action})
			timers = timers || command.Action
		}
	}
	params := cotal.Params{"owner": who.Owner, "actor": who.Actor, "endpoint": endpoint, "instance": self.Instance,
		"epoch": strconv.FormatUint(self.Epoch, 10), "commands": commands, "timers": timers}
	for _, pool := range c.Pools() {
		pools = append(pools, pool)
		params["pools"] = pools
	}
	return params
}

// Call says what an agent may ask of an endpoint.
type Call struct {
	Endpoint string   `json:"endpoint"`
	Commands []string `json:"commands,omitempty"` // empty means all; an action also brings cancel and resume
	Instance string   `json:"instance,omitempty"` // an instance that the agent may also address directly
	Any      bool     `json:"any,omitempty"`      // also grant the mode any, which is meant for operators (§13.2)
	Ledger   []string `json:"ledger,omitempty"`   // also grant the mode ledger, for the agents of these owners
}

// Capability returns an entry for the parameter capabilities of the profile agent. call.Instance must be an id. The entry lists no reads: a
// capability already allows reading the endpoint's svc records, and every agent may read its own goals.
func Capability(c *ep.Contract, call Call) (cotal.Params, error) {
	names, err := call.names(c)
	if err != nil {
		return nil, err
	}
	capability, commands := cotal.Params{"endpoint": call.Endpoint}, []any{}
	for _, name := range names {
		if grant := call.grant(c.Commands[name]); grant != nil {
			commands = append(commands, grant)
		} else if len(call.Commands) > 0 {
			return nil, refuse(ep.BadRequest, "the mode any needs --any-target, and ledger needs --ledger-owner; only a handle grants the mode handle",
				"%s of %s has only the modes %v", name, call.Endpoint, c.Commands[name].Modes)
		}
	}
	capability["commands"] = commands
	var events []any
	for _, topic := range slices.Sorted(maps.Keys(c.Events)) {
		events = append(events, topic)
		capability["events"] = events
	}
	return capability, nil
}

func (call Call) names(c *ep.Contract) ([]string, error) {
	names := slices.Clone(call.Commands)
	if len(names) == 0 {
		names = c.Names()
	}
	for _, name := range call.Commands {
		if c.Commands[name] == nil {
			return nil, refuse(ep.NotFound, "cotalctl endpoint show lists them", "%s has no command %.40q", call.Endpoint, name)
		} else if c.Commands[name].Action {
			names = append(names, ep.CancelGoal, ep.Resume)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == ep.Describe }), nil // every agent may call describe
}

// grant returns the capability's entry for one command, or nil if this Call allows none of the command's modes.
func (call Call) grant(c *ep.Command) cotal.Params {
	var targets []any
	for _, mode := range c.Modes {
		if mode == ep.Self || mode == ep.Owner || mode == ep.Child || mode == ep.Any && call.Any {
			targets = append(targets, cotal.Params{string(mode): cotal.Params{}})
		} else if mode == ep.Ledger {
			for _, owner := range call.Ledger {
				targets = append(targets, cotal.Params{string(mode): cotal.Params{"tOwner": owner}})
			}
		}
	}
	if !c.Targeted {
		targets = []any{cotal.Params{"none": cotal.Params{}}}
	} else if targets == nil {
		return nil
	}
	grant := cotal.Params{"name": c.Name, "class": c.Class, "targets": targets}
	switch {
	case c.Class == wire.ClassJournal:
		grant["action"] = c.Action
	case call.Instance != "":
		grant["rails"], grant["instance"] = []any{"one", "all", "inst"}, call.Instance
	default:
		grant["rails"] = []any{"one", "all"}
	}
	return grant
}

// Guards returns the endpoints that guard a command, sorted.
func Guards(c *ep.Contract) (guards []string) {
	for _, command := range c.Commands {
		if command.Guard != "" {
			guards = append(guards, command.Guard)
		}
	}
	slices.Sort(guards)
	return slices.Compact(guards)
}

// GuardCapability returns the capability that lets an agent call a guard endpoint. The guard need not be registered yet.
func GuardCapability(guard string) cotal.Params {
	command := &ep.Command{Declaration: ep.Declaration{Name: ep.GuardCommand, Class: wire.ClassEphemeral}}
	return cotal.Params{"endpoint": guard, "commands": []any{Call{}.grant(command)}}
}
