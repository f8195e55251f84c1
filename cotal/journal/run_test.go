//go:build integration

package journal_test

import (
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/journal"
	"github.com/cotalctl/cotalctl/cotal/store"
)

func TestRunRecord(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	w.sub("the spec is written once", func(w world) {
		r, other := w.start(), pins
		other.Seed = "other"
		w.equal(r.ID() == w.start().ID(), false)
		w.is(errOf(journal.StartAs(w.records, w.ctx, r.ID(), other)), journal.ErrConflict)
		ok(w, w.activate(r, 1).Finish(w.ctx, journal.Released))
		w.equal(cotaltest.Must(w.records.Resume(w.ctx, r.ID(), journal.Pins{LanguageVersion: "1"}))(w).Pins(), pins)
		w.is(errOf(w.records.Resume(w.ctx, "none", pins)), journal.ErrNotFound)
		w.fails(errOf(w.records.Resume(w.ctx, "*", pins)))
		w.fails(errOf(w.records.Start(w.ctx, journal.Pins{})))
		w.fails(errOf(journal.Open(nil, "main", "a.*")))
	})
	w.sub("a resume refuses other pins", func(w world) {
		r := w.start()
		ok(w, errOf(w.records.Resume(w.ctx, r.ID(), pins)))
		for _, want := range []journal.Pins{{}, {LanguageVersion: "2"}, {LanguageVersion: "1", Seed: "x"}, {LanguageVersion: "1", StartedAt: 9},
			{LanguageVersion: "1", YieldEvery: 9}, {LanguageVersion: "1", StepBudget: 9}, {LanguageVersion: "1", EffectCeiling: 9}} {
			w.is(errOf(w.records.Resume(w.ctx, r.ID(), want)), journal.ErrPins)
		}
		spec := `{"v":1,"run":"bare","pins":{"languageVersion":"1"},"createdAt":1}`
		cotaltest.Must(w.bucket.Create(w.ctx, "run.com_acme_flow.bare.spec", []byte(spec)))(w)
		w.is(errOf(w.records.Resume(w.ctx, "bare", journal.Pins{LanguageVersion: "1"})), journal.ErrCorrupt)
	})
	w.sub("the status follows the driver", func(w world) {
		r := w.start()
		w.equal(w.status(r), journal.Status{})
		first := w.activate(r, 1)
		ok(w, first.Append(w.ctx, raw(`1`)))
		w.fails(first.Finish(w.ctx, journal.Running))
		ok(w, first.Finish(w.ctx, journal.Released))
		w.is(first.Append(w.ctx, raw(`2`)), journal.ErrStopped)
		second, got := w.activate(r, 2), w.status(r)
		w.equal(got, journal.Status{V: 1, ObservedSpecRevision: w.stored("run.com_acme_flow." + r.ID() + ".spec").Seq, State: journal.Running,
			Holder: "ann", Epoch: 1, FencingToken: 2, JournalHigh: 2, At: got.At})
		ok(w, second.Finish(w.ctx, journal.Failed))
		nc, lease := w.takeover(r, 3)
		w.is(errOf(r.Activate(w.ctx, nc, lease, nil)), journal.ErrFinished)
	})
	w.sub("a purge takes one finished journal", func(w world) {
		r, other, purger := w.start(), w.start(), w.dial("run-purger", nil)
		d := w.activate(r, 1)
		w.activate(other, 1)
		w.is(r.Purge(w.ctx, purger), journal.ErrLive)
		ok(w, d.Finish(w.ctx, journal.Completed))
		ok(w, r.Purge(w.ctx, purger))
		nc, lease := w.takeover(r, 2)
		w.is(r.Replay(w.ctx, nc, lease.TakeoverID, nil), journal.ErrTruncated)
		w.equal(w.journal(other), []string{"A"})
	})
}

func TestReplay(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	w.sub("entries come back verbatim, and the durable goes", func(w world) {
		r := w.start()
		d, want := w.activate(r, 1), []string{"A"}
		for i := range 1200 { // more than the limit of unacknowledged messages
			want = append(want, fmt.Sprintf(`{ "z": %d.0, "kind": "\u0041<" }`, i))
			ok(w, d.Append(w.ctx, raw(want[i+1])))
		}
		w.equal(w.journal(r), want)
		nc, lease := w.takeover(r, 2)
		left := &store.Durable{Conn: nc, Stream: "WFJ_main", Name: "wfj_" + r.ID() + "_" + lease.TakeoverID, Filter: "cotal.main.wfj." + r.ID()}
		ok(w, left.Ensure(w.ctx))
		cotaltest.Must(left.Fetch(w.ctx, 5, 0))(w) // leaves the durable as a killed attempt would
		ok(w, errOf(r.Activate(w.ctx, nc, lease, nil)))
		w.equal(store.CodeOf(errOf(left.Info(w.ctx))), store.CodeNoConsumer)
	})
	for name, tt := range map[string]struct {
		record func(run string) string
		want   error
	}{
		"intact":       {func(run string) string { return stepOf(run, 1) }, nil},
		"a hole":       {func(run string) string { return stepOf(run, 2) }, journal.ErrCorrupt},
		"a repeat":     {func(run string) string { return stepOf(run, 0) }, journal.ErrCorrupt},
		"another run":  {func(string) string { return stepOf("other", 1) }, journal.ErrCorrupt},
		"a field more": {func(run string) string { return `{"x":1,` + stepOf(run, 1)[1:] }, journal.ErrCorrupt},
	} {
		w.sub(name, func(w world) {
			r := w.start()
			w.activate(r, 1)
			w.forge(r, tt.record(r.ID()))
			nc, lease := w.takeover(r, 2)
			w.is(errOf(r.Activate(w.ctx, nc, lease, nil)), tt.want)
		})
	}
	w.sub("a lost head or tail", func(w world) {
		r, purger := w.start(), w.dial("run-purger", nil)
		purge := func(keep int) {
			body := fmt.Appendf(nil, `{"filter":"cotal.main.wfj.%s","keep":%d}`, r.ID(), keep)
			ok(w, store.Request(w.ctx, purger, &nats.Msg{Subject: "$JS.API.STREAM.PURGE.WFJ_main", Data: body}, nil))
		}
		w.activate(r, 1)
		w.activate(r, 2)
		nc, lease := w.takeover(r, 3)
		purge(1)
		w.is(errOf(r.Activate(w.ctx, nc, lease, nil)), journal.ErrCorrupt)
		purge(0)
		w.forge(r, stepOf(r.ID(), 0))
		w.is(errOf(r.Activate(w.ctx, nc, lease, nil)), journal.ErrTruncated)
		w.forge(r, stepOf(r.ID(), 1))
		ok(w, errOf(r.Activate(w.ctx, nc, lease, nil)))
	})
}
