package servicehandle

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// noExtraHint is the argument with which [space.Dialer.Doctor] adds nothing to the hints of its errors.
const noExtraHint = ""

// Fit runs the doctor's checks that must pass before minting. unfit describes the first check that a server fails. unsure says why a server could
// not be checked. If the request skips the doctor, Fit only logs that.
func (r *Resident) Fit(ctx context.Context, req space.FitRequest) (unfit, unsure error) {
	if req.SkipDoctor != "" {
		skipped, _ := r.dialer(ctx).AskDoctor(req, nil) // cannot fail when the doctor is skipped
		return nil, skipped.Record()
	}
	floors, err := space.FloorsFor(r.Dir.Path(), r.Contract, r.Topology) // what the contract requires of a server
	if err != nil {
		return nil, err
	}
	nc, err := r.dialer(ctx).Doctor(noExtraHint)
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	answers, err := space.Consult(r.envWith(ctx), nc, doctor.Options{Timeout: req.Wait, Servers: req.Servers, Clusters: req.Cluster})
	if err != nil {
		return nil, err
	}
	for _, c := range answers.Judge(floors).Checks {
		problem := fmt.Errorf("%s %s on %s: %s (expected: %s)", c.ID, c.Title, *cmp.Or(c.Server, new("the cluster")), c.Got, c.Want)
		required := slices.Contains(space.GateChecks, c.ID)
		aboutMissingServers := c.ID == space.GateChecks[0]
		switch {
		case c.Status == doctor.Pass || !required: // no obstacle to minting
		case c.Status == doctor.Fail && !aboutMissingServers:
			unfit = cmp.Or(unfit, problem)
		default: // a server is missing, or the check has neither passed nor failed
			unsure = cmp.Or(unsure, problem)
		}
	}
	return unfit, unsure
}

// Storage is a server's file storage for JetStream, in bytes.
type Storage struct{ Total, Free int64 }

// LeastStorage returns the smallest total and the smallest free storage among the named servers. It ignores servers that do not answer.
func LeastStorage(ctx context.Context, r *Resident, servers []string) (Storage, error) {
	nc, err := r.dialer(ctx).Doctor(noExtraHint)
	if err != nil {
		return Storage{}, err
	}
	defer nc.Close()
	least, answers := Storage{math.MaxInt64, math.MaxInt64}, 0
	err = sysapi.Gather(ctx, nc, "$SYS.REQ.SERVER.PING.VARZ", nil, 500*time.Millisecond, func(data []byte) (bool, error) {
		var answer struct {
			Server struct{ Name string }
			Data   struct {
				JetStream struct {
					Config struct {
						Max int64 `json:"max_storage"`
					}
					Stats struct{ Storage int64 }
				}
			}
		}
		js := &answer.Data.JetStream
		if json.Unmarshal(data, &answer) == nil && slices.Contains(servers, answer.Server.Name) && js.Config.Max > 0 {
			least.Total = min(least.Total, js.Config.Max)
			least.Free = min(least.Free, js.Config.Max-js.Stats.Storage)
			answers++
		}
		return answers == len(servers), nil
	})
	if err == nil && answers == 0 {
		err = errors.New("none has answered")
	}
	if err != nil {
		return Storage{}, connect.Explained("ask the servers for their storage", err)
	}
	return least, nil
}

// CheckStorage calls [space.CheckStorage] on a connection that uses the directory's credential for the doctor.
func (r *Resident) CheckStorage(ctx context.Context) error {
	nc, err := r.dialer(ctx).Doctor(noExtraHint)
	if err != nil {
		return err
	}
	defer nc.Close()
	return space.CheckStorage(ctx, nc, r.Contract)
}
