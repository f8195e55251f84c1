package host

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// recordInterval is how often a space's record is polled.
const recordInterval = 200 * time.Millisecond

// watchedRecord is a space's record as it was last read.
type watchedRecord struct {
	keydir.SpaceInfo
	file    os.FileInfo
	damaged bool // the last update failed
}

// update reads the record again if its file has changed. On an error it keeps the old record, and logs that once.
func (r *watchedRecord) update(dir *keydir.Dir, name string, log *slog.Logger) (err error) {
	defer func() {
		if err != nil && r.file != nil && !r.damaged {
			log.Error("the space's record cannot be read again", "space", name, "error", err)
		}
		r.damaged = err != nil
	}()
	file, err := os.Stat(filepath.Join(dir.Path(), "spaces", name, "space.yaml"))
	if err != nil || r.file != nil && os.SameFile(file, r.file) && file.ModTime().Equal(r.file.ModTime()) && file.Size() == r.file.Size() {
		return err
	}
	info, err := dir.Space(name)
	if err == nil {
		*r = watchedRecord{SpaceInfo: info, file: file}
	}
	return err
}

// Watch pauses a process while its space is marked Away, as during a move or a restore.
type Watch struct {
	Dir, Space string // an empty Space means the directory's only space
	Log        *slog.Logger
	Linger     func(ctx context.Context, space string) // optional: waits for the processes that must stop first
	Away       func() error                            // optional: called when the wait for the space begins
}

// WhileHere runs serve while the space is not marked Away. Setting the mark cancels serve's context, and clearing it runs serve again.
// serve gets the name of the space, which stays the same when the directory gets more spaces.
func (w Watch) WhileHere(ctx context.Context, serve func(ctx context.Context, space string) error) error {
	dir, found, err := record.Open(w.Dir, w.Space)
	if err != nil {
		return err
	}
	w.Space = found.Space
	var r watchedRecord
	await := func(ctx context.Context, away bool) bool {
		for {
			if r.update(dir, w.Space, w.Log) == nil && (r.Away != "") == away {
				return true
			} else if retry.Sleep(ctx, recordInterval) != nil {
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
		err := serve(here, w.Space)
		leave()
		if away := <-left || errors.Is(err, record.ErrMigrating) || r.update(dir, w.Space, w.Log) == nil && r.Away != ""; !away || ctx.Err() != nil {
			return err
		} else if err != nil && !errors.Is(err, context.Canceled) {
			w.Log.Warn("not released cleanly", "space", w.Space, "error", err)
		}
		_ = r.update(dir, w.Space, w.Log) // after an error, the next round tries again
	}
}
