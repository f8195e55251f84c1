//go:build integration

package cotal_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
)

// TestHistoryConsumer compares the consumer of a history read with §8, and checks that it is gone after the read.
func TestHistoryConsumer(t *testing.T) {
	t.Parallel()
	s, breaker := cotaltest.New(t, cotaltest.Options{}), cotaltest.NewBreaker()
	r := newRoom(t, s, "team", "direct")
	r.send(cotal.Channel("team.a"), "hi")
	bob, inspector := s.Connect(r.bob, cotal.NATS(breaker.Option())), s.Dial("inspector", "space", nil)
	inspect := func() (info nats.ConsumerInfo, err error) {
		err = store.Request(t.Context(), inspector, &nats.Msg{Subject: "$JS.API.CONSUMER.INFO.CHAT_main.chathist_" + bob.Self().Dash()}, &info)
		return info, err
	}

	breaker.FreezeBefore(2) // after the consumer's creation
	read := make(chan []string, 1)
	go func() { read <- r.history(bob, "team.a", time.Time{}) }()
	select {
	case <-breaker.Tripped():
	case <-read:
		t.Fatalf("the read has ended after the writes %v", breaker.Writes())
	}
	config := cotaltest.Must(inspect())(t).Config
	breaker.Thaw()
	if diff := cmp.Diff([]any{"cotal.main.chat.*.*.team.a", nats.AckNonePolicy, "", []string{"hi"}},
		[]any{config.FilterSubject, config.AckPolicy, config.Durable, <-read}); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	cotaltest.Await(t, "the read to delete its consumer", func() bool { // gives up before the broker would remove it
		_, err := inspect()
		return store.CodeOf(err) == store.CodeNoConsumer
	})
}
