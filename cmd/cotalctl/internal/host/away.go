package host

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/space"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// recordInterval is how often the records of the spaces are looked at.
const recordInterval = 200 * time.Millisecond

// record is a space's record as it was last read.
type record struct {
	trust.SpaceInfo
	file os.FileInfo
}

// update reads the record if its file has changed. After an error the record is as it was.
func (r *record) update(dir *trust.Dir, name string) error {
	file, err := os.Stat(filepath.Join(dir.Path(), "spaces", name, "space.yaml"))
	if err != nil || r.file != nil && os.SameFile(file, r.file) && file.ModTime().Equal(r.file.ModTime()) && file.Size() == r.file.Size() {
		return err
	}
	info, err := dir.Space(name)
	if err == nil {
		*r = record{info, file}
	}
	return err
}

// Watch follows the mark Away of one space.
type Watch struct {
	Dir, Space string // "" is the only space
	Log        *slog.Logger
	Linger     func(ctx context.Context, space string) // optional: waits for those who must stop first
	Away       func() error                            // optional: hears that the wait for the space begins
}

// WhileHere runs serve while the space is not away. The mark ends the context of serve, which runs again when the mark is gone.
func (w Watch) WhileHere(ctx context.Context, serve func(context.Context) error) error {
	dir, found, err := space.OpenRecorded(w.Dir, w.Space)
	if err != nil {
		return err
	}
	w.Space = found.Space
	var r record
	await := func(ctx context.Context, away bool) bool {
		for {
			if r.update(dir, w.Space) == nil && (r.Away != "") == away {
				return true
			} else if store.Sleep(ctx, recordInterval) != nil {
				return false
			}
		}
	}
	for r.SpaceInfo = found.SpaceInfo; ; {
		if r.Away != "" {
			w.Log.Warn("the space is away", "space", w.Space, "reason", r.Away)
			if w.Away != nil {
				if err := w.Away(); err != nil {
					return err
				}
			}
			if !await(ctx, false) {
				return nil
			}
			w.Log.Warn("the space is back", "space", w.Space)
		}
		here, leave := context.WithCancel(ctx)
		left := make(chan bool, 1)
		go func() {
			away := await(here, true)
			if away && w.Linger != nil {
				w.Linger(here, w.Space)
			}
			leave()
			left <- away
		}()
		err := serve(here)
		leave()
		if away := <-left || errors.Is(err, space.ErrAway) || r.update(dir, w.Space) == nil && r.Away != ""; !away || ctx.Err() != nil {
			return err
		} else if err != nil && !errors.Is(err, context.Canceled) {
			w.Log.Warn("not released cleanly", "space", w.Space, "error", err)
		}
		_ = r.update(dir, w.Space) // after an error the next round reads it
	}
}
