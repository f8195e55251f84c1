//go:build integration

package store

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/leaftest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestStreamsBehindALeafLink(t *testing.T) {
	link := leaftest.Start(t, nats.StreamConfig{Name: "S", Subjects: []string{"s.>"}, AllowDirect: true})
	s := &Store{conn: link.Far, name: "S", prefix: "s.", life: t.Context(), reads: make(chan struct{}, maxReads)}
	want := make([]cbqs.ID, 250)
	for i := range want {
		want[i][0] = byte(i)
		natstest.Must(link.Hub.Publish("s.state."+token(want[i]), nil))(t)
	}
	link.Fill("s.other.%d", 1)
	natstest.Must(link.Hub.Publish("s.state."+token(want[0]), nil))(t)

	if diff := cmp.Diff(want, natstest.Must(s.Streams(t.Context()))(t)); diff != "" {
		t.Errorf("streams (-want +got):\n%s", diff)
	}
	link.WantSpared()
}
