package resources_test

import (
	"encoding/json"
	"maps"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/matrix"
)

// TestConflictsAreTheServers creates a stream with each pair of settings. The server must store it as sent exactly if no conflict is named.
func TestConflictsAreTheServers(t *testing.T) {
	t.Parallel()
	server := natstest.Start(t)
	nc := server.Connect(t, server.User(t, jwt.Permissions{}))
	settings := []string{"deny_purge: true", "deny_delete: true", "allow_rollup_hdrs: true", "allow_rollup_hdrs: false", "allow_msg_counter: true",
		"allow_msg_ttl: true", "allow_msg_ttl: false", "allow_msg_schedules: true", "allow_atomic: true", "allow_batched: true", "discard: new",
		"discard_new_per_subject: true", "max_msgs_per_subject: 2", "retention: interest", "retention: workqueue", "subject_delete_marker_ttl: 1m",
		"persist_mode: async", "storage: memory", "first_seq: 5", "no_ack: true", "mirror: O", "sources: O"}
	verdicts := map[bool]int{}
	for i, a := range settings {
		for _, b := range settings[:i] {
			text := "policy: p\nprofiles: {w: {publish: x}}\nstreams:\n  O: {subjects: o}\n  S: {subjects: s, " + a + ", " + b + "}"
			if a == "mirror: O" {
				text = "policy: p\nprofiles: {w: {publish: x}}\nstreams:\n  O: {subjects: o}\n  S: {" + a + ", " + b + "}"
			}
			c, err := matrix.ParsePolicy("policy.yaml", []byte(text))
			if err != nil {
				continue // the same key twice, or the loader refuses the pair
			}
			declared := natstest.Must(resources.Declare(c, c.Topologies[0], c.Name, 1))(t).Declares("S").Config
			body := maps.Clone(declared)
			maps.DeleteFunc(body, func(_ string, v any) bool { return v == false })
			var answer struct{ Config resources.Config }
			reply := natstest.Must(nc.Request("$JS.API.STREAM.CREATE.S", natstest.Must(json.Marshal(body))(t), time.Minute))(t)
			natstest.OK(t, resources.Unmarshal(reply.Data, &answer))
			stored := answer.Config != nil && len(resources.Diff(answer.Config, declared)) == 0
			if verdicts[stored]++; stored != (jsmodel.Conflict(declared) == "") {
				t.Errorf("%s, %s: got the conflict %q, and the server answers %.300s", a, b, jsmodel.Conflict(declared), reply.Data)
			}
			natstest.Must(nc.Request("$JS.API.STREAM.DELETE.S", nil, time.Minute))(t)
		}
	}
	if verdicts[true] < 100 || verdicts[false] < 20 {
		t.Errorf("got %d pairs stored and %d not, want many of each", verdicts[true], verdicts[false])
	}
}
