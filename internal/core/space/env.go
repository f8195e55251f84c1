package space

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/contract"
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

	enter  EnterWithoutPlane     // see UsePlane
	logins PlaneLogins           // see UsePlane
	offer  keydir.Offer          // see UseAgent
	batch  *Batch                // nil for a single command
	cache  *cache                // nil for a single command
	judge  *credential.Judge     // shared by all mints of one space in a batch or a service handle
	keys   map[string]signingKey // cached signing keys, by account; nil disables the cache
}

// UseAgent offers keys in an ssh-agent for use as the command's new keys. The field is unexported, because public packages expose Env.
func UseAgent(e *Env, o keydir.Offer) { e.offer = o }

// AgentOffer returns what [UseAgent] has set.
func AgentOffer(e *Env) keydir.Offer { return e.offer }

// InBatch reports whether the command is a line of a [Batch].
func InBatch(e *Env) bool { return e.batch != nil }

// ForService returns the Env of a process that mints many credentials of one space, and reports no steps.
func ForService(e *Env) Env {
	own := *e
	own.Applied = nil
	own.judge = &credential.Judge{}
	return own
}

// JudgeOf returns the cache of the results of invariant checks. It is nil for a single command.
func JudgeOf(e *Env) *credential.Judge { return e.judge }

// CacheSigningKeys makes a command read each account's signing key once. The command must not replace such a key.
func CacheSigningKeys(e *Env) { e.keys = map[string]signingKey{} }

// ReportStep passes an applied step to [Env.Applied].
func ReportStep(e *Env, a provision.Action) {
	if e.Applied != nil {
		e.Applied(a)
	}
}

// WarnCopied warns if server.conf names the files of another directory. The hint names the given space, or the first one for "".
//
// Deprecated: every command warns of this itself.
func (e *Env) WarnCopied(d *keydir.Dir, space string) {
	facts := condition.OfDirectory(d, time.Time{}, strings.Fields(space)...)
	condition.Find(condition.Relocated, facts).Warn(e.Notes)
}

// EnterWithoutPlane adds the recorded host credentials of a space to the plane's ledger of credentials, while the plane is not running.
type EnterWithoutPlane func(*Env, Request) error

// PlaneLogins returns the logins file that a plane would write for a contract.
type PlaneLogins func(c *contract.Contract, t *contract.Topology, space string) []byte

// UsePlane sets how a mint reaches the ledger of a space whose plane is down, and how a plan learns of the plane's logins.
func UsePlane(e *Env, enter EnterWithoutPlane, logins PlaneLogins) {
	e.enter = enter
	e.logins = logins
}

// LoginsOfPlane returns nil unless [UsePlane] was called.
func LoginsOfPlane(e *Env, c *contract.Contract, t *contract.Topology, space string) []byte {
	if e.logins == nil {
		return nil
	}
	return e.logins(c, t, space)
}

// EnterInLedger calls the function that [UsePlane] has set.
func EnterInLedger(ctx context.Context, e *Env, req Request) error {
	if e.enter == nil {
		return errors.New("the plane does not run here")
	}
	own := *e
	own.Context = ctx
	own.batch = nil
	return e.enter(&own, req)
}
