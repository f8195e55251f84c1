package diff

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Some switches of a stream allow one thing and make the server refuse another. Turning off such a switch is a gain too.
func TestSwitchThatAlsoRefuses(t *testing.T) {
	s := natstest.Start(t)
	for _, tt := range []struct {
		key     string
		refused []string
		gainOff string // the kind of gain from turning it off
	}{
		{"allow_direct", nil, ""},
		{"allow_rollup_hdrs", nil, ""},
		{"allow_msg_ttl", nil, ""},
		{"allow_msg_schedules", []string{"source"}, "stream"},
		{"allow_msg_counter", []string{"message"}, "stream"},
	} {
		t.Run(tt.key, func(t *testing.T) {
			if diff := cmp.Diff(tt.refused, refusedWith(t, s, tt.key)); diff != "" {
				t.Errorf("the server's refusals (-want +got):\n%s", diff)
			}
			side := func(on bool) *Side {
				const policy = "policy: p\nstreams: {S: {subjects: s, %s: %t}, T: {subjects: t}}\n" +
					"profiles: {a: {publish: s, manage: [{stream: S, do: update}]}}\n"
				return sideOf(t, map[string]string{"p.yaml": fmt.Sprintf(policy, tt.key, on)})
			}
			wantGains(t, tt.key, side(false), side(true), "stream", tt.gainOff)
		})
	}
}

// refusedWith creates a stream with a switch turned on. It then tries an ordinary message, and an update that adds a source.
func refusedWith(t *testing.T, s *natstest.Server, key string) (refused []string) {
	t.Helper()
	nc := s.Connect(t, s.NewAccount(t, key).User(t, jwt.Permissions{}))
	request := func(subject, body string) error {
		var response server.ApiResponse
		natstest.OK(t, json.Unmarshal(natstest.Must(nc.Request(subject, []byte(body), time.Minute))(t).Data, &response))
		return response.ToError()
	}
	configure := func(verb string, on bool, sources string) error {
		const config = `{"name": "S", "subjects": ["s"], "storage": "memory", %q: %t, "sources": [%s]}`
		return request("$JS.API.STREAM."+verb+".S", fmt.Sprintf(config, key, on, sources))
	}
	natstest.OK(t, configure("CREATE", true, ""))
	if request("s", "text") != nil {
		refused = append(refused, "message")
	}
	if configure("UPDATE", true, `{"name": "T"}`) != nil && configure("UPDATE", false, `{"name": "T"}`) != nil {
		refused = append(refused, "source")
	}
	return refused
}
