//go:build integration

package journal_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/journal"
)

// drive performs the effects a and b, skipping any that the journal has settled, and then releases the run.
func drive(ctx context.Context, r *journal.Run, nc *nats.Conn, lease journal.Lease, effect func(name string)) error {
	seen := map[string]bool{}
	d, err := r.Activate(ctx, nc, lease, func(record journal.Record) error { seen[string(record.Entry)] = true; return nil })
	if err != nil {
		return err
	}
	for _, name := range []string{"a", "b"} {
		if settled := raw(`"settled ` + name + `"`); !seen[string(settled)] {
			if err := d.Perform(ctx, raw(`"pending `+name+`"`), func(context.Context) raw { effect(name); return settled }); err != nil {
				return err
			}
		}
	}
	return d.Finish(ctx, journal.Released)
}

// breakDriver stops a driver before its nth write and lets a successor finish. It reports whether there was such a write.
func (w world) breakDriver(n int, freeze bool) bool {
	r, breaker := w.start(), cotaltest.NewBreaker()
	w.activate(r, 1) // creates something to replay
	records, bucket := w.open(breaker.Option(), nats.NoReconnect())
	defer bucket.Conn.Close()
	own := cotaltest.Must(records.Resume(w.ctx, r.ID(), pins))(w)
	nc, lease := w.takeover(r, 2, breaker.Option(), nats.NoReconnect())
	defer nc.Close()
	if breaker.KillBefore(n); freeze {
		breaker.FreezeBefore(n)
	}
	done, effects := make(chan error, 1), make(chan string, 4)
	go func() { done <- drive(w.ctx, own, nc, lease, func(name string) { effects <- name }) }()
	select {
	case <-breaker.Tripped():
	case err := <-done:
		if done <- err; len(breaker.Writes()) < n {
			ok(w, err)
			return false
		}
	}
	next, lease2 := w.takeover(r, 3)
	defer next.Close()
	err := drive(w.ctx, r, next, lease2, func(name string) { effects <- name })
	before, status := w.journal(r), w.status(r)
	breaker.Thaw()
	ok(w, err)
	if err := <-done; err == nil {
		w.Fatalf("write %d: the broken driver reports success", n)
	}
	w.equal(w.journal(r), before)
	w.equal(w.status(r), status)
	w.equal([]any{status.State, status.FencingToken, int(status.JournalHigh)}, []any{journal.Released, uint64(3), len(before) - 1})
	close(effects)
	w.eachEffectIsRecorded(before, effects)
	return true
}

// eachEffectIsRecorded requires a pending entry for each time that an effect ran, and one settled entry for each effect.
func (w world) eachEffectIsRecorded(entries []string, effects <-chan string) {
	var ran []string
	for name := range effects {
		ran = append(ran, `"pending `+name+`"`)
	}
	only := func(prefix string) []string {
		return slices.DeleteFunc(slices.Clone(entries), func(entry string) bool { return !strings.HasPrefix(entry, prefix) })
	}
	w.equal(only(`"pending`), ran)
	w.equal(only(`"settled`), []string{`"settled a"`, `"settled b"`})
}

func TestKilledAndFrozenDrivers(t *testing.T) {
	t.Parallel()
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			w := newWorld(t, servers)
			for name, freeze := range map[string]bool{"killed": false, "frozen": true} {
				w.sub(name, func(w world) {
					n := 1
					for w.breakDriver(n, freeze) {
						n++
					}
					// Three for the durable, an acknowledgement, the activation, four steps and two statuses.
					w.equal(n-1, 11)
				})
			}
		})
	}
}
