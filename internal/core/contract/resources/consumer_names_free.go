package resources

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Open returns the names of the streams on which a row lets clients choose consumer names, as client libraries do. Consumers there need not
// match a declared name.
func (s *Space) Open() []string {
	var out []string
	s.each(func(row *contract.Row, at mention) {
		if row.Op.Unnamed && (slices.Contains(row.Op.Verbs, "create") || slices.Contains(row.Op.Verbs, "create-any")) {
			if name, err := s.scope.StreamName(row.Op.Resource); err == nil {
				out = append(out, name)
			}
		}
		if row.Op.Kind != contract.OpAPI {
			return
		}
		forms, err := at.forms(row.Op.Subject)
		if err != nil {
			return // a subject that cannot be expanded opens nothing
		}
		for _, f := range forms {
			for _, st := range s.Streams {
				if f.creates(st.Name) {
					out = append(out, st.Name)
				}
			}
		}
	})
	slices.Sort(out)
	return slices.Compact(out)
}

// creates reports whether f, a JetStream API subject without its prefix, can create a consumer of any name on stream.
func (f form) creates(stream string) bool {
	if len(f) == 0 || f[0].place() {
		return false
	}
	for _, api := range []string{"CONSUMER.CREATE.", "CONSUMER.DURABLE.CREATE."} {
		name, ok := strings.CutPrefix(f[0].text, api+stream)
		switch {
		case !ok:
		case name == "" && len(f) == 1: // the request body or the server picks the name
			return true
		case strings.HasPrefix(name, ".>"), name == ".*", strings.HasPrefix(name, ".*."):
			return true
		}
	}
	return false
}
