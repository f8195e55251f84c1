package store

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestTornBatchGetsAReceipt(t *testing.T) {
	r := newRig(t)
	s := r.acquire()
	l := r.log(s, 0)
	natstest.OK(t, add(l, Record{Payload: []byte("whole")}))
	s.Close()
	must.Get(r.js.Publish(t.Context(), l.prefix+"l.7", appendItem(appendItem(l.tail.mark.encode(0), []byte("torn")), []byte("too"))))
	l = r.log(r.acquire(), 0)
	natstest.OK(t, add(l, Record{Payload: []byte("later")}))
	if got := r.verify(l); got.Verdict != cbqs.Valid || got.Receipts != 3 || got.Records != 4 {
		t.Errorf("got %+v, want 3 valid receipts of 4 records", got)
	}
}

func TestNoReceiptThatWouldBlameTheProvider(t *testing.T) {
	r := newRig(t)
	l, good := r.log(r.acquire(), 0), *r.snapshot
	for name, edit := range map[string]func(*cbqs.Snapshot){
		"a lower height that does not verify the last receipt": func(s *cbqs.Snapshot) { s.Height--; s.Provider.Provider[0]++ },
		"another key": func(s *cbqs.Snapshot) { s.Provider.SigningKey[0]++ },
	} {
		r.clockMS.Add(-5000)
		if r.later.Store(new(good)); add(l, Record{}) != nil {
			t.Fatal("refused with a good snapshot, after the clock went back")
		}
		bad := good
		edit(&bad)
		if r.later.Store(&bad); add(l, Record{}) == nil {
			t.Errorf("signed with %s", name)
		}
	}
	if r.later.Store(&good); r.verify(l).Records != 2 {
		t.Error("a refused record was stored")
	}
}
