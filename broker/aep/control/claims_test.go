package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire/aep"
)

func TestTableHears(t *testing.T) {
	claim := func(n int, session string) string {
		return fmt.Sprintf(`{"group":"g","n":%d,"session":%q}`, n, session)
	}
	beat := func(n, since int) string { return fmt.Sprintf(`{"group":"g","n":%d,"since":%d}`, n, since) }
	for name, c := range map[string]struct {
		messages, want []string
		asks           bool // result of applyMessage for the last message
	}{
		"complete":             {[]string{claim(1, "a"), claim(2, "b"), beat(3, 1)}, []string{"a", "b"}, false},
		"late listener":        {[]string{beat(7, 1)}, nil, true},
		"lost message":         {[]string{claim(1, "a"), beat(3, 1)}, []string{"a"}, true},
		"lost withdrawal":      {[]string{claim(1, "a"), claim(2, "b"), beat(4, 1), claim(5, "b"), beat(6, 5)}, []string{"b"}, false},
		"loss while repeating": {[]string{claim(1, "a"), claim(2, "b"), claim(4, "b"), beat(5, 3)}, []string{"a", "b"}, true},
		"link withdraws":       {[]string{claim(1, "a"), claim(2, "b"), `{"group":"g","n":3,"gone":true}`}, nil, false},
		"native repeats":       {[]string{`{"session":"a"}`, `{"session":"a"}`}, []string{"a"}, false},
		"native releases":      {[]string{`{"session":"a"}`, `{"session":"b"}`, `{"session":"a","gone":true}`}, []string{"b"}, false},
		"another peer's claim": {[]string{claim(1, "a"), `{"session":"a"}`, `{"session":"a","gone":true}`}, []string{"a"}, false},
	} {
		claims, asks, now := newTable(), false, time.Now()
		for _, text := range c.messages {
			m, err := aep.ParseClaim([]byte(text))
			if err != nil {
				t.Fatal(err)
			}
			asks = claims.applyMessage("coder", "link", m, now)
		}
		claims.lapse(now)
		var got []string
		for _, c := range claims.all() {
			got = append(got, c.Session)
		}
		slices.Sort(got)
		if diff := cmp.Diff(c.want, got); diff != "" || asks != c.asks {
			t.Errorf("%s: asks %t, claims (-want +got):\n%s", name, asks, diff)
		}
		if claims.lapse(now.Add(1)); !claims.bytes.Take("coder", maxPartyBytes) || len(claims.sessions)+len(claims.peers) != 0 {
			t.Errorf("%s: something is left after the lapse", name)
		}
	}
}

func TestTableBoundsEachParty(t *testing.T) {
	claims, agent := newTable(), strings.Repeat("x", 7000)
	hear := func(party, session string) int {
		claims.applyMessage(party, "link", aep.Claim{RosterEntry: aep.RosterEntry{Session: session, Agent: agent}}, time.Now())
		got, _ := claims.of(session)
		return len(got)
	}
	for i := range maxPartyBytes / len(agent) {
		hear("greedy", fmt.Sprint(i))
	}
	if hear("greedy", "more") != 0 || hear("modest", "more") != 1 {
		t.Error("the limit must hold for the greedy party, and for it alone")
	}
}
