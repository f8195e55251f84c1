package plane

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// verdictLife is how long the plane may rely on the doctor's last verdict when it issues credentials (§13.12).
const verdictLife = 30 * time.Second

// retryUnfit is how old a failed verdict must be before a login makes the doctor check again, in case the server was fixed.
const retryUnfit = time.Second

// verdict is what the doctor found.
type verdict struct {
	at            time.Time
	unfit, unsure error // unfit: a server fails a check; unsure: a server did not answer, or the doctor could not ask
}

type fitness struct {
	last   atomic.Pointer[verdict]
	asking singleflight.Group
}

// askDoctor gets a new verdict. An idle plane does not call it.
func (s *Server) askDoctor() (any, error) {
	v := &verdict{at: time.Now()}
	v.unfit, v.unsure = s.issuing().Fit(s.life, s.config.Fit)
	s.fitness.last.Store(v)
	return v, nil
}

// checkFit fails if a server does not meet the contract. A server that does not answer is an error only if isNew: otherwise losing one server
// of a cluster would make every login expire within minutes. That departs from §13.12.
func (s *Server) checkFit(isNew bool) error {
	v := s.fitness.last.Load()
	if v != nil && v.unsure == nil && s.config.Fit.SkipDoctor != "" { // the skip is already recorded in the space's log
		return nil
	}
	if v == nil || time.Since(v.at) > verdictLife || v.unfit != nil && time.Since(v.at) > retryUnfit || isNew && cmp.Or(v.unfit, v.unsure) != nil {
		fresh, _, _ := s.fitness.asking.Do("", s.askDoctor)
		v = fresh.(*verdict)
	} else if time.Since(v.at) > verdictLife/2 { // refresh in the background, so that logins do not wait for a silent server
		s.fitness.asking.DoChan("", s.askDoctor)
	}
	hint := "run cotalctl doctor and fix what it reports, or restart the plane with --skip-doctor REASON"
	switch {
	case v.unfit != nil:
		return api.Errorf(api.FailedPrecondition, hint, "the plane issues no credentials: %v", v.unfit)
	case v.unsure != nil && isNew:
		if failure, ok := errors.AsType[*exit.Error](v.unsure); ok {
			hint = cmp.Or(failure.Hint, hint)
		}
		return api.Errorf(api.Unavailable, hint, "the plane issues no new credentials: %v", v.unsure)
	}
	return nil
}

// fitForHolders is checkFit for requests for login tokens. Its error tells clients to try again, and hides the names of the servers.
func (s *Server) fitForHolders(context.Context) error {
	if err := s.checkFit(false); err != nil {
		return api.Errorf(api.Unavailable, "", "%v", err)
	}
	return nil
}
