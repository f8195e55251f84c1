package plane

import (
	"context"
	"maps"

	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// grantable returns the commands that a chain may grant: those of the plane's files, and of the registered endpoints that its last
// handle names. A registration wins over a file.
func (s *Server) grantable(ctx context.Context, chain api.Chain) (wire.Registry, error) {
	all := wire.Registry{}
	maps.Copy(all, s.config.Commands)
	if len(chain.Links) == 0 {
		return all, nil
	}
	leaf, err := wire.ParseHandle(chain.Links[len(chain.Links)-1])
	if err != nil {
		return all, nil // Redeem reports the malformed handle
	}
	seen := map[string]bool{}
	for _, g := range leaf.Grants {
		if seen[g.Endpoint] || registration.Reserved(g.Endpoint) { // the services' commands are granted with a lifecycle
			continue
		}
		seen[g.Endpoint] = true
		if e, err := s.registrar.Registry.Lookup(ctx, g.Endpoint); err == nil {
			all[g.Endpoint] = commandsOf(e.Contract)
		} else if ep.CodeOf(err) != ep.NotFound {
			return nil, err
		}
	}
	return all, nil
}

func commandsOf(c *ep.Contract) map[string]wire.EndpointCommand {
	all := map[string]wire.EndpointCommand{}
	for name, command := range c.Commands {
		granted := wire.EndpointCommand{Class: command.Class, Action: command.Action}
		if command.Class == wire.ClassEphemeral {
			granted.Rails = []string{string(ep.One), string(ep.All), string(ep.Inst)}
		}
		if !command.Targeted {
			granted.Targets = []string{wire.Untargeted}
		}
		for _, mode := range command.Modes {
			granted.Targets = append(granted.Targets, string(mode))
		}
		all[name] = granted
	}
	return all
}
