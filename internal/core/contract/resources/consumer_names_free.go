package resources

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Open returns the names of the streams in [Space.OpenStreams].
func (s *Space) Open() (names []string) {
	for at := range s.OpenStreams() {
		names = append(names, at[1])
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// OpenStreams returns, by account and name, the streams on which a row lets clients choose consumer names, as client libraries do.
// Consumers there need not match a declared name.
func (s *Space) OpenStreams() map[[2]string]bool {
	open := map[[2]string]bool{}
	s.each(func(row *contract.Row, at mention) {
		if row.Op.Unnamed && slices.ContainsFunc(row.Op.Verbs, func(verb string) bool { return strings.HasPrefix(verb, "create") }) {
			if name, err := s.scope.StreamName(row.Op.Resource); err == nil {
				open[[2]string{s.scope.Account(row.Op.Resource), name}] = true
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
			named := s.streamsNamed[f.creates()]
			for _, st := range named {
				if len(named) == 1 || st.Account == s.t.Account(at.profile.Name, at.profile.Home) {
					open[[2]string{st.Account, st.Name}] = true
				}
			}
		}
	})
	return open
}

// creates returns the stream on which f, a JetStream API subject without its prefix, can create a consumer of any name, or "".
func (f form) creates() string {
	if len(f) == 0 || f[0].place() {
		return ""
	}
	for _, api := range []string{"CONSUMER.CREATE.", "CONSUMER.DURABLE.CREATE."} {
		rest, ok := strings.CutPrefix(f[0].text, api)
		stream, name, named := strings.Cut(rest, ".")
		switch {
		case !ok:
		case !named && len(f) == 1: // the request body or the server picks the name
			return stream
		case strings.HasPrefix(name, ">"), name == "*", strings.HasPrefix(name, "*."):
			return stream
		}
	}
	return ""
}
