package census

import (
	"testing"
	"time"
)

func ledBy(leader string, size int) func(*Server) {
	return func(s *Server) { s.Group = &Group{Size: size, Leader: leader} }
}

func TestDisagreement(t *testing.T) {
	regions := func(east, west func(*Server)) *Census {
		return joined(mesh("east", "a b", east, withGateway("west", "w")), mesh("west", "w x", west, withGateway("east", "a")))
	}
	for name, c := range map[string]struct {
		census *Census
		want   string
	}{
		"no JetStream":    {joined(mesh("c", "a b d")), ""},
		"one server":      {joined(mesh("", "a", ledBy("a", 1))), ""},
		"sound cluster":   {joined(mesh("c", "a b d", ledBy("a", 3))), ""},
		"one is away":     {joined(mesh("c", "a b", ledBy("a", 3))), ""},
		"one has guessed": {joined(mesh("c", "a b d", ledBy("a", 3), only("d", ledBy("", 2)))), ""},
		"other size": {joined(mesh("c", "a b d", ledBy("a", 3), only("d", ledBy("a", 2)))),
			"on d JetStream has 2 servers, led by a; on a, b JetStream has 3 servers, led by a"},
		"sound regions": {regions(ledBy("a", 4), ledBy("a", 4)), ""},
		"two leaders": {regions(ledBy("a", 4), ledBy("w", 4)),
			"on a, b JetStream has 4 servers, led by a; on w, x JetStream has 4 servers, led by w"},
		"one waits to be a peer": {regions(ledBy("a", 3), ledBy("a", 3)), ""},
		"two domains":            {regions(ledBy("a", 2), func(s *Server) { s.Group = &Group{Domain: "west", Size: 2, Leader: "w"} }), ""},
		"leaf cluster":           {joined(mesh("c", "a b d", ledBy("a", 3)), mesh("edge", "e f", ledBy("e", 2))), ""},
		"leaf cluster with two leaders": {joined(mesh("c", "a b d", ledBy("a", 3)), mesh("edge", "e f", ledBy("e", 2), only("f", ledBy("f", 2)))),
			"on e JetStream has 2 servers, led by e; on f JetStream has 2 servers, led by f"},
	} {
		wantEqual(t, name, c.want, c.census.Disagreement())
	}
}

func TestSettling(t *testing.T) {
	for name, c := range map[string]struct {
		census *Census
		want   bool
	}{
		"no JetStream":     {joined(mesh("c", "a b d")), false},
		"sound cluster":    {joined(mesh("c", "a b d", ledBy("a", 3))), false},
		"one is away":      {joined(mesh("c", "a b", ledBy("a", 3))), false},
		"no leader":        {joined(mesh("c", "a b d", ledBy("", 3))), false},
		"one lacks it":     {joined(mesh("c", "a b d", ledBy("a", 3), only("d", ledBy("", 3)))), true},
		"one is uncounted": {joined(mesh("c", "a b d", ledBy("a", 2))), true},
	} {
		wantEqual(t, name, c.want, c.census.Settling())
	}
}

func TestDivergence(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	old := now.Add(-time.Hour)
	type edit = func(leader, follower *Copy)
	const behind = "its last message is number 8 on b, and 9 on the leader a"
	for name, c := range map[string]struct {
		edits []edit
		want  string
	}{
		"equal":              {nil, ""},
		"behind":             {[]edit{trails}, behind},
		"ahead":              {[]edit{func(_, f *Copy) { f.Last = 10 }}, "its last message is number 10 on b, and 9 on the leader a"},
		"behind a busy one":  {[]edit{trails, func(l, _ *Copy) { l.Newest = now.Add(-AgreeTime) }}, ""},
		"behind an idle one": {[]edit{trails, func(l, _ *Copy) { l.Newest = now.Add(-AgreeTime - 1) }}, behind},
		"ahead and busy":     {[]edit{func(l, _ *Copy) { l.Last = 8 }, func(_, f *Copy) { f.Newest = now }}, ""},
		"ahead of a new leader": {[]edit{func(l, f *Copy) { *l = Copy{Server: "a", Leads: true} }, func(_, f *Copy) { f.Follows = false }},
			"its last message is number 9 on b, and 0 on the leader a"},
		"known to lag":        {[]edit{trails, func(_, f *Copy) { f.Follows = false }}, ""},
		"no leader":           {[]edit{trails, func(l, _ *Copy) { l.Leads = false }}, ""},
		"mirror":              {[]edit{trails, func(l, _ *Copy) { l.Newest = time.Time{} }}, ""},
		"other first message": {[]edit{redated}, "its message 5 on b is not that of the leader a"},
		"first has expired":   {[]edit{redated, func(_, f *Copy) { f.First = 6 }}, ""},
		"empty":               {[]edit{redated, func(_, f *Copy) { f.Messages = 0 }}, ""},
		"first has no time":   {[]edit{func(_, f *Copy) { f.Oldest = time.Unix(0, 0) }}, ""},
		"other time zone":     {[]edit{func(_, f *Copy) { f.Oldest = old.In(time.FixedZone("east", 3600)) }}, ""},
	} {
		leader := Copy{Server: "a", Leads: true, Messages: 5, First: 5, Last: 9, Oldest: old, Newest: old}
		follower := Copy{Server: "b", Follows: true, Messages: 5, First: 5, Last: 9, Oldest: old, Newest: old}
		for _, edit := range c.edits {
			edit(&leader, &follower)
		}
		want := [2]string{}
		if c.want != "" {
			want = [2]string{c.want, "b"}
		}
		how, server := Divergence([]Copy{follower, leader}, now)
		wantEqual(t, name, want, [2]string{how, server})
	}
}

func trails(_, follower *Copy)  { follower.Last-- }
func redated(_, follower *Copy) { follower.Oldest = follower.Oldest.Add(1) }
