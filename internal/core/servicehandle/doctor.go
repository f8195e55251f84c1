package servicehandle

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Fit runs the doctor's checks before minting. unfit names the checks that a server fails. unsure says why a server could not be checked.
func (r *Resident) Fit(ctx context.Context, req space.FitRequest) (unfit, unsure error) {
	if req.SkipDoctor != "" {
		skipped, _ := r.dialer(ctx).AskDoctor(req, nil) // a skip cannot fail
		return nil, skipped.Record()
	}
	floors, err := space.FloorsFor(r.Dir.Path(), r.Contract, r.Topology)
	if err != nil {
		return nil, err
	}
	nc, err := r.dialer(ctx).Doctor("")
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	answers, err := space.Consult(r.within(ctx), nc, doctor.Options{Timeout: req.Wait, Servers: req.Servers, Clusters: req.Cluster})
	if err != nil {
		return nil, err
	}
	for _, c := range answers.Judge(floors).Checks {
		found := fmt.Errorf("%s %s on %s: %s (expected: %s)", c.ID, c.Title, *cmp.Or(c.Server, new("the cluster")), c.Got, c.Want)
		switch {
		case c.Status == doctor.Pass || !slices.Contains(space.GateChecks, c.ID):
		case c.Status == doctor.Fail && c.ID != space.GateChecks[0]:
			unfit = cmp.Or(unfit, found)
		default:
			unsure = cmp.Or(unsure, found)
		}
	}
	return unfit, unsure
}
