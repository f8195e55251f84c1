package profiles

import (
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// Node is a YAML value with its position.
type Node = source.Node

// Map is a YAML mapping whose keys have been checked.
type Map = source.Map
