package doctorinput

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/matrix"
)

// For every setting that a contract may use, apiLevel must match the level that the broker reports.
func TestAPILevel(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	nc := s.Connect(t, s.User(t, jwt.Permissions{}))
	with := map[string]resources.Config{ // other settings that a setting requires
		"subject_delete_marker_ttl": {"allow_msg_ttl": true},
		"discard_new_per_subject":   {"discard": "new", "max_msgs_per_subject": 1},
		"allow_msg_schedules":       {"allow_msg_ttl": true},
		"mirror_direct":             nil, // needs a mirror, which no contract declares
		"sealed":                    nil, // only valid on an existing stream
	}
	seen := map[int]int{}
	for i, key := range matrix.StreamKeys() {
		needs, special := with[key.Name]
		if key.Kind == matrix.KeyFixed || special && needs == nil {
			continue
		}
		name := fmt.Sprintf("S%d", i)
		config := resources.Config{"name": name, "subjects": []string{name}, key.Name: other(key)}
		for k, v := range needs {
			config[k] = v
		}
		body, err := json.Marshal(config)
		if err != nil {
			t.Fatal(err)
		}
		reply, err := nc.Request("$JS.API.STREAM.CREATE."+name, body, patience)
		if err != nil {
			t.Fatal(err)
		}
		var made struct {
			Error  any `json:"error"`
			Config struct {
				Metadata map[string]string `json:"metadata"`
			} `json:"config"`
		}
		if err := json.Unmarshal(reply.Data, &made); err != nil || made.Error != nil {
			t.Errorf("%s: %v %v", key.Name, made.Error, err)
			continue
		}
		held, err := resources.Decode(body)
		if err != nil {
			t.Fatal(err)
		}
		level := jsmodel.APILevel(held)
		if diff := cmp.Diff(made.Config.Metadata["_nats.req.level"], fmt.Sprint(level)); diff != "" {
			t.Errorf("%s: the broker's level, and ours: %s", key.Name, diff)
		}
		seen[level]++
	}
	if seen[0] == 0 || seen[1] == 0 || seen[2] == 0 || seen[4] == 0 {
		t.Errorf("settings by level, got %v, want some of 0, 1, 2 and 4", seen)
	}
}

// other is a value that is not the default of a setting.
func other(key matrix.ConfigKey) any {
	switch key.Kind {
	case matrix.KeyBool:
		return true
	case matrix.KeyEnum:
		return key.Enum[len(key.Enum)-1]
	case matrix.KeyDuration:
		return time.Minute
	case matrix.KeyText:
		return "text"
	}
	return 1
}
