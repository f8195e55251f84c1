package resources

import (
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// The product does not use the names in this file. Programs reach them through the public API, so they stay.

// Starved returns subjects in the consumer's filter that the stream captured under the configuration before, but no longer does, or "".
func (c Existing) Starved(before Config) subject.Pattern {
	captures := func(stream Config) Config { // the plan measures a transform by itself
		return Config{"subjects": stream["subjects"], "sources": stream["sources"]}
	}
	before = captures(before)
	c.Stream = captures(c.Stream)
	for _, filter := range c.Config.Filters() {
		if lost := Uncovered(Existing{Stream: before}.parts(filter), c.parts(filter)); lost != "" {
			return lost
		}
	}
	return ""
}
