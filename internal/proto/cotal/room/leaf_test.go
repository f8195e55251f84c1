//go:build integration

package room

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/leaftest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestUsageBehindALeafLink(t *testing.T) {
	link := leaftest.Start(t, nats.StreamConfig{Name: "CHAT_main", Subjects: []string{"cotal.main.chat.>"}})
	k := &Keeper{name: "main", watcher: link.Far, inspector: link.Far}
	wantOneOfEach := func(subjects []string) {
		t.Helper()
		natstest.OK(t, k.refresh(t.Context(), &k.posts, "CHAT"))
		var got []string
		for _, subject := range sorted.Keys(k.posts.held) {
			for range k.posts.held[subject] {
				got = append(got, subject)
			}
		}
		if diff := cmp.Diff(subjects, got); diff != "" {
			t.Errorf("subjects of the messages (-want +got):\n%s", diff)
		}
	}
	ofAnn := link.Fill("cotal.main.chat.local.ann.%0200d", 100)
	wantOneOfEach(ofAnn)

	natstest.OK(t, link.Hub.DeleteMsg("CHAT_main", 100))
	ofBob := link.Fill("cotal.main.chat.local.bob.%d", 1)
	wantOneOfEach(append(ofAnn[:99], ofBob...))
	link.WantSpared()
}

func TestTasksBehindALeafLink(t *testing.T) {
	const stream = "TASK_main"
	link := leaftest.Start(t, nats.StreamConfig{Name: stream, Subjects: []string{"cotal.main.svc.>"}, Retention: nats.WorkQueuePolicy})
	want := map[string]uint64{}
	for _, role := range []string{"build", "review", "ship", "test"} {
		prefix := "cotal.main.svc." + role
		durable := &nats.ConsumerConfig{Durable: "svc_" + role, FilterSubject: prefix + ".>", AckPolicy: nats.AckExplicitPolicy}
		natstest.Must(link.Hub.AddConsumer(stream, durable))(t)
		for _, senders := range []int{25, 2} {
			for _, subject := range link.Fill(prefix+".local.%0200d", senders) {
				want[subject]++
			}
		}
	}
	info := natstest.Must(CountTasks(t.Context(), link.Far, stream))(t)
	if diff := cmp.Diff(want, info.State.Subjects); diff != "" {
		t.Errorf("tasks (-want +got):\n%s", diff)
	}
	link.WantSpared()
}
