//go:build integration

package subscription_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/subscription"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// write stores the events that words such as "0:3" (epoch and seq) and "pause" (a command) describe. The word is the event's id.
func write(t *testing.T, i *aeptest.Instance, owner, session, words, text string) {
	for word := range strings.FieldsSeq(words) {
		e := aep.Event{ID: word, Type: "control.pause", Time: "2026-07-03T10:00:00Z", Source: "aep://all/" + session, Agent: owner, Session: session}
		writer := "all"
		if _, err := fmt.Sscanf(word, "%d:%d", &e.Epoch, &e.Seq); err == nil {
			e.Type, e.Sequenced, e.Source, writer = "progress.status", true, "aep://"+owner+"/"+session, owner
			e.Capture, e.Data = aep.Redacted, fmt.Appendf(nil, `{"message":%q}`, text)
		}
		made, err := aep.New(e)
		natstest.OK(t, err)
		_, err = i.Log.Send(t.Context(), i.Login(writer), made, eventlog.Target{Owner: owner})
		natstest.OK(t, err)
	}
}

// replayed gives the ids of a replay, and "!0:3" for the notice that it starts at that position.
func replayed(t *testing.T, source subscription.Source, r eventlog.Reader, request subscription.Request) string {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	request.ReplayOnly, request.Ceiling = true, aep.Full
	sub, err := source.Open(ctx, r, request)
	natstest.OK(t, err)
	defer sub.Close()
	var words []string
	for {
		items, err := sub.Next(ctx)
		if err == io.EOF {
			return strings.Join(words, " ")
		}
		natstest.OK(t, err)
		for _, item := range items {
			if at := item.Exhausted; at != nil {
				words = append(words, fmt.Sprintf("!%d:%d", at.Epoch, at.Seq))
			} else {
				words = append(words, item.Event.ID)
			}
		}
	}
}

func counting(n int) (words string) {
	for seq := range n {
		words += fmt.Sprintf(" 0:%d", seq)
	}
	return words[1:]
}

func TestReplay(t *testing.T) {
	s := aeptest.New(t, aeptest.Options{})
	s.Add("narrow", "consumer", "views: [{party: deployer}]")
	i := s.Serve()
	t.Run("all sessions", func(t *testing.T) {
		write(t, i, "coder", "b", "1:1 pause 1:0 1:1", "")
		write(t, i, "coder", "a", "2:0 2:1 2:2 2:3", "")
		write(t, i, "deployer", "a", "3:0", "")
		write(t, i, "deployer", "c", "4:0", "")
		for login, want := range map[string]string{"reader": "3:0 4:0 1:0 1:1 pause 2:1 2:2 2:3", "narrow": "3:0 4:0"} {
			got := replayed(t, subscription.Source{Log: i.Log, Buffer: 3}, i.Login(login), subscription.Request{All: true})
			aeptest.Equal(t, login, want, got)
		}
	})
	for name, c := range map[string]struct {
		stored, other string // events of coder, and of deployer in a session with the same name
		buffer        int
		epoch, seq    int64
		size          int
		narrow        bool
		want          string
	}{
		"strictly after":               {stored: "0:0 0:1 0:2", seq: 0, want: "0:1 0:2"},
		"before all":                   {stored: "0:0 0:1", seq: -1, want: "0:0 0:1"},
		"past the end":                 {stored: "0:0 0:1", seq: 7},
		"a gap is no loss":             {stored: "0:5 0:9", seq: 1, want: "0:5 0:9"},
		"backfill and epochs in order": {stored: "1:0 0:2 0:1 1:1", seq: 1, want: "0:2 1:0 1:1"},
		"a later epoch":                {stored: "0:8 1:0 1:1", epoch: 1, want: "1:1"},
		"a redelivery once":            {stored: "0:0 0:1 0:0 0:1 0:2", seq: -1, want: "0:0 0:1 0:2"},
		"a command where it came":      {stored: "0:0 early 0:1 pause 0:2 pause", seq: 1, want: "pause 0:2"},
		"older than the buffer":        {stored: counting(40), buffer: 2, seq: 36, want: "!0:38 0:38 0:39"},
		"just before the buffer":       {stored: counting(40), buffer: 2, seq: 37, want: "0:38 0:39"},
		"commands fill the buffer":     {stored: "0:0 0:1 a b", buffer: 2, seq: 0, want: "!0:2 a b"},
		"a buffer for each party":      {stored: "0:0 0:1 0:2", other: "5:0", buffer: 2, seq: -1, want: "!0:1 0:1 0:2 5:0"},
		"nothing of an unseen party":   {stored: "0:0 0:1 0:2", other: "5:0", buffer: 2, seq: -1, narrow: true, want: "5:0"},
		"more than memory keeps":       {stored: counting(7), size: 900_000, seq: -1, want: counting(7)},
	} {
		t.Run(name, func(t *testing.T) {
			session := strings.ReplaceAll(name, " ", "-")
			write(t, i, "coder", session, c.stored, strings.Repeat("x", c.size))
			write(t, i, "deployer", session, c.other, "")
			reader := i.Login(map[bool]string{false: "reader", true: "narrow"}[c.narrow])
			got := replayed(t, subscription.Source{Log: i.Log, Buffer: c.buffer}, reader,
				subscription.Request{From: []aep.Position{{Session: session, Epoch: c.epoch, Seq: c.seq}}})
			aeptest.Same(t, c.want, got)
		})
	}

	source := subscription.Source{Log: i.Log, Buffer: 1}
	write(t, i, "deployer", "zz", "7:0 7:1", "")
	aeptest.Equal(t, "all sessions, without a notice", "3:0 4:0 5:0 5:0 7:1", replayed(t, source, i.Login("narrow"), subscription.Request{All: true}))
	for _, step := range [][2]string{{"plain", "8:0"}, {"late", "9:1 9:0"}, {"twice", "10:0 x x"}, {"plain", "y 8:1"}} {
		write(t, i, "coder", step[0], step[1], "")
	}
	some, err := aep.ParseFilter([]byte(`{"source": ["aep://coder/plain", "aep://all/plain", "aep://coder/late", "aep://coder/twice", "aep://all/twice"]}`))
	natstest.OK(t, err)
	got := replayed(t, subscription.Source{Log: i.Log}, i.Login("reader"), subscription.Request{All: true, Filter: some})
	aeptest.Equal(t, "all sessions, each in order and once", "8:0 y 8:1 9:0 9:1 10:0 x", got)
	filter, err := aep.ParseFilter([]byte(`{"session": ["zz", "absent"]}`))
	natstest.OK(t, err)
	aeptest.Equal(t, "all sessions of a filter", "7:1", replayed(t, source, i.Login("narrow"), subscription.Request{All: true, Filter: filter}))
	for n, want := range map[int]error{subscription.MaxFrom: nil, subscription.MaxFrom + 1: subscription.ErrLimit} {
		if _, err := source.Open(t.Context(), i.Login("reader"), subscription.Request{From: make([]aep.Position, n)}); !errors.Is(err, want) {
			t.Errorf("%d positions: got %v, want %v", n, err, want)
		}
	}
}
