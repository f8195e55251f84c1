package doctor

import (
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// Settings is the configuration of a stream or consumer, keyed as in JetStream's JSON.
type Settings = resources.Config

// Shape has the streams and consumers that a contract declares for one space.
type Shape = resources.Space
