package plane

import (
	"context"
	"encoding/json"
	"regexp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/shape"
)

var placeholder = regexp.MustCompile(`\{[^}]*\}`)

// storeFloors returns the stream configurations that the contract declares. The services need them, and have no copy of the contract.
func (s *Server) storeFloors(context.Context, api.Done) (floors api.Floors, err error) {
	c := s.space.Contract
	scope, err := compile.NewScope(c, s.space.Topology, nil, compile.Input{Values: map[string]any{compile.SpaceParam: s.space.Name}})
	if err != nil {
		return floors, err
	}
	for _, r := range contract.Sorted(c.Resources) {
		if r.ID == "auth" { // no service reads it, and the plane checks it itself
			continue
		}
		declared, err := shape.StreamConfig(scope, r, 1)
		if err != nil {
			return floors, err
		}
		floor := api.Floor{Account: scope.Account(r.ID), Protect: r.Protect, FormerRetention: r.FormerRetention}
		floor.Name, _ = declared["name"].(string)
		if floor.Config, err = json.Marshal(declared); err != nil {
			return floors, err
		}
		floors.Streams = append(floors.Streams, floor)
	}
	for _, kind := range contract.Sorted(c.Kinds) {
		if kind.NeverDeleted {
			floors.NeverDeleted = append(floors.NeverDeleted, placeholder.ReplaceAllString(kind.Key.Source, "*"))
		}
	}
	return floors, nil
}
