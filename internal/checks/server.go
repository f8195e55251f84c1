package checks

import "github.com/cotalctl/cotalctl/internal/inventory"

var serverChecks = []*Check{}

func calloutUsers(*Context, *inventory.Server) []Hit { return nil }
