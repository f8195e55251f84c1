package duty

import (
	"context"
	"time"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// Plane is what the working copy may ask of the authority plane. Each call can be repeated, and is refused once the copy is
// superseded. A refusal is an [*ep.Error]; after any other error the outcome is unknown.
//
// A takeover names the epoch that it ends. If that has ended already, it only issues a file for the next one.
type Plane interface {
	Takeover(ctx context.Context, who ep.Caller, epoch uint64) (Issued, error)
	Retire(ctx context.Context, who ep.Caller) error
}

// Issued is a credential file, and whose it is. The actor of an instance's principal is the instance's id.
type Issued struct {
	Self    ep.Caller
	Epoch   uint64
	Creds   []byte
	Expires time.Time
}
