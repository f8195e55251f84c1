package wire_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

// TestFixedValues compares constants with the values in §5 and §6. The other tests use the constants, and would not notice a change.
func TestFixedValues(t *testing.T) {
	want := []any{wire.Reason("malformed-subject"), wire.Reason("sender-mismatch"), wire.Reason("malformed-json"), 2 * time.Second, 6 * time.Second}
	got := []any{wire.MalformedSubject, wire.SenderMismatch, wire.MalformedJSON, wire.HeartbeatInterval, wire.LivenessWindow}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	words := fmt.Sprintln(wire.StatusIdle, wire.StatusWaiting, wire.StatusWorking, wire.StatusOffline, wire.AttentionOpen, wire.AttentionDND,
		wire.AttentionFocus, wire.ChannelQuiet, wire.ChannelMuted, wire.CardAgent, wire.CardEndpoint)
	if diff := cmp.Diff("idle waiting working offline open dnd focus quiet muted agent endpoint\n", words); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

// TestArtifactDigest checks the form of the digest (§5). The size is only a claim, so a huge one is accepted.
func TestArtifactDigest(t *testing.T) {
	digits := strings.Repeat("0a", 32)
	for digest, valid := range map[string]bool{
		"sha256:" + digits:                  true,
		"sha256:" + strings.ToUpper(digits): false,
		"sha256:" + digits[1:]:              false,
		"sha256:" + digits[1:] + "g":        false,
		"sha512:" + digits:                  false,
		digits:                              false,
	} {
		var p wire.Part
		natstest.OK(t, json.Unmarshal([]byte(`{"kind":"artifact","name":"n","mediaType":"m","size":1e18,"digest":"`+digest+`"}`), &p))
		if err := p.Validate(); (err == nil) != valid {
			t.Errorf("%s: got %v, want valid=%v", digest, err, valid)
		}
	}
}

// TestUnknownFields adds a field to each object of §5 to §7, and expects the same value as without it (§11).
func TestUnknownFields(t *testing.T) {
	card := `{"id":"local.ann","skills":[{"id":"s"}]}`
	for _, tt := range []struct {
		text      string
		want, got any
	}{
		{`{"id":"1","from":{"id":"local.ann"},"parts":[{"kind":"text","text":"a"},{"kind":"artifact","name":"n"}]}`,
			new(wire.CotalMessage), new(wire.CotalMessage)},
		{`{"card":` + card + `,"status":"idle"}`, new(wire.Presence), new(wire.Presence)},
		{`{"description":"d"}`, new(wire.ChannelConfig), new(wire.ChannelConfig)},
		{`{"replay":false}`, new(wire.ChannelDefaults), new(wire.ChannelDefaults)},
	} {
		natstest.OK(t, json.Unmarshal([]byte(tt.text), tt.want))
		natstest.OK(t, json.Unmarshal([]byte(strings.ReplaceAll(tt.text, "{", `{"later":[1],`)), tt.got))
		if diff := cmp.Diff(tt.want, tt.got); diff != "" {
			t.Errorf("%s (-want +got)\n%s", tt.text, diff)
		}
	}
}
