package aep_test

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/wire/aep"
)

const space = aep.Space("lab")

func TestSubjectsOfGoldenEvents(t *testing.T) {
	for _, text := range golden(t) {
		e := parse(t, text)
		subject, err := space.Subject(e, "coder", "coder")
		if _, a, readErr := space.Read(subject, e.Bytes()); err != nil || readErr != nil || a.Copy() || space.Format(a) != subject {
			t.Errorf("%s: %v, %v", subject, err, readErr)
		}
		copied := space.CutSubject(subject)
		if _, a, err := space.Read(copied, e.Cut(aep.Metadata).Bytes()); (err == nil && a.Copy()) != (e.Capture > aep.Metadata) {
			t.Errorf("the copy of %s on %q: %v", subject, copied, err)
		}
		if _, err := space.Subject(e, "coder", "on-call"); (err == nil) != e.IsForeign() {
			t.Errorf("%s in the session of another party: %v", e.Type, err)
		}
		if space.CutSubject(copied) != "" {
			t.Errorf("%s has a copy", copied)
		}
	}
}

func TestReadHoldsTheBodyToItsSubject(t *testing.T) {
	full, none := line("run.started", `,"capture":"full"`), line("run.started", `,"capture":"none"`)
	for _, c := range []struct{ tokens, body, want string }{
		{"full.a.a.s1.run.started", full, ""},
		{"meta.a.a.s1.run.started", none, ""},
		{"meta.a._relay.s1.attention.routed", line("attention.routed", ""), ""},
		{"meta.a.b.s1.x.v.control.stop", line("x.v.control.stop", ""), ""},
		{"meta.a.b.s1.control.accepted", line("control.accepted", ""), "another party"},
		{"meta.a.a.s1.run.started", full, `"capture"`},
		{"full-cut.a.a.s1.run.started", full, `"capture"`},
		{"full-cut.a.a.s1.run.started", none, `"capture"`},
		{"full.a.a.s2.run.started", full, `"session"`},
		{"full.a.a.s1.run.failed", full, `"type"`},
		{"full.a.a.s1.run.started", `{"stream":"AEP_lab","seq":1}`, `"aep" is missing`},
		{"meta-cut.a.a.s1.run.started", line("run.started", ""), "not the subject"},
		{"full.*.*.s1.run.started", full, "not the subject"},
		{"full...s1.run.started", full, "not the subject"},
		{"full.a.a.s1.>", full, "not the subject"},
	} {
		_, _, err := space.Read("aep.lab.ev."+c.tokens, []byte(c.body))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", c.tokens, err, c.want)
		}
	}
	if _, ok := space.Address("aep.other.ev.full.a.a.s1.run.started"); ok {
		t.Error("a subject of another space has an address")
	}
	if _, err := space.Subject(parse(t, full), "a.b", "a.b"); err == nil {
		t.Error("a party of two tokens has a subject")
	}
	if _, err := space.Subject(parse(t, line("run."+strings.Repeat("a", aep.MaxType), "")), "a", "a"); err == nil {
		t.Error("a type over the limit has a subject")
	}
}

func TestSessionToken(t *testing.T) {
	for session, want := range map[string]string{"": "=", "S_8f-2": "S_8f-2", "a.b": "=fzztnxeoxkd66rzn6vumgvecvp"} {
		if got := aep.SessionToken(session); got != want {
			t.Errorf("%q: got %s, want %s", session, got, want)
		}
	}
	for _, session := range []string{"=", "_a", "*", "a b", strings.Repeat("a", 65), aep.SessionToken("a.b")} {
		if got := aep.SessionToken(session); len(got) != 27 || got[0] != '=' || got == session {
			t.Errorf("%q: got %s", session, got)
		}
	}
}
