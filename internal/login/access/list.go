package access

import (
	"context"
	"slices"
	"strings"
)

// Listing is the answer of [Site.List].
type Listing struct {
	Schema string `json:"schema"`
	Coverage
	Connections []Holder `json:"connections"`
}

// ExitCode is 1 for a partial list.
func (l *Listing) ExitCode() int { return l.exitCode(nil) }

// List returns the connections whose name is name or ends in "."+name. An empty name lists all connections, but services only if all is
// set.
func (s *Site) List(ctx context.Context, name string, all bool) *Listing {
	l := &Listing{Schema: "cotalctl/login-list/v1"}
	l.Connections = slices.DeleteFunc(s.connections(ctx, &l.Coverage), func(h Holder) bool {
		if name != "" {
			return h.Name != name && !strings.HasSuffix(h.Name, "."+name)
		}
		return !all && s.isService(h)
	})
	return l
}
