package keydir

import (
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// Gap is a part of a space's history that the directory has lost, as between a backup and its restore. Credentials from that time work, but
// are not on record. Times are Unix seconds.
type Gap struct {
	From  int64 `json:"from,omitempty"`
	To    int64 `json:"to,omitempty"`
	Until int64 `json:"until,omitempty"` // all credentials from the gap have expired by then
	Ended int64 `json:"ended,omitempty"` // when a restore last ended all credentials and secrets
}

// Open reports whether a credential from the gap may still be valid.
func (g Gap) Open(now time.Time) bool { return !expired(g.Until, now) }

func gapRel(space string) string { return filepath.Join("spaces", space, "gap.json") }

// Gap reads a space's gap. It is zero if the space never had one.
func (d *Dir) Gap(space string) (g Gap, err error) {
	if _, err := d.readNote(gapRel(space), &g); err != nil {
		return g, exit.WithHint(err, `restore the file; or run cotalctl revoke "*" after removing it`)
	}
	return g, nil
}

// EditGap changes a space's gap.
func (d *Dir) EditGap(space string, change func(*Gap)) error {
	was, err := d.Gap(space)
	g := was
	if change(&g); err != nil || g == was {
		return err
	}
	return d.writeNote(gapRel(space), g)
}

// Covers reports whether a time lies in the gap.
func (g Gap) Covers(at int64) bool { return g.From <= at && at <= g.To }
