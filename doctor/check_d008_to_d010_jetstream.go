package doctor

import (
	"fmt"
	"math"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// fullDisk is the share of max_store above which a server counts as full. The free space must hold what arrives between two runs of the doctor,
// and what max_store does not count: metadata, Raft logs and consumer state.
const fullDisk = 0.85

// Hints say in which configuration block a setting belongs, because a server refuses to start if the setting is in the wrong block.
const (
	inBlock  = " in this server's jetstream block"
	inLimits = " in the limits of this server's jetstream block"
)

// judgeLimits (D008) compares each server's JetStream limits with what the contract's streams and consumers need.
func judgeLimits(j *judging) []Result {
	e := j.expect
	return j.perServing(e.limits(), func(m *member) (string, Status, string) {
		js := m.varz.JetStream
		if js == nil {
			return "", "", ""
		}
		var f verdict
		f.room("store", js.MaxStore, js.ReservedStore, e.Storage, textfmt.Size, "max_file_store"+inBlock)
		f.room("memory", js.MaxMemory, max(js.ReservedMemory, js.Memory), e.Memory, textfmt.Size, "max_memory_store"+inBlock)
		if js.MaxMemory > 0 && js.Memory >= uint64(js.MaxMemory) {
			f.fail("memory is full: "+textfmt.Size(js.MaxMemory), "raise max_memory_store"+inBlock+", or give its memory streams a max_bytes")
		}
		f.most("max_ack_pending", int64(js.MostAckPending), int64(e.AckPending), "max_ack_pending", decimal)
		f.most("duplicate window", int64(js.MostDuplicates), int64(e.Duplicates), "duplicate_window", period)
		if js.MostHAAssets > 0 {
			f.room("replicated streams and consumers", int64(js.MostHAAssets), uint64(max(js.HAAssets, 0)), int64(e.HAAssets), decimal, "max_ha_assets"+inLimits)
		}
		return f.row(fmt.Sprintf("store %s reserved of %s, memory %s of %s", textfmt.Size(clamp(js.ReservedStore)), bound(js.MaxStore),
			textfmt.Size(clamp(max(js.ReservedMemory, js.Memory))), bound(js.MaxMemory)))
	})
}

// limits describes what the space needs from a server's JetStream.
func (e Expect) limits() string {
	want := "limits that fit the space"
	for _, n := range []struct {
		what  string
		value int64
		text  func(int64) string
	}{
		{"store", e.Storage, textfmt.Size}, {"memory", e.Memory, textfmt.Size},
		{"max_ack_pending", int64(e.AckPending), decimal}, {"duplicate window", int64(e.Duplicates), period},
		{"replicated streams and consumers", int64(e.HAAssets), decimal},
	} {
		if n.value > 0 {
			want += fmt.Sprintf(", %s >= %s", n.what, n.text(n.value))
		}
	}
	return want
}

// room checks that need fits within limit. taken is what is reserved already, and may include need. So room fails only if need or taken alone
// exceeds the limit, and adds a note if only their sum does.
func (f *verdict) room(what string, limit int64, taken uint64, need int64, text func(int64) string, setting string) {
	have := clamp(taken)
	switch {
	case limit < 0:
	case need > limit || have > limit:
		f.fail(fmt.Sprintf("%s: %s of %s in use", what, text(have), text(limit)), "raise "+setting)
	case need > 0 && have > limit-need:
		f.note(fmt.Sprintf("%s: %s of %s in use", what, text(have), text(limit)),
			fmt.Sprintf("the space needs %s, which fits only if it is already part of the %s in use", text(need), text(have)))
	}
}

// most fails if need exceeds limit. A limit of 0 or less means unlimited.
func (f *verdict) most(what string, limit, need int64, setting string, text func(int64) string) {
	if limit > 0 && need > limit {
		f.fail(fmt.Sprintf("%s: at most %s", what, text(limit)),
			fmt.Sprintf("set %s%s to %s or more", setting, inLimits, text(need)))
	}
}

// judgeDisk (D009) checks how full each server's store is.
func judgeDisk(j *judging) []Result {
	return j.perServing(fmt.Sprintf("store in use and reserved <= %.0f %% of max_store", fullDisk*100), func(m *member) (string, Status, string) {
		js := m.varz.JetStream
		if js == nil {
			return "", "", ""
		}
		used := clamp(max(js.Store, js.ReservedStore))
		switch {
		case js.MaxStore < 0:
			return textfmt.Size(used) + " without a limit", Pass, "set max_file_store below what the disk holds: a full disk stops JetStream on this server"
		case js.MaxStore == 0 && used == 0:
			return "no store", Pass, ""
		}
		got := fmt.Sprintf("%s in use, %s reserved, of %s",
			textfmt.Size(clamp(js.Store)), textfmt.Size(clamp(js.ReservedStore)), textfmt.Size(js.MaxStore))
		if float64(used) <= fullDisk*float64(js.MaxStore) {
			return got, Pass, ""
		}
		const hint = "raise max_file_store on this server where the disk has room, add a server, or purge and shrink streams"
		if j.expect.NoContract && float64(js.Store) <= fullDisk*float64(js.MaxStore) {
			return got, Pass, "the existing streams have room, but a new one may not: " + hint
		}
		return got, Fail, hint
	})
}

// judgeLevel (D010) fails on a server whose JetStream API level is too low for the contract. Mixed levels are only a note, because they are
// normal during an upgrade.
func judgeLevel(j *judging) []Result {
	level := func(m *member) int { return m.varz.JetStream.APILevel }
	highest := 0
	for _, m := range j.usable() {
		if m.varz.JetStream != nil {
			highest = max(highest, level(m))
		}
	}
	want := "the same on every server"
	if j.expect.APILevel > 0 {
		want = fmt.Sprintf(">= %d, %s", j.expect.APILevel, want)
	}
	return j.perServing(want, func(m *member) (string, Status, string) {
		if m.varz.JetStream == nil {
			return "", "", ""
		}
		got := fmt.Sprint(level(m))
		switch {
		case level(m) < j.expect.APILevel:
			return got, Fail, "upgrade this server: it takes streams and consumers of the contract offline"
		case level(m) < highest:
			return got, Pass, fmt.Sprintf("another server has level %d: upgrade this one before a stream requires that level", highest)
		}
		return got, Pass, ""
	})
}

func clamp(n uint64) int64 { return int64(min(n, math.MaxInt64)) }

func decimal(n int64) string { return fmt.Sprint(n) }

func period(n int64) string { return time.Duration(n).String() }

func bound(n int64) string {
	if n < 0 {
		return "no limit"
	}
	return textfmt.Size(n)
}
