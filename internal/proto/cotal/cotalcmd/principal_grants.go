package cotalcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

// GrantFlags say what an agent may do.
type GrantFlags struct {
	Channel     []string `help:"Channel that it may read and post to; repeatable." placeholder:"NAME"`
	Read        []string `help:"Channel that it may only read; repeatable." placeholder:"NAME"`
	Role        string   `help:"Role whose tasks it takes." placeholder:"NAME"`
	Call        []string `help:"Endpoint that it may call; repeatable." placeholder:"ENDPOINT[@INSTANCE][:COMMAND,…]" sep:"none"`
	AnyTarget   bool     `help:"With --call: also the mode any, which reaches the agents of every owner."`
	LedgerOwner []string `help:"With --call: also the mode ledger, for the agents of this owner; repeatable." placeholder:"OWNER"`
}

// grant adds the channels and the role to params, the parameters of the profile agent. It returns the endpoint calls to allow.
func (f GrantFlags) grant(params map[string]any) (calls []api.Call, err error) {
	for name, channels := range map[string][]string{"allowPublish": f.Channel, "allowSubscribe": slices.Concat(f.Read, f.Channel)} {
		if len(channels) > 0 && params[name] != nil {
			return nil, exit.Usage(errors.New("channels are given both as flags and as parameters"), "use only one of the two")
		} else if len(channels) > 0 {
			params[name] = channels
		}
	}
	if f.Role != "" {
		params["role"] = f.Role
	}
	if f.AnyTarget && len(f.Call) == 0 {
		return nil, exit.Usage(errors.New("--any-target needs --call"), "add --call ENDPOINT")
	}
	if f.LedgerOwner != nil && len(f.Call) == 0 {
		return nil, exit.Usage(errors.New("--ledger-owner needs --call"), "add --call ENDPOINT")
	}
	for _, owner := range f.LedgerOwner {
		if !wire.ValidOpenOwner(owner) { // a name would give a valid owner even if it were mistyped
			return nil, exit.Usage(fmt.Errorf("--ledger-owner must be an owner, not %.80q", owner), "cotalctl principal show prints OWNER.ACTOR")
		}
	}
	for _, text := range f.Call {
		address, commands, named := strings.Cut(text, ":")
		endpoint, instance, pinned := strings.Cut(address, "@")
		call := api.Call{Endpoint: endpoint, Instance: instance, Any: f.AnyTarget, Ledger: f.LedgerOwner}
		if named {
			call.Commands = strings.Split(strings.ReplaceAll(commands, ":", ","), ",")
		}
		if !wire.ValidEndpoint(endpoint) || pinned && instance == "" || slices.Contains(call.Commands, "") {
			return nil, exit.Usage(fmt.Errorf("--call must be ENDPOINT[@INSTANCE][:COMMAND,…], not %.120q", text), "for example com.acme.dice:roll")
		}
		calls = append(calls, call)
	}
	return calls, nil
}

type epochFlag struct {
	Epoch uint64 `help:"Take over only from this epoch, so that a script can retry safely." placeholder:"N"`
}
