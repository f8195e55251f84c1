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
	// Activate activates ACTOR or OWNER.ACTOR with parameters of the profile agent. An active principal only gets a new file.
	Activate(ctx context.Context, name string, params Params) (Issued, error)
	Takeover(ctx context.Context, who ep.Caller, epoch uint64) (Issued, error)
	Retire(ctx context.Context, who ep.Caller) error

	// Instance issues a new file for a registered instance, given by its name or its id. "" is the endpoint's only one.
	Instance(ctx context.Context, endpoint, instance string) (Issued, error)
	TakeoverInstance(ctx context.Context, endpoint, instance string, epoch uint64) (Issued, error)
	RetireInstance(ctx context.Context, endpoint, instance string) error
}

// Issued is a credential file, and whose it is. The actor of an instance's principal is the instance's id.
type Issued struct {
	Self    ep.Caller
	Epoch   uint64
	Creds   []byte
	Expires time.Time
}
