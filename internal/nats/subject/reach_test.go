package subject_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Acknowledgements have a short form and a long one with any domain. A grant for one stream does not reach another.
func TestAckShapes(t *testing.T) {
	families := []subject.Pattern{subject.Ack + "EPF_main.>", subject.LongAck + "EPF_main.>"}
	for entry, want := range map[subject.Pattern]bool{
		"$JS.ACK.EPF_main.eff.>":             true,
		"$JS.ACK.EPF_main.>":                 true,
		"$JS.ACK._.*.EPF_main.eff.>":         true,
		"$JS.ACK.hub.*.EPF_main.eff.>":       true,
		"$JS.ACK.hub.ABCDEFGH.EPF_main.>":    true,
		"$JS.ACK.*.*.EPF_main.eff.1.1.1.1.0": true,
		"$JS.ACK.hub.*.>":                    true,
		"$JS.ACK._.ABCDEFGH.>":               true, // no stream of that name: every stream of the account
		"$JS.ACK._.>":                        true,
		"$JS.ACK.>":                          true,
		"$JS.ACK.EPW_main.pool.>":            false,
		"$JS.ACK.EPW_main.>":                 false,
		"$JS.ACK.hub.*.EPW_main.pool.>":      false,
	} {
		_, got := new(subject.Permissions).ReachesAny(subject.Allow(subject.Pub, entry), families...)
		if got != want {
			t.Errorf("%s reaches the consumers of EPF_main: got %t, want %t", entry, got, want)
		}
	}
}

func TestReaches(t *testing.T) {
	for _, tt := range []struct{ allow, deny, want string }{
		{"a.*", "x", "a.b.rest"},
		{"a.*", "a.*.>", ""},
		{"a.*", "a.b.rest", "a.b.rest2"},
		{"a.> q", "a.> q", ""},
		{"a.> q", "a.> r", "a.b.rest"},
		{"a.>", "a.> q", "a.b.rest"},
	} {
		p, _ := subject.Read(subject.Texts{}, subLists([]string{tt.allow}, tt.deny))
		if got, _ := p.MaySome(subject.Sub, "a.b.>"); got != tt.want {
			t.Errorf("allow %q, deny %q: got %q, want %q", tt.allow, tt.deny, got, tt.want)
		}
	}
}

func TestCanReachIsReaches(t *testing.T) {
	patterns := []string{"a", "a.b", "a.*", "a.>", "*.b", ">", "a.b.c", "a.*.>", "$JS.ACK.S.>", string(subject.LongAck) + "S.>"}
	for _, allow := range patterns {
		for _, deny := range append(patterns, "x") {
			lists := subject.Texts{Allow: []string{allow}, Deny: []string{deny}}
			p, _ := subject.Read(lists, lists)
			for g := range p.Allows(subject.Pub, subject.Sub) {
				for _, family := range patterns {
					_, want := p.Reaches(g, subject.Pattern(family))
					if got := p.CanReach(g, subject.Pattern(family)); got != want {
						t.Errorf("%v but not %s reaches %s: got %t, want %t", g, deny, family, got, want)
					}
				}
			}
		}
	}
}
