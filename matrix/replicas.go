package matrix

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/source"
)

// consumerReplicas reads how many servers hold a consumer at most.
func (l *loader) consumerReplicas(c *contract.Consumer, m source.Map) {
	n := m.Get("replicas")
	if !n.Given() {
		return
	}
	c.Replicas = int(n.Int(1, maxReplicas))
	if m.Has("num_replicas") {
		n.Fail("replicas beside num_replicas", "", "one of them", "replicas also fits a space with fewer servers")
	}
	if r := l.c.Resources[c.Resource]; r != nil && r.Config["retention"] != "limits" {
		n.Fail(fmt.Sprintf("stream %s has retention %v", r.ID, r.Config["retention"]), "", "limits",
			"on any other stream the broker gives a consumer as many replicas as the stream has")
	}
}

// formerRetention reads the retention that a stream keeps if it was made with it.
func (l *loader) formerRetention(r *contract.Resource, n source.Node) {
	if !n.Given() {
		return
	}
	key, _ := keyNamed(streamKeys, "retention")
	switch r.FormerRetention = n.OneOf(key.Enum...); {
	case l.overlay:
		n.Fail(`key "former-retention" may not be set`, "", "", "in an overlay it would change the replicas of the base's consumers")
	case r.FormerRetention == r.Config["retention"]:
		n.Fail("former-retention is the stream's retention", "", "another one", "leave it out")
	}
}
