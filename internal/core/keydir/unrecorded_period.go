package keydir

import (
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// Gap is an unrecorded period: a time for which the directory has lost a space's records, such as between a backup and its restore. Credentials that
// were issued in that period work, but the directory does not know them. Times are Unix seconds.
type Gap struct {
	From  int64 `json:"from,omitempty"`
	To    int64 `json:"to,omitempty"`
	Until int64 `json:"until,omitempty"` // all credentials from the period have expired by then

	// Ended is not the end of the period, and outlasts it. It is when a restore last revoked all credentials and secrets. A secret is what a client
	// gives the plane to get a credential. The plane derives secrets from this time, so a new time revokes them all.
	Ended int64 `json:"ended,omitempty"`
}

// Open reports whether a credential from the unrecorded period may still be valid.
func (g Gap) Open(now time.Time) bool { return !expired(g.Until, now) }

func unrecordedPeriodRel(space string) string { return filepath.Join("spaces", space, "gap.json") }

// Gap reads a space's unrecorded period. The result is zero if the space never had such a period.
func (d *Dir) Gap(space string) (g Gap, err error) {
	if _, err := d.readJSON(unrecordedPeriodRel(space), &g); err != nil {
		return g, exit.WithHint(err, `restore the file; or run cotalctl revoke "*" after removing it`)
	}
	return g, nil
}

// EditGap changes a space's unrecorded period.
func (d *Dir) EditGap(space string, change func(*Gap)) error {
	was, err := d.Gap(space)
	g := was
	change(&g)
	if err != nil || g == was {
		return err
	}
	return d.writeJSON(unrecordedPeriodRel(space), g)
}

// Covers reports whether a time lies in the unrecorded period.
func (g Gap) Covers(at int64) bool { return g.From <= at && at <= g.To }
