package access

import (
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/login"
)

// Listing is the answer of [Session.List].
type Listing struct {
	Schema string `json:"schema"`
	Coverage
	Connections []Identity `json:"connections"`
}

// ExitCode is 1 for a partial list.
func (l *Listing) ExitCode() int { return l.exitCode(nil) }

// List returns the connections whose name is name or ends in "."+name. An empty name matches all, but omits services unless all is
// set.
func (s *Session) List(ctx context.Context, name string, all bool) *Listing {
	l := &Listing{Schema: "cotalctl/login-list/v1"}
	ofID := slice.Map(s.Rules.Granting(), func(rule *login.Rule) string { return rule.NameOfID(name) })
	l.Connections = slices.DeleteFunc(s.connections(ctx, &l.Coverage), func(h Identity) bool {
		if name != "" {
			return h.Name != name && h.Identity != name && !strings.HasSuffix(h.Name, "."+name) && !slices.Contains(ofID, h.Name)
		}
		return !all && s.isService(h)
	})
	return l
}
