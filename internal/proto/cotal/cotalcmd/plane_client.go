package cotalcmd

import (
	"cmp"
	"errors"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// PlaneFlags name the space whose plane the operator asks.
type PlaneFlags struct {
	Space string `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	flags.DirFlag
}

// Client returns a client of the operator's socket.
func (f PlaneFlags) Client(a *app.App) (*api.Client, error) {
	dir, record, err := record.Open(f.Dir, f.Space)
	if err != nil {
		return nil, err
	}
	flags.WarnOfConditions(a, f.Dir, record.Space)
	return api.Operator(dir.Path(), record.Space), nil
}

// CheckGap fails after a revocation if the named user may have credentials that a restore has made the plane forget.
func (f PlaneFlags) CheckGap(a *app.App, name string) error {
	return f.checkGap(a, "the recorded credentials of "+name+" are revoked")
}

// perhapsForgotten adds the gap after a restore to the plane's answer that a principal does not exist.
func (f PlaneFlags) perhapsForgotten(a *app.App, err error) error {
	if failure, ok := errors.AsType[*api.Error](err); ok && failure.Code == api.NotFound {
		return cmp.Or(f.checkGap(a, failure.Message), err)
	}
	return err
}

func (f PlaneFlags) checkGap(a *app.App, done string) error {
	dir, rec, err := record.Open(f.Dir, f.Space)
	if err != nil {
		return err
	}
	return condition.FailureAfter(condition.OfDirectory(dir, a.Now(), rec.Space), condition.RevokeByRecord, done)
}

// askPlane calls a route on the operator's socket.
func askPlane[In, Out any](a *app.App, f PlaneFlags, route api.Route[In, Out], in In) (out Out, err error) {
	f.Await(a)
	client, err := f.Client(a)
	if err != nil {
		return out, err
	}
	return route.Call(a.Ctx, client, in)
}

// Await waits for a plane that is starting. If there is none, the caller's next request reports that.
func (f PlaneFlags) Await(a *app.App) {
	serve.AwaitStart(a, f.Dir, func() bool {
		client, err := f.Client(a)
		return err == nil && client.Listening(a.Ctx)
	})
}

// NotFound reports whether the plane does not know what it was asked for.
func NotFound(err error) bool {
	failure, ok := errors.AsType[*api.Error](err)
	return ok && failure.Code == api.NotFound
}
