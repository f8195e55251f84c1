package resources

import (
	"slices"
	"strings"
)

// Policy reports whether the contract is a policy.
func (s *Space) Policy() bool { return s.c != nil && s.c.Policy }

// Made reports whether the policy has made or adopted a stream, whether or not it still declares it.
func (s *Space) Made(actual Config) bool {
	return s.Policy() && actual.Metadata()[PolicyMark] == s.c.Name
}

// Remote reports whether a stream is in another JetStream domain, where the servers of this one cannot see it.
func (s *Space) Remote(st Stream) bool {
	return s.c != nil && s.c.Resources[st.ID] != nil && s.c.Resources[st.ID].Domain != ""
}

// Unmanaged reports whether a stream is declared with manage: false, which leaves its settings and consumers to its owner.
func (s *Space) Unmanaged(account, stream string) bool {
	return s.c != nil && slices.ContainsFunc(s.streamsNamed[stream], func(st Stream) bool {
		return st.Account == account && s.c.Resources[st.ID] != nil && s.c.Resources[st.ID].Unmanaged
	})
}

// StreamDiff is Diff limited to the settings that the contract controls. A policy ignores replicas that it does not state, and all metadata
// except its mark.
func (s *Space) StreamDiff(st Stream, actual Config) []Change {
	if s.Unmanaged(st.Account, st.Name) {
		return nil
	}
	declared := st.Config
	if s.c != nil {
		declared = Keeping(s.c.Resources[st.ID], declared, actual)
	}
	return slices.DeleteFunc(Diff(actual, declared), func(c Change) bool {
		left := slices.Contains(LeftToOperator, c.Field) && c.New == nil
		return s.Policy() && (c.Field == "metadata" && actual.Metadata()[PolicyMark] == s.c.Name || left ||
			c.Field == "num_replicas" && s.c.Resources[st.ID].Config[c.Field] == nil)
	})
}

// LeftToOperator are the settings of a stream that give nobody access, and stay unless the policy states them.
var LeftToOperator = []string{"placement", "consumer_limits"}

// LeftToClient reports whether a consumer's setting is left to the client or the operator to choose. A policy sets only the filter,
// and what it states.
func (s *Space) LeftToClient(c *Consumer, field string) bool {
	if slices.Contains(Stated(c.Config), field) {
		return false
	}
	return s.Policy() && (!strings.HasPrefix(field, "filter_subject") || !c.Standing && len(c.Filters) == 0)
}

// IsInbox reports whether a subject is below _INBOX…, or below the inbox prefix of a profile.
func (s *Space) IsInbox(subject string) bool {
	if s.c != nil {
		for _, p := range s.c.Profiles {
			if prefix, ok := strings.CutSuffix(p.InboxFamily(), ">"); ok && strings.HasPrefix(subject, prefix) {
				return true
			}
		}
	}
	return strings.HasPrefix(subject, "_INBOX")
}
