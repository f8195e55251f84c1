package cotal

import (
	"errors"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestSubjectsThatAreNotDelivered gives a reader messages whose from.id matches the subject, so that only the subject can refuse them (§3, §12).
func TestSubjectsThatAreNotDelivered(t *testing.T) {
	const alice, key = "u_aaaaaaaaaaaaaaaaaaaaaaaaaa.alice", "UAQGWOEVJKMIO4WXSYOTLARXYOZTCXFK67JASEH6AFFFYK6FOPSKQCAD"
	c := &Conn{space: "main"}
	for _, tt := range []struct {
		subject, from string
		delivered     bool
	}{
		{"cotal.main.chat." + alice + ".team.backend", alice, true},
		{"cotal.main.inst.local.bob." + alice, alice, true},
		{"cotal.main.svc.reviewer." + alice, alice, true},
		{"other.main.chat." + alice + ".team", alice, false},
		{"cotal.other.chat." + alice + ".team", alice, false},
		{"cotal.main.ctl.manager." + alice, alice, false},
		{"cotal.main.chat." + alice, alice, false},
		{"cotal.main.inst.local.bob." + alice + ".x", alice, false},
		{"cotal.main.svc.reviewer." + alice + ".x", alice, false},
		{"cotal.main.chat." + key + ".team.backend", key + ".team", false},
		{"cotal.main.inst.local.bob." + key + ".alice", key + ".alice", false},
		{"cotal.main.svc.reviewer." + key + ".alice", key + ".alice", false},
		{"cotal.main.chat.alice.team.backend", "alice.team", false},
	} {
		_, err := c.open(ep.Stored{Subject: tt.subject, Data: []byte(`{"id":"1","from":{"id":"` + tt.from + `"}}`)})
		if tt.delivered && err != nil || !tt.delivered && !errors.Is(err, ErrDiscarded) {
			t.Errorf("%s: got %v, want delivered=%v", tt.subject, err, tt.delivered)
		}
	}
}

// TestReplayWindowUnits checks where the replay begins for each unit of a window (§7).
func TestReplayWindowUnits(t *testing.T) {
	for window, ms := range map[string]int64{"90s": 90_000, "5m": 300_000, "24h": 86_400_000, "7d": 604_800_000} {
		before := time.Now().UnixMilli()
		if end := horizon(ep.ChannelState{ReplayWindow: window}) + ms; end < before || end > time.Now().UnixMilli() {
			t.Errorf("%s: the replay begins %d ms ago, want %d", window, before-end+ms, ms)
		}
	}
}
