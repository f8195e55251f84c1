package room

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
)

// A server reserves nothing for a stream without max_bytes, which §13.12 forbids for the ledger. So the reserve is filler, which the plane
// purges when the ledger is full. It is the journal of a run that does not exist: WFJ is in the ledger's account, and allows a purge.
const (
	reserveRun   = "cotalctl-reserve"
	fillerBytes  = 128 << 10
	reserveBytes = 16 << 20
	releaseBytes = 1 << 20 // at a time, because members can take what is released
	reserveBelow = 1 << 30 // with more free room than this, there is no reserve yet
)

func (k *Keeper) reserveSubject() string { return k.name.Subject("wfj", reserveRun) }

// fillers counts the messages of the reserve.
func (k *Keeper) fillers(ctx context.Context) (int64, error) {
	nc, err := k.dial(ctx, "inspector", "WFJ", nil)
	if err != nil {
		return 0, err
	}
	defer nc.Close()
	info, err := countSubjects(ctx, nc, k.name.Stream("WFJ"), k.reserveSubject())
	return int64(info.State.Subjects[k.reserveSubject()]), err
}

// fillReserve completes the reserve, as far as that leaves the reserve's own size free.
func (k *Keeper) fillReserve(ctx context.Context, room servicehandle.Storage) error {
	if room.Free >= reserveBelow {
		return nil
	}
	size := min(reserveBytes, room.Total/storageShare)
	stored, err := k.fillers(ctx)
	missing := min(size/fillerBytes-stored, (room.Free-size)/fillerBytes)
	if err != nil || missing <= 0 {
		return err
	}
	nc, err := k.dial(ctx, "run-driver", "WFJ", map[string]any{"runId": reserveRun, "takeoverId": nobody})
	if err != nil {
		return err
	}
	defer nc.Close()
	filler := make([]byte, fillerBytes)
	for ; missing > 0 && err == nil; missing-- {
		_, err = store.Stream(nc, k.name.Stream("WFJ")).Append(ctx, k.reserveSubject(), filler, nil)
	}
	if store.IsFull(err) {
		return nil
	}
	return err
}

// WithRoom calls write until that no longer reports a full store, or no more room can be made. It first trims the streams to their bounds,
// and then spends the reserve.
func (k *Keeper) WithRoom(ctx context.Context, write func() (full bool)) {
	if !write() {
		return
	}
	_ = k.Measure(ctx) // the plane's sweeps report these failures
	_ = k.Tidy(ctx)
	for write() {
		released, err := k.release(ctx)
		if err != nil {
			k.Log.Error("the reserve cannot be released", "error", err.Error())
		}
		if !released {
			return
		}
		k.Log.Warn("the store is full, so the plane uses its reserve", "hint", "cotalctl explain cotal/storage#a-full-space")
	}
}

func (k *Keeper) release(ctx context.Context) (bool, error) {
	k.storage.mu.Lock()
	defer k.storage.mu.Unlock()
	stored, err := k.fillers(ctx)
	if err != nil || stored == 0 {
		return false, err
	}
	nc, err := k.dial(ctx, "run-purger", "WFJ", nil)
	if err != nil {
		return false, err
	}
	defer nc.Close()
	k.storage.due = time.Time{}
	keep := uint64(max(stored-releaseBytes/fillerBytes, 0))
	purged, err := purge(ctx, nc, k.name.Stream("WFJ"), nats.StreamPurgeRequest{Subject: k.reserveSubject(), Keep: keep})
	return purged > 0, err
}
