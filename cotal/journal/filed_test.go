//go:build integration

package journal_test

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/journal"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The ids in this file come from Python: json.dumps with sorted keys and no spaces, hashlib.sha256, urlsafe_b64encode.

// rewrite changes a stored value, as a faulty writer would.
func (w world) rewrite(key, from, to string) {
	e := w.stored(key)
	cotaltest.Must(w.bucket.Update(w.ctx, key, []byte(strings.Replace(string(e.Data), from, to, 1)), e.Seq))(w)
}

func TestAnswers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	for id, a := range map[string]journal.Answer{
		"6Qfs01XiVSa3uGItFfFi9_7eRH45VA2JMWW344o_iJo": {Token: "t1", By: "ann"},
		"0jo18eHauv0efXNl2vSTZhAjng_OqnOowbxa46W923A": {Token: "t1", By: "ann", Value: raw(`{"b":1.0,"a":"é<"}`), Artifact: "sha256:00"},
	} {
		key := "answer.com_acme_flow.t1." + id
		w.is(errOf(w.records.Answer(w.ctx, "t1", id)), journal.ErrNotFound)
		w.equal(cotaltest.Must(w.records.FileAnswer(w.ctx, a))(w), id)
		first := w.stored(key)
		w.equal(cotaltest.Must(w.records.FileAnswer(w.ctx, a))(w), id)
		w.equal(w.stored(key), first)
		got := cotaltest.Must(w.records.Answer(w.ctx, "t1", id))(w)
		a.V, a.ID, a.At = 1, id, got.At
		w.equal(got, a)
		w.fails(errOf(w.records.Answer(w.ctx, "t1", "")))
		w.fails(errOf(w.records.Answer(w.ctx, "t1", "*")))
		w.rewrite(key, `"ann"`, `"bob"`)
		w.is(errOf(w.records.Answer(w.ctx, "t1", id)), journal.ErrCorrupt)
	}
	w.fails(errOf(w.records.FileAnswer(w.ctx, journal.Answer{Token: "t1"})))
}

func TestNotices(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	r := w.start()
	list := func(to string) (notices []journal.Notice) {
		for n, err := range r.Unconsumed(w.ctx, to) {
			notices = append(notices, cotaltest.Must(n, err)(w))
		}
		return notices
	}
	n := journal.Notification{RequestID: "q1", Step: "s", Addressees: []string{"ann", "bob"}, Fact: raw(`[1,2]`)}
	for _, n.Bound = range []ep.Size{{Bytes: 4, Depth: 2, Items: 3}, {Bytes: 9, Depth: 0, Items: 3}, {Bytes: 9, Depth: 1, Items: 1}} {
		w.fails(r.Notify(w.ctx, n))
	}
	w.equal(len(list("ann")), 0)
	n.Bound.Items = 2
	ok(w, r.Notify(w.ctx, n))
	key := "notice.com_acme_flow." + r.ID() + ".iHfy7BklvT9gny8LS1uQhZZc9ycnL9TUjGHBMUiP79s.w3ewrNzKYeuEkLzzl7uURK-eO92klFfCytpKbgF8M6U"
	first := w.stored(key + ".spec")
	ok(w, r.Notify(w.ctx, n))
	n.Fact = raw(`3`)
	w.is(r.Notify(w.ctx, n), journal.ErrConflict)
	w.equal(w.stored(key+".spec"), first)
	n.RequestID = "q2"
	ok(w, r.Notify(w.ctx, n))

	notices := list("bob")
	w.equal([]any{len(notices), string(notices[0].Fact), string(notices[1].Fact)}, []any{2, `[1,2]`, `3`})
	w.fails(w.start().Consume(w.ctx, notices[0], "turn 1"))
	ok(w, r.Consume(w.ctx, notices[0], "turn 1"))
	ok(w, r.Consume(w.ctx, notices[0], "turn 1"))
	w.is(r.Consume(w.ctx, notices[0], "turn 2"), journal.ErrConflict)
	w.equal(strings.Contains(string(w.stored(key+".status").Data), `"by":"turn 1"`), true)
	w.equal([]int{len(list("ann")), len(list("bob"))}, []int{2, 1})
}

func TestMigrations(t *testing.T) {
	t.Parallel()
	const id = "dHlcPI8F7vE9e_vpX0gc8Cit95xeCh_BgnV1pkistj0"
	const key = "migration.com_acme_flow.vectors." + id + ".spec"
	w := newWorld(t, 1)
	r := cotaltest.Must(journal.StartAs(w.records, w.ctx, "vectors", pins))(w)
	w.activate(r, 1)
	m := journal.Migration{ToHash: "h2", ConsumedThrough: 3, Orphans: []journal.Orphan{{Step: "s", Kind: "turn", Verdict: "kept"}}, Actor: "ann"}
	w.is(r.ApplyMigration(w.ctx, id, "ann"), journal.ErrNotFound)
	w.equal(cotaltest.Must(r.FileMigration(w.ctx, m))(w), id)
	first := w.stored(key)
	w.equal(cotaltest.Must(r.FileMigration(w.ctx, m))(w), id)
	w.equal(w.stored(key), first)
	ok(w, r.ApplyMigration(w.ctx, id, "ann"))
	ok(w, r.ApplyMigration(w.ctx, id, "ann"))
	w.is(r.ApplyMigration(w.ctx, id, "bob"), journal.ErrConflict)
	w.equal(w.journal(r), []string{"A"})
	w.rewrite(key, "h2", "h3")
	w.is(r.ApplyMigration(w.ctx, id, "ann"), journal.ErrCorrupt)
}
