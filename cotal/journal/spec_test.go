//go:build integration

package journal_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/journal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestStoredSpec compares a run's stored spec with §14.3. It has no other field, and so names no parent.
func TestStoredSpec(t *testing.T) {
	t.Parallel()
	w, since := newWorld(t, 1), time.Now().UnixMilli()
	r := w.start()
	var got map[string]any
	ok(w, json.Unmarshal(w.stored("run.com_acme_flow."+r.ID()+".spec").Data, &got))
	created, _ := got["createdAt"].(float64)
	w.equal(int64(created) >= since && int64(created) <= time.Now().UnixMilli(), true)
	w.equal(got, map[string]any{"v": 1.0, "run": r.ID(), "createdAt": created,
		"pins": map[string]any{"seed": "s", "startedAt": 1.0, "yieldEvery": 2.0, "stepBudget": 3.0, "effectCeiling": 4.0, "languageVersion": "1"}})
}

// TestStoredShapes compares what a driver stores with §14.4 and §14.5. It decodes without the package's types, so that the names of the
// fields are checked too.
func TestStoredShapes(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	w, since := newWorld(t, 1), time.Now().UnixMilli()
	r := w.start()
	check := func(data []byte, clock string, want object) {
		t.Helper()
		var got object
		ok(w, json.Unmarshal(data, &got))
		at, _ := got[clock].(float64)
		w.equal(int64(at) >= since && int64(at) <= time.Now().UnixMilli(), true)
		want["v"], want[clock] = 1.0, at
		w.equal(got, want)
	}

	ok(w, w.activate(r, 5).Append(w.ctx, raw(`"entry"`)))
	w.activate(r, 6)
	nc, lease := w.takeover(r, 7)
	reader := &store.Durable{Conn: nc, Stream: "WFJ_main", Name: "wfj_" + r.ID() + "_" + lease.TakeoverID, Filter: "cotal.main.wfj." + r.ID()}
	ok(w, reader.Ensure(w.ctx))
	var records []*store.Delivery
	for len(records) < 3 {
		records = append(records, cotaltest.Must(reader.Fetch(w.ctx, 1, time.Minute))(w)...)
	}
	check(records[0].Data, "at", object{"kind": "activation", "run": r.ID(), "n": 0.0, "holder": "ann", "fencingToken": 5.0, "epoch": 1.0,
		"replayedTo": 0.0})
	check(records[1].Data, "at", object{"kind": "step", "run": r.ID(), "n": 1.0, "entry": "entry"})
	check(records[2].Data, "at", object{"kind": "activation", "run": r.ID(), "n": 2.0, "holder": "ann", "fencingToken": 6.0, "epoch": 1.0,
		"replayedTo": float64(records[1].Seq)})
	record := "run.com_acme_flow." + r.ID()
	check(w.stored(record+".status").Data, "at", object{"observedSpecRevision": float64(w.stored(record + ".spec").Seq), "state": "running",
		"holder": "ann", "epoch": 1.0, "fencingToken": 6.0, "journalHigh": 2.0})

	id := cotaltest.Must(w.records.FileAnswer(w.ctx, journal.Answer{Token: "t", Value: raw(`2`), Artifact: "sha256:00", By: "bob"}))(w)
	check(w.stored("answer.com_acme_flow.t."+id).Data, "at", object{"token": "t", "answerId": id, "value": 2.0, "artifact": "sha256:00", "by": "bob"})

	ok(w, r.Notify(w.ctx, journal.Notification{RequestID: "q1", Step: "s", Addressees: []string{"bob"}, Fact: raw(`3`),
		Bound: ep.Size{Bytes: 9, Depth: 1, Items: 1}}))
	for n, err := range r.Unconsumed(w.ctx, "bob") {
		ok(w, r.Consume(w.ctx, cotaltest.Must(n, err)(w), "turn"))
	}
	spec := w.stored("notice.com_acme_flow." + r.ID() + ".*.*.spec")
	check(spec.Data, "at", object{"run": r.ID(), "step": "s", "addressee": "bob", "fact": 3.0})
	check(w.stored("notice.com_acme_flow."+r.ID()+".*.*.status").Data, "consumedAt", object{"by": "turn", "observedSpecRevision": float64(spec.Seq)})

	id = cotaltest.Must(r.FileMigration(w.ctx, journal.Migration{FromHash: "h1", ToHash: "h2", ConsumedThrough: 3,
		Orphans: []journal.Orphan{{Step: "s", Kind: "turn", Verdict: "kept"}}, Overrides: []raw{raw(`4`)}, Actor: "ann"}))(w)
	ok(w, r.ApplyMigration(w.ctx, id, "bob"))
	key := "migration.com_acme_flow." + r.ID() + "." + id
	spec = w.stored(key + ".spec")
	check(spec.Data, "at", object{"run": r.ID(), "fromHash": "h1", "toHash": "h2", "consumedThrough": 3.0,
		"orphans": []any{object{"step": "s", "kind": "turn", "verdict": "kept"}}, "overrides": []any{4.0}, "actor": "ann"})
	check(w.stored(key+".status").Data, "appliedAt", object{"by": "bob", "observedSpecRevision": float64(spec.Seq)})
}
