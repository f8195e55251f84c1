//go:build integration

package cotal_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
)

// chatLocal has a sender and a reader whose owner is local.
func chatLocal(r *room) {
	r.alice = r.space.Agent("local."+r.name+"a", map[string]any{"allowPublish": []any{r.name, r.name + ".>"}})
	file := r.space.Activate("local."+r.name+"b", map[string]any{"allowSubscribe": []any{r.name, r.name + ".>"}, "role": r.name, "reads": r.reads})
	r.send(cotal.Channel(r.name), "before")
	r.member(file, r.name+".far")
	bob := r.space.Connect(file)
	r.join(bob, r.name)
	r.send(cotal.Channel(r.name), "live")
	r.send(cotal.Channel(r.name+".far"), "copy") // arrives only through the fan-out
	r.send(cotal.Peer("local."+r.name+"b"), "direct")
	r.send(cotal.Role(r.name), "task")
	r.hear(bob, "^before", "live", "copy", "direct", "task")
	if got := strings.Join(r.history(bob, r.name, time.Time{}), " "); got != "before live" {
		r.Errorf("the history, got %q", got)
	}
	cotaltest.OK(r, r.alice.SetStatus(r.Context(), cotal.Idle, ""))
	for _, peer := range cotaltest.Must(bob.Roster(r.Context()))(r) {
		if peer.Card.ID == "local."+r.name+"a" {
			return
		}
	}
	r.Error("the sender is not in the roster")
}

// chatDiscarded checks that each way to the reader reports an invalid message, and then delivers a valid one.
func chatDiscarded(r *room) {
	bob := r.space.Connect(r.bob)
	nc := r.space.Dial("operator", "space", map[string]any{"owner": "local", "actor": "odd", "allowPublish": []any{r.name, r.name + ".>"}})
	const chat = "cotal.main.chat.local.odd."
	for _, way := range []struct{ subject, thenJoin string }{
		{"cotal.main.inst." + bob.Self().ID + ".local.odd", ""},
		{"cotal.main.svc." + r.name + ".local.odd", ""},
		{chat + r.name, r.name},               // the replay of a channel
		{chat + r.name + ".x", r.name + ".>"}, // the replay of a pattern
		{chat + r.name, ""},                   // live
	} {
		for _, body := range []string{"{", `{"id":"1","from":{"id":"local.other"}}`} {
			cotaltest.Must(nc.RequestWithContext(r.Context(), way.subject, []byte(body)))(r)
		}
		if way.thenJoin != "" {
			r.join(bob, way.thenJoin)
		}
		for _, reason := range []string{"malformed-json", "sender-mismatch"} {
			m, err := r.next(bob)
			text := fmt.Sprint(err)
			if m != nil || !errors.Is(err, cotal.ErrDiscarded) || !strings.Contains(text, reason) || !strings.Contains(text, way.subject) {
				r.Fatalf("%s: got %v, %v, want it discarded for %s", way.subject, m, err, reason)
			}
		}
		valid := `{"id":"` + way.thenJoin + `2","from":{"id":"local.odd"},"parts":[{"kind":"text","text":"valid"}]}`
		cotaltest.Must(nc.RequestWithContext(r.Context(), way.subject, []byte(valid)))(r)
		r.hear(bob, "valid")
	}
}

// TestInvalidMessagesAreTerminated stores each permanent anomaly of §4 in the durables of direct messages and of tasks.
func TestInvalidMessagesAreTerminated(t *testing.T) {
	t.Parallel()
	s, sent := cotaltest.New(t, cotaltest.Options{}), new(cotaltest.Transcript)
	r := newRoom(t, s, "team", "direct")
	bob := s.Connect(r.bob, cotal.NATS(sent.Option()))
	nc := s.Dial("operator", "space", map[string]any{"owner": "local", "actor": "odd", "allowPublish": []any{"team"}})
	want, subjects, term := 0, map[string]bool{}, regexp.MustCompile(`PUB (\S+) .*\r\n\+TERM`)
	terms := func() int { // a slow answer is sent again, to the same subject
		for _, m := range term.FindAllStringSubmatch(sent.Take(), -1) {
			subjects[m[1]] = true
		}
		return len(subjects)
	}
	terminated := func(reason string) {
		t.Helper()
		if _, err := r.next(bob); !errors.Is(err, cotal.ErrDiscarded) || !strings.Contains(err.Error(), reason) {
			t.Fatalf("got %v, want a message discarded for %s", err, reason)
		}
		want++
		cotaltest.Await(t, "a +TERM for "+reason, func() bool { return terms() == want })
	}
	for _, to := range []string{"cotal.main.inst." + bob.Self().ID, "cotal.main.svc.team"} {
		for body, reason := range map[string]string{"{": "malformed-json", `{"id":"1"}`: "sender-mismatch",
			`{"id":"1","from":{"id":"local.other"}}`: "sender-mismatch"} {
			cotaltest.Must(nc.RequestWithContext(t.Context(), to+".local.odd", []byte(body)))(t)
			terminated(reason)
		}
		cotaltest.OK(t, nc.PublishRequest("cotal.main.chat.local.odd.team", to+".x", nil)) // the broker's acknowledgement is stored there
		terminated("malformed-subject")
	}
	r.send(cotal.Peer("teamb"), "direct")
	r.send(cotal.Role("team"), "task")
	if r.hear(bob, "direct", "task"); terms() != want {
		t.Errorf("got %d terminated messages, want only the %d invalid ones", terms(), want)
	}
}

// chatEmptyID checks that messages with an empty id are never duplicates of each other, unlike those with an id.
func chatEmptyID(r *room) {
	bob, nc := r.space.Connect(r.bob), r.space.Dial("operator", "space", map[string]any{"owner": "local", "actor": "odd"})
	send := func(id, text string) {
		body := `{` + id + `"from":{"id":"local.odd"},"parts":[{"kind":"text","text":"` + text + `"}]}`
		cotaltest.Must(nc.RequestWithContext(r.Context(), "cotal.main.inst."+bob.Self().ID+".local.odd", []byte(body)))(r)
	}
	for range 2 {
		send(`"id":"1",`, "once")
		send(`"id":"",`, "twice")
	}
	r.hear(bob, "once", "twice", "twice")
	send(`"id":"",`, "again")
	first := cotaltest.Must(r.next(bob))(r)
	cotaltest.OK(r, first.Nak())
	again := cotaltest.Must(r.next(bob))(r)
	cotaltest.OK(r, again.Ack())
	send(`"id":"",`, "again")
	if other := cotaltest.Must(r.next(bob))(r); !again.Repeats(first) || other.Repeats(first) {
		r.Errorf("a redelivery repeats it: %t, and so does an equal message: %t", again.Repeats(first), other.Repeats(first))
	}
	for _, id := range []string{``, `"id":null,`, `"ID":"",`} {
		send(id, "never")
		if m, err := r.next(bob); !errors.Is(err, cotal.ErrDiscarded) {
			r.Errorf("with {%s}: got %v, %v, want it discarded", id, m, err)
		}
	}
}
