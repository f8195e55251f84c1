//go:build integration

package subject_test

import (
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestJ6(t *testing.T) {
	t.Parallel()
	s := natstest.StartCluster(t, 3)[0]
	js, err := natstest.JetStream(s.Connect(t, s.User(t, jwt.Permissions{})))
	if err != nil {
		t.Fatal(err)
	}
	made, err := js.CreateStream(t.Context(), jetstream.StreamConfig{
		Name: "S", Subjects: []string{"s.>"}, Replicas: 3, AllowMsgSchedules: true, AllowMsgTTL: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	info := made.CachedInfo()
	if !info.Config.AllowMsgSchedules || info.Config.Replicas != 3 || len(info.Cluster.Replicas) != 2 {
		t.Errorf("stream: got schedules %v on %d replicas, want them on 3", info.Config.AllowMsgSchedules, info.Config.Replicas)
	}
}
