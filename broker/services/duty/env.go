// Package duty is what the trusted services of a space share: logins and goroutines (group.go), the server of the endpoint "delivery"
// (delivery.go), and the registry of endpoints (registry.go).
package duty

import (
	"context"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The accounts of the topology "split". In the topology "single", both names refer to the same account.
const (
	InSpace     = "space"
	InAuthority = "authority"
)

// Params are parameters of a profile: strings, booleans, and lists and maps of them.
type Params = map[string]any

// Login names the credential of one connection.
type Login struct {
	Profile, Account string
	Params           Params
}

// Connect opens a connection that reconnects by itself. It adds the identity parameters that the profile has: owner, actor, uid and
// credential. For delivery, supervisor and read-mediator it also adds instance and epoch.
type Connect func(ctx context.Context, l Login) (*nats.Conn, error)

// Env holds the dependencies of one running copy of the services.
type Env struct {
	Space    ep.Space
	Self     ep.Caller // the lifecycle that the services run as; its UID is also the instance id of delivery and manager
	Epoch    uint64
	Connect  Connect
	Redeemed func(exchange.Bearer) (*nats.Conn, error) // connects with a login token that is not renewed, such as a session's
	Plane    Plane
	Log      *slog.Logger
	Now      func() time.Time
	Count    func(service, result string) // counts one piece of work; neither label may come from a client
	Registry *Registry

	// Registered returns a channel that is closed after the next registration. It is set only if the plane runs in the same process. If it
	// is nil, the registry is polled.
	Registered func() <-chan struct{}
}

// Plane has the calls that the services may make to the authority plane. Each is idempotent, and is refused once the copy is superseded. A
// refusal is an [*ep.Error]; after any other error the outcome is unknown.
//
// The caller of Takeover names the epoch to supersede. If that epoch is already superseded, it only issues a credential file for the next one.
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
