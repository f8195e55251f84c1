package brokerfacts_test

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

func TestSubjectRollupWithWildcard(t *testing.T) {
	t.Parallel()
	b := start(t)
	s := b.stream(jetstream.StreamConfig{Name: "S", AllowRollup: true})
	b.put("S.x.a")
	b.put("S.y.a")
	b.do("S.x.b", "", "Nats-Rollup: sub")
	equal(t, "after a literal subject", map[string]uint64{"S.x.a": 1, "S.x.b": 1, "S.y.a": 1}, b.subjects(s))
	b.do("S.x.*", "", "Nats-Rollup: sub")
	equal(t, "after a wildcard", map[string]uint64{"S.x.*": 1, "S.y.a": 1}, b.subjects(s))
}

func TestSettingsThatEnableRollup(t *testing.T) {
	t.Parallel()
	b := start(t)
	for _, cfg := range []jetstream.StreamConfig{
		{Name: "plain"},
		{Name: "schedules", AllowMsgSchedules: true},
		{Name: "markers", SubjectDeleteMarkerTTL: time.Minute},
	} {
		cfg.DenyPurge = true
		got := b.stream(cfg).CachedInfo().Config
		equal(t, cfg.Name+": deny_purge", cfg.Name == "plain", got.DenyPurge)
		equal(t, cfg.Name+": allow_rollup_hdrs", cfg.Name != "plain", got.AllowRollup)
	}
}

func TestMessageIDsAreShared(t *testing.T) {
	t.Parallel()
	b := start(t)
	s := b.stream(jetstream.StreamConfig{Name: "S"})
	b.do("S.alice", "", "Nats-Msg-Id: 1")
	equal(t, "same id is a duplicate", true, b.do("S.bob", "", "Nats-Msg-Id: 1").Duplicate)
	equal(t, "other id is a duplicate", false, b.do("S.carol", "", "Nats-Msg-Id: 2").Duplicate)
	equal(t, "stored", map[string]uint64{"S.alice": 1, "S.carol": 1}, b.subjects(s))
}

func TestExpectedHeadersRevealState(t *testing.T) {
	t.Parallel()
	b := start(t)
	b.stream(jetstream.StreamConfig{Name: "S"})
	b.put("S.alice", "Nats-Msg-Id: private-id")
	contains(t, "last id", "private-id", b.ask("S.bob", "", "Nats-Expected-Last-Msg-Id: x").Error.Description)
	for subject, want := range map[string]string{"S.alice": "wrong last sequence: 1", "S.carol": "wrong last sequence: 0"} {
		got := b.ask("S.bob", "", "Nats-Expected-Last-Subject-Sequence: 9", "Nats-Expected-Last-Subject-Sequence-Subject: "+subject)
		equal(t, subject, want, got.Error.Description)
	}
}

func TestSchedulesReachOtherSubjects(t *testing.T) {
	t.Parallel()
	const due, later = "Nats-Schedule: @at 2000-01-01T00:00:00Z", "Nats-Schedule: @at 2200-01-01T00:00:00Z"
	b := start(t)
	s := b.stream(jetstream.StreamConfig{Name: "S", AllowMsgSchedules: true})
	b.put("S.private")
	b.do("S.mine", "", due, "Nats-Schedule-Target: S.target", "Nats-Schedule-Source: S.private")
	equal(t, "copied to the target", "data of S.private", string(b.stored(s, "S.target").Data))

	b.put("S.theirs", later, "Nats-Schedule-Target: S.target")
	equal(t, "schedules before", 1, b.subjects(s)["S.theirs"])
	b.do("S.other", "", "Nats-Scheduler: S.theirs", "Nats-Schedule-Next: purge")
	equal(t, "schedules after", 0, b.subjects(s)["S.theirs"])
	equal(t, "stored origin", "S.theirs", b.stored(s, "S.other").Header.Get("Nats-Scheduler"))

	b.stream(jetstream.StreamConfig{Name: "off"})
	equal(t, "without schedules", 10188, b.ask("off.mine", "", due, "Nats-Schedule-Target: off.target").Error.ErrorCode)
}

func TestBatchIDsAreShared(t *testing.T) {
	t.Parallel()
	const commit = "Nats-Batch-Commit: 1"
	b := start(t)
	s := b.stream(jetstream.StreamConfig{Name: "S", AllowAtomicPublish: true})
	b.do("S.alice", "", "Nats-Batch-Id: joined", "Nats-Batch-Sequence: 1")
	b.do("S.bob", "", "Nats-Batch-Id: joined", "Nats-Batch-Sequence: 2", commit)

	b.do("S.alice", "", "Nats-Batch-Id: aborted", "Nats-Batch-Sequence: 1")
	b.ask("S.bob", "", "Nats-Batch-Id: aborted", "Nats-Batch-Sequence: 9")
	contains(t, "commit", "incomplete", b.ask("S.alice", "", "Nats-Batch-Id: aborted", "Nats-Batch-Sequence: 2", commit).Text)
	equal(t, "stored", map[string]uint64{"S.alice": 1, "S.bob": 1}, b.subjects(s))

	b.stream(jetstream.StreamConfig{Name: "off"})
	contains(t, "without allow_atomic", "disabled", b.ask("off.a", "", "Nats-Batch-Id: x", "Nats-Batch-Sequence: 1", commit).Text)
}
