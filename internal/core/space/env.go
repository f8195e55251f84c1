package space

import (
	"context"
	"io"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// Env holds the clock, randomness and output that the calling program provides.
type Env struct {
	Context context.Context // cancels every wait
	Now     func() time.Time
	Rand    io.Reader              // source of keys
	Notes   io.Writer              // notes and warnings for the user
	Applied func(provision.Action) // called after each applied step; may be nil
	Wrote   func(rel string) error // called after each file write, see keydir.Dir.Observe; may be nil

	Stopping func(consumers int) // called when the embedded broker begins to stop; may be nil

	enter EnterAlone            // see UsePlane
	offer keydir.Offer          // see UseAgent
	batch *Batch                // nil for a single command
	cache *cache                // nil for a single command
	judge *credential.Judge     // shared by all mints of one space in a batch or a Resident
	keys  map[string]signingKey // a batch's cache, by account; nil disables it
}

// UseAgent offers keys in an ssh-agent for those that the command makes. It is no field, because public packages hand out an Env.
func UseAgent(e *Env, o keydir.Offer) { e.offer = o }

func (e *Env) applied(a provision.Action) {
	if e.Applied != nil {
		e.Applied(a)
	}
}
