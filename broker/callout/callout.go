// Package callout answers the auth callout of nats-server, in operator mode and in configuration mode. [Start] (service.go) runs it, and a
// [Handler] decides each login. The package decrypts and checks requests, limits concurrency, and answers before the server times out.
//
// Any program can generate a server key, so a request's signature does not prove that a server sent it. Two things protect the service: no
// client may publish to [Subject] in the callout's account, and answers go only to servers' reply subjects, to which no client may
// subscribe. Keep other users, imports and exports out of that account.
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
	SignerSeed []byte // seed of a key of Account or, in configuration mode, of the issuer key
	CurveSeed  []byte // seed of the xkey to which servers encrypt requests

	Handler Handler
	Observe func(Outcome) // called once for each request, after its answer, concurrently; must not block

	Workers int           // maximum number of concurrent handlers
	Queue   int           // requests that wait for a worker; more are refused at once
	Timeout time.Duration // time allowed for an answer; capped at three quarters of the server's auth timeout in whole seconds
}

// Outcome describes how one request was answered.
type Outcome struct {
	Request *jwt.AuthorizationRequest // nil if it was not decoded; contains the client's secrets
	Refusal *Refusal                  // nil if the client was admitted
	Attrs   []slog.Attr               // copied from the Grant
	Took    time.Duration
}

// Refusal is an error with a short reason and a cause. The server gets only the reason, for its log. The client gets neither.
type Refusal struct {
	Reason string
	Err    error
}

// Error returns the reason and its cause.
func (r *Refusal) Error() string {
	if r.Err == nil {
		return r.Reason
	}
	return r.Reason + ": " + r.Err.Error()
}

// Unwrap returns the cause.
func (r *Refusal) Unwrap() error { return r.Err }

// Reasons for which this package refuses a login.
const (
	ReasonBadRequest = "bad_request"       // malformed, or not addressed to this callout by a server
	ReasonWrongKey   = "wrong_xkey"        // not encrypted, or encrypted to another key
	ReasonTooLarge   = "request_too_large" // above the 1 MiB that a JWT may have
	ReasonClock      = "clock_skew"        // the clocks of server and service differ by more than a minute
	ReasonOverloaded = "overloaded"        // the queue was full, or no worker became free in time
	ReasonTimeout    = "timeout"           // the handler did not return in time
	ReasonInternal   = "internal"          // the handler panicked, or returned an error that is not a Refusal
	ReasonNotSent    = "not_sent"          // the grant could not be published
)
