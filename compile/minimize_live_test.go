package compile

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// In a list that is long enough for the index, an entry with a queue neither covers another entry nor is covered. A server must accept the
// same subscriptions before and after minimizing.
func TestLongListKeepsQueues(t *testing.T) {
	s := natstest.Start(t)
	var padding []string
	for i := range shortList {
		padding = append(padding, fmt.Sprintf("pad.%03d", i))
	}
	for _, tt := range []struct {
		name        string
		allow, kept []string
		accepted    []string
	}{
		{"no queue", []string{"a.>", "a.b"}, []string{"a.>"},
			[]string{"a.b", "a.b q", "a.b r", "a.c", "a.c q", "a.c r"}},
		{"queue below a plain entry", []string{"a.>", "a.b q"}, []string{"a.>", "a.b q"},
			[]string{"a.b", "a.b q", "a.c", "a.c q", "a.c r"}},
		{"queue below two plain entries", []string{"a.>", "a.*", "a.b q"}, []string{"a.>", "a.b q"},
			[]string{"a.b", "a.b q", "a.c", "a.c q", "a.c r"}},
		{"plain entry below a queue", []string{"a.> q", "a.b"}, []string{"a.> q", "a.b"},
			[]string{"a.b", "a.b q", "a.c q"}},
		{"two queues and a duplicate", []string{"a.> q", "a.b r", "a.b r"}, []string{"a.> q", "a.b r"},
			[]string{"a.b q", "a.b r", "a.c q"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			before := slices.Concat(tt.allow, padding)
			_, sub := Minimize(slice.Map(before, func(text string) Grant {
				pattern, queue, _ := strings.Cut(text, " ")
				return Grant{Rows: []string{"R"}, Dir: Sub, Entry: subject.Entry{Pattern: subject.Pattern(pattern), Queue: queue}}
			}))
			after := slice.Map(sub.Allow, Entry.String)
			if diff := cmp.Diff(slices.Concat(tt.kept, padding), after); diff != "" {
				t.Errorf("entries (-want +got):\n%s", diff)
			}
			for when, allow := range map[string][]string{"before": before, "after": after} {
				if diff := cmp.Diff(tt.accepted, acceptedSubscriptions(t, s, allow)); diff != "" {
					t.Errorf("subscriptions %s minimizing (-want +got):\n%s", when, diff)
				}
			}
		})
	}
}

// acceptedSubscriptions tries a.b and a.c, without a queue and in the queues q and r.
func acceptedSubscriptions(t *testing.T, s *natstest.Server, allow []string) (accepted []string) {
	t.Helper()
	conn := s.Raw(t, s.User(t, jwt.Permissions{Sub: jwt.Permission{Allow: allow}}))
	for sid, text := range []string{"a.b", "a.b q", "a.b r", "a.c", "a.c q", "a.c r"} {
		to, queue, _ := strings.Cut(text, " ")
		if reply := conn.Do(natstest.SubOp(to, queue, fmt.Sprint(sid)))[0]; len(reply.Errs) == 0 {
			accepted = append(accepted, text)
		}
	}
	return accepted
}
