package duty

import (
	"context"
	"time"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// Plane has the calls that the services may make to the authority plane. Each is idempotent, and is refused once the copy is superseded. A
// refusal is an [*ep.Error]; after any other error the outcome is unknown.
//
// Takeover names the epoch to end. If that epoch has already ended, it only issues a credential file for the next one.
type Plane interface {
	Takeover(ctx context.Context, who ep.Caller, epoch uint64) (Issued, error)
	Retire(ctx context.Context, who ep.Caller) error
}

// Issued is a credential file with the lifecycle and epoch that it belongs to. For an instance, the principal's actor is the instance id.
type Issued struct {
	Self    ep.Caller
	Epoch   uint64
	Creds   []byte
	Expires time.Time
}
