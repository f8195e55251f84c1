package journal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// Migration is the report of moving a run to new source code (§14.5). [Run.FileMigration] sets V, Run and At.
type Migration struct {
	V               int               `json:"v"`
	Run             string            `json:"run"`
	FromHash        string            `json:"fromHash,omitzero"`
	ToHash          string            `json:"toHash"`
	At              int64             `json:"at,omitzero"`
	ConsumedThrough uint64            `json:"consumedThrough"`
	Orphans         []Orphan          `json:"orphans"`
	Overrides       []json.RawMessage `json:"overrides"`
	Actor           string            `json:"actor"`
}

// Orphan is a journal entry that the run's new source code does not reach.
type Orphan struct {
	Step    string `json:"step"`
	Kind    string `json:"kind"`
	Verdict string `json:"verdict"`
	Code    string `json:"code,omitzero"`
}

type application struct {
	V                    int    `json:"v"`
	AppliedAt            int64  `json:"appliedAt"`
	By                   string `json:"by"`
	ObservedSpecRevision uint64 `json:"observedSpecRevision"`
}

func (m Migration) id() (string, error) {
	m.At = 0
	return digestID(m)
}

func (m Migration) is(run, id string) error {
	if derived, err := m.id(); err != nil || derived != id || m.Run != run {
		return fmt.Errorf("migration %s: %w: its content does not match its id", id, ErrCorrupt)
	}
	return nil
}

// FileMigration stores a report and returns its id. A retry changes nothing.
func (r *Run) FileMigration(ctx context.Context, m Migration) (id string, err error) {
	m.V, m.Run, m.At = 1, r.ID(), now()
	if id, err = m.id(); err != nil {
		return "", err
	}
	stands, err := create(ctx, r.records, r.key("migration", id, "spec"), m)
	if err != nil {
		return "", err
	}
	return id, stands.is(r.ID(), id)
}

// ApplyMigration records that the driver named by has advanced the run. It returns [ErrConflict] if another has.
func (r *Run) ApplyMigration(ctx context.Context, id, by string) error {
	if !ep.ValidID(id) || by == "" {
		return errors.New("applying a migration needs its id and a driver")
	}
	m, revision, err := get[Migration](ctx, r.records, r.key("migration", id, "spec"))
	if err != nil {
		return err
	} else if err := m.is(r.ID(), id); err != nil {
		return err
	}
	stands, err := create(ctx, r.records, r.key("migration", id, "status"), application{1, now(), by, revision})
	if err == nil && stands.By != by {
		return fmt.Errorf("%w: %.80q has applied the migration", ErrConflict, stands.By)
	}
	return err
}
