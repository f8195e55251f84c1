package snapshot

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestBufferKeepsThePaceWhileTheStoreStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, w := io.Pipe()
		stored := make(chan []byte, 1)
		time.AfterFunc(time.Minute, func() {
			all, _ := io.ReadAll(store)
			stored <- all
		})
		b, began := newBuffer(w, 3, time.Second), time.Now()
		for n, want := range []time.Duration{time.Second, 2 * time.Second, time.Minute, time.Minute} { // the third chunk fills the buffer
			if err := b.add([]byte{'a' + byte(n)}); err != nil || time.Since(began) != want {
				t.Errorf("chunk %d, got %v after %s, want it taken after %s", n, err, time.Since(began), want)
			}
		}
		err := errors.Join(b.close(), w.Close())
		if got := string(<-stored); err != nil || got != "abcd" {
			t.Errorf("got %q and %v, want abcd", got, err)
		}
	})
}

func TestBufferReportsTheErrorOfTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := errors.New("full")
		store, w := io.Pipe()
		b := newBuffer(w, 3, time.Second)
		early := b.add([]byte("a"))
		store.CloseWithError(full)
		if late, last := b.add([]byte("b")), b.close(); early != nil || !errors.Is(late, full) || !errors.Is(last, full) {
			t.Errorf("got %v, %v and %v, want nil and twice %v", early, late, last, full)
		}
	})
}
