package space

import (
	"context"
	"io"
	"time"

	"github.com/cotalctl/cotalctl/internal/issue"
	"github.com/cotalctl/cotalctl/internal/provision"
)

// Env is what a run takes from the program around it.
type Env struct {
	Context context.Context // its end interrupts every wait
	Now     func() time.Time
	Rand    io.Reader              // source of keys
	Notes   io.Writer              // notes and warnings for the user
	Applied func(provision.Action) // hears of every step that was applied; may be nil
	Wrote   func(rel string) error // hears of every file that was written in the directory, see trust.Dir.Observe; may be nil

	Stopping func(consumers int) // hears that a broker in this process begins to stop; may be nil

	batch *Batch                // nil: a single command
	judge *issue.Judge          // of a batch or a resident, for one space
	keys  map[string]signingKey // of a batch, by account; nil: each is read anew
}

func (e *Env) applied(a provision.Action) {
	if e.Applied != nil {
		e.Applied(a)
	}
}
