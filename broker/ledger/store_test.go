package ledger_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestWrongShapes(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	type config = jetstream.StreamConfig
	s := r.open(ledger.NoDirect())
	for word, edit := range map[string]func(*config){
		"mirror":   func(c *config) { c.Subjects, c.Mirror = nil, &jetstream.StreamSource{Name: "other"} },
		"sources":  func(c *config) { c.Sources = []*jetstream.StreamSource{{Name: "other"}} },
		"subjects": func(c *config) { c.Subjects = append(c.Subjects, "more") },
		"transform": func(c *config) {
			c.SubjectTransform = &jetstream.SubjectTransformConfig{Source: ">", Destination: "x.>"}
		},
		"retention":     func(c *config) { c.Retention = jetstream.InterestPolicy },
		"storage":       func(c *config) { c.Storage = jetstream.MemoryStorage },
		"persist_mode":  func(c *config) { c.PersistMode = jetstream.AsyncPersistMode },
		"max_age":       func(c *config) { c.MaxAge = time.Hour },
		"max_msgs":      func(c *config) { c.MaxMsgs = 9 },
		"max_bytes":     func(c *config) { c.MaxBytes = 1 << 20 },
		"no_ack":        func(c *config) { c.NoAck = true },
		"discard_new":   func(c *config) { c.Discard, c.DiscardNewPerSubject = jetstream.DiscardNew, true },
		"allow_direct":  func(c *config) { c.AllowDirect = true },
		"allow_msg_ttl": func(c *config) { c.AllowMsgTTL = false },
		"marker_ttl":    func(c *config) { c.SubjectDeleteMarkerTTL = time.Hour },
		"history":       func(c *config) { c.MaxMsgsPerSubject = 2 },
	} {
		c := shape()
		edit(&c)
		want(t, r.js.DeleteStream(ctx, "KV_b"), nil)
		want(t, errOf(s.Get(ctx, "cred.a")), ledger.ErrShape)
		must.Get(r.js.CreateStream(ctx, c))
		if _, err := ledger.Open(ctx, r.reader, "b", table, ledger.NoDirect()); !strings.Contains(fmt.Sprint(err), word) {
			t.Errorf("got %v, want %s named", err, word)
		}
		want(t, errOf(s.Put(ctx, row("cred.a", "active"))), ledger.ErrShape)
	}
	want(t, r.js.DeleteStream(ctx, "KV_b"), nil)
	must.Get(r.js.CreateStream(ctx, shape()))
	must.Get(s.Put(ctx, row("cred.a", "active")))
}

func TestShapeIsProvedAfterReconnect(t *testing.T) {
	r, c := newRig(t), shape()
	c.MaxAge = time.Hour
	must.Get(r.js.UpdateStream(t.Context(), c))
	want(t, errOf(r.Get(t.Context(), "cred.a")), ledger.ErrAbsent)
	back := r.reader.StatusChanged(nats.CONNECTED)
	want(t, r.reader.ForceReconnect(), nil)
	<-back
	want(t, errOf(r.Get(t.Context(), "cred.a")), ledger.ErrShape)
}

func TestRefusedWrites(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	active := must.Get(r.Put(ctx, row("cred.a", "active")))
	revoked := must.Get(r.Put(ctx, active.With(state("revoked"))))
	uid := must.Get(r.Put(ctx, row("uid.a.b", "")))
	forged := active
	forged.Revision = revoked.Revision
	for name, tt := range map[string]struct{ got, want error }{
		"created twice":  {errOf(r.Put(ctx, row("cred.a", "active"))), ledger.ErrLost},
		"old revision":   {errOf(r.Put(ctx, active.With(state("revoked")))), ledger.ErrLost},
		"backwards":      {errOf(r.Put(ctx, revoked.With(state("active")))), ledger.ErrMove},
		"other revision": {errOf(r.Put(ctx, forged.With(state("revoked")))), ledger.ErrMove},
		"born revoked":   {errOf(r.Put(ctx, row("cred.b", "revoked"))), ledger.ErrMove},
		"create only":    {errOf(r.Put(ctx, uid)), ledger.ErrMove},
		"no family":      {errOf(r.Put(ctx, row("cred.a.b", "active"))), ledger.ErrMove},
		"check":          {errOf(r.Put(ctx, row("never", ""))), ledger.ErrMove},
		"no object":      {errOf(r.Put(ctx, ledger.Row{Key: "uid.c"}.With(nil))), ledger.ErrMove},
		"kept for ever":  {errOf(r.Put(ctx, row("gate.a", "open"), ledger.TTL(time.Hour))), ledger.ErrMove},
		"no time":        {errOf(r.Put(ctx, row("cred.b", "active"), ledger.TTL(0))), ledger.ErrMove},
		"wildcard":       {errOf(r.Put(ctx, row("cred.*", "active"))), ledger.ErrKey},
		"wildcard read":  {errOf(r.Get(ctx, "cred.>")), ledger.ErrKey},
		"old fence":      {errOf(r.Put(ctx, row("cred.b", "active"), ledger.Fence(active))), ledger.ErrFenced},
		"no fence":       {errOf(r.Put(ctx, row("cred.b", "active"), ledger.Fence(row("uid.z", "")))), ledger.ErrMove},
		"fenced create":  {errOf(r.Put(ctx, row("cred.a", "active"), ledger.Fence(uid))), ledger.ErrLost},
	} {
		t.Run(name, func(t *testing.T) { want(t, tt.got, tt.want) })
	}
	if r.writes() != 3 {
		t.Errorf("got %d writes, want 3", r.writes())
	}
	must.Get(r.Put(ctx, row("cred.b", "active"), ledger.Fence(revoked)))
}

func TestMarkersAndJunk(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	kv := must.Get(r.js.KeyValue(ctx, "b"))
	want(t, kv.Delete(ctx, "cred.deleted"), nil)
	must.Get(kv.PutString(ctx, "cred.ack", `{"stream":"DM","seq":1}`))
	must.Get(kv.PutString(ctx, "cred.empty", ""))
	must.Get(r.Put(ctx, row("gate.a", "open")))
	must.Get(r.Put(ctx, row("cred.good", "active")))
	wanted := map[string]error{"cred.deleted": ledger.ErrMarker, "cred.ack": ledger.ErrCorrupt, "cred.empty": ledger.ErrCorrupt,
		"cred.good": nil}
	listed := 0
	for got, err := range r.List(ctx, "cred.*") {
		listed++
		want(t, err, wanted[got.Key])
		want(t, errOf(r.Get(ctx, got.Key)), wanted[got.Key])
		want(t, errOf(r.Put(ctx, row(got.Key, "active"))), ledger.ErrLost)
		if err != nil {
			want(t, errOf(r.Put(ctx, got.With(state("revoked")))), wanted[got.Key])
		}
	}
	if listed != len(wanted) {
		t.Errorf("got %d rows, want %d", listed, len(wanted))
	}
}

func TestListSkipsHistory(t *testing.T) {
	r, ctx, c := newRig(t), t.Context(), shape()
	c.MaxMsgsPerSubject = 5
	must.Get(r.js.UpdateStream(ctx, c))
	for i, key := range []string{"a", "b", "a"} {
		must.Get(r.js.Publish(ctx, "$KV.b."+key, fmt.Append(nil, i)))
	}
	var got []string
	for row, err := range must.Get(ledger.Open(ctx, r.reader, "b", nil)).List(ctx, ">") {
		got = append(got, must.Get(row, err).Key+string(row.Value))
	}
	if diff := cmp.Diff([]string{"b1", "a2"}, got); diff != "" {
		t.Error(diff)
	}
}
