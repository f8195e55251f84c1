// Package callout answers the auth callout of nats-server, in operator mode and in configuration mode. A [Handler] decides on each
// login. The package decrypts and checks requests, bounds the work, and answers before the server gives up.
//
// Anybody can make a server key, so the signature of a request does not prove that a server sent it. Two things do protect the
// service: no client may publish to [Subject] in the callout's account, and answers go only to the reply subjects of servers, to which
// no client may subscribe. Keep other users, imports and exports out of that account.
package callout

import (
	"context"
	"log/slog"
	"time"

	"github.com/nats-io/jwt/v2"
)

// The service's user subscribes to Subject in QueueGroup and publishes to Replies. It needs no other permission.
const (
	Subject    = "$SYS.REQ.USER.AUTH"
	Replies    = replyPrefix + ">"
	QueueGroup = "cotalctl-callout"

	replyPrefix = "$SYS._INBOX."
)

// Defaults of a [Config].
const (
	DefaultWorkers = 64
	DefaultQueue   = 1024
	DefaultTimeout = 1500 * time.Millisecond
)

// Handler decides on one login; any error refuses it. When ctx ends, the login has been refused already. Handlers run concurrently
// and must not change the request.
type Handler func(ctx context.Context, request *jwt.AuthorizationRequest) (Grant, error)

// Grant admits a client.
type Grant struct {
	JWT   string      // a user JWT for the request's UserNkey; in configuration mode its audience names the account
	Attrs []slog.Attr // passed on to the Outcome
}

// Config describes a service. SignerSeed, CurveSeed and Handler are required.
type Config struct {
	Account    string // operator mode: the public key of the callout's account; "" in configuration mode
	SignerSeed []byte // of a key of that account, or of the configuration's issuer
	CurveSeed  []byte // of the xkey to which servers encrypt requests

	Handler Handler
	Observe func(Outcome) // called once for each request, after its answer, concurrently; must not block

	Workers int           // handlers that run at once
	Queue   int           // requests that wait for a worker; more are refused at once
	Timeout time.Duration // from a request to its answer; shortened to three quarters of the whole seconds that the server waits
}

// Outcome is what became of one request.
type Outcome struct {
	Request *jwt.AuthorizationRequest // nil if it was not read; holds the client's secrets
	Refusal *Refusal                  // nil if the client was admitted
	Attrs   []slog.Attr               // of the Grant
	Took    time.Duration
}

// Refusal is an error with a short reason. The server gets only the reason, for its log. The client gets neither.
type Refusal struct {
	Reason string
	Err    error
}

// Error is the reason and its cause.
func (r *Refusal) Error() string {
	if r.Err == nil {
		return r.Reason
	}
	return r.Reason + ": " + r.Err.Error()
}

// Unwrap returns the cause.
func (r *Refusal) Unwrap() error { return r.Err }

// The reasons of the refusals that this package makes.
const (
	ReasonBadRequest = "bad_request"       // not a request as a server sends it to this callout
	ReasonWrongKey   = "wrong_xkey"        // not encrypted, or encrypted to another key
	ReasonTooLarge   = "request_too_large" // above the 1 MiB that a JWT may have
	ReasonClock      = "clock_skew"        // the clocks of server and service differ by more than a minute
	ReasonOverloaded = "overloaded"        // the queue was full, or no worker became free in time
	ReasonTimeout    = "timeout"           // the handler did not return in time
	ReasonInternal   = "internal"          // the handler panicked, or its error is no Refusal
	ReasonNotSent    = "not_sent"          // the grant could not be published
)
