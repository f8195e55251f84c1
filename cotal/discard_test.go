//go:build integration

package cotal_test

import (
	"errors"
	"fmt"
	"strings"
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
