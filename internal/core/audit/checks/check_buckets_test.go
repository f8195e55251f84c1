package checks_test

import (
	"fmt"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

var bucketsFixtures = []Fixture{
	{Name: "stream with roll-up", Code: "A024", Edit: PubAllow("app.*.board.x"), Also: Excess(), Entry: "app.*.board.x",
		Witness: "app.main.board.x"},
	{Name: "bucket that is not declared", Code: "A024", Edit: PubAllow("$KV.b.k"), Also: Excess(), Entry: "$KV.b.k", Witness: "$KV.b.k"},
	{Name: "objects", Code: "A024", Edit: PubAllow("$O.b.>"), Also: Excess(), Entry: "$O.b.>", Witness: "$O.b.rest"},
	passes("A024", "bucket without roll-up", PubAllow("$KV.table_main.k")),

	granted("A029", "bucket", "$KV.b.>", "$KV.b.rest", SubAllow),
	granted("A029", "objects", "$O.b.>", "$O.b.C.rest", SubAllow),
	passes("A029", "some keys", SubAllow("$KV.b.alice.>")),
}

// The writer of one key can erase the others, unless the bucket forbids roll-up.
func TestRollupErasesOtherKeys(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	for _, open := range []bool{true, false} {
		name := fmt.Sprintf("bucket%t", open)
		kv, err := b.js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: name})
		Must(t, err)
		if !open {
			info, err := b.js.Stream(t.Context(), "KV_"+name)
			Must(t, err)
			cfg := info.CachedInfo().Config
			cfg.AllowRollup = false
			if _, err := b.js.UpdateStream(t.Context(), cfg); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := kv.PutString(t.Context(), "theirs", "v"); err != nil {
			t.Fatal(err)
		}
		h := b.publisher("$KV." + name + ".mine")
		h.fires("A024", true) // without a contract the audit cannot see the bucket's settings, so it warns
		h.refused("$KV." + name + ".theirs")
		h.answer(h.headerOp("$KV."+name+".mine", "Nats-Rollup", "all"))
		if _, err := kv.Get(t.Context(), "theirs"); (err != nil) != open {
			t.Errorf("roll-up allowed %t: the other key: got %v", open, err)
		}
	}
}

// A plain subscription on a bucket receives values without any API grant.
func TestBucketWritesAreHeard(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	kv, err := b.js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "b"})
	Must(t, err)
	h, own := b.subscriber("$KV.b.>"), b.subscriber("$KV.b.mine.>")
	h.fires("A029", true)
	own.fires("A029", false)
	own.deaf("$KV.b.>")
	for _, key := range []string{"theirs.k", "mine.k"} {
		if _, err := kv.PutString(t.Context(), key, "value of "+key); err != nil {
			t.Fatal(err)
		}
	}
	if m := h.raw.Await().Msgs[0]; m.Data != "value of theirs.k" {
		t.Errorf("got %+v, want the value of another", m)
	}
	if m := own.raw.Await().Msgs[0]; m.Data != "value of mine.k" {
		t.Errorf("its own key: got %+v", m)
	}
}
