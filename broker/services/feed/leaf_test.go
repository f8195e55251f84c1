//go:build integration

package feed

import (
	"log/slog"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/leaftest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestStaleRowsBehindALeafLink(t *testing.T) {
	var log natstest.Log
	env := &duty.Env{Space: "main", Log: slog.New(slog.NewTextHandler(&log, nil))}
	bucket := env.Space.Bucket("membership")
	prefix := "$KV." + bucket + "."
	link := leaftest.Start(t, nats.StreamConfig{Name: "KV_" + bucket, Subjects: []string{prefix + ">"}})
	f := &feed{Group: &duty.Group{Env: env}, rows: store.Bucket(link.Far, bucket), written: map[string]*Row{}}

	link.Fill(prefix+"local.few%d", 2)
	natstest.OK(t, f.findStale(t.Context()))
	if log.String() != "" {
		t.Errorf("a short list has the warning %s", log.String())
	}

	link.Fill(prefix+"local.many%020d", 400)
	natstest.OK(t, f.findStale(t.Context()))
	log.Await(t, "may keep rows of an earlier process")
	if diff := cmp.Diff(map[string]*Row{"local.few0": {}, "local.few1": {}}, f.written); diff != "" {
		t.Errorf("known rows (-want +got):\n%s", diff)
	}
	link.WantSpared()
}
