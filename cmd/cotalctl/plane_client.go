package main

import (
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
	"github.com/cotalctl/cotalctl/internal/space"
)

// planeFlags name the space whose plane the operator asks.
type planeFlags struct {
	Space string `help:"Space; may be left out where the directory has one." placeholder:"NAME"`
	dirFlag
}

func (f planeFlags) client(a *app) (*api.Client, error) {
	dir, record, err := space.OpenRecorded(f.Dir, f.Space)
	if err != nil {
		return nil, err
	}
	return api.Operator(dir.Path(), record.Space).Noting(a.stderr), nil
}

// askPlane calls a route on the operator's socket.
func askPlane[In, Out any](a *app, f planeFlags, route api.Route[In, Out], in In) (out Out, err error) {
	client, err := f.client(a)
	if err != nil {
		return out, err
	}
	return route.Call(a.ctx, client, in)
}
