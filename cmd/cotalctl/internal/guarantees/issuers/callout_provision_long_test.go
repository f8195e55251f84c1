//go:build integration && long

package issuers

import (
	"errors"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

// stopAfter provisions but aborts after the given number of writes, as a kill would. It reports whether it aborted.
func (s provisionSite) stopAfter(steps int, into calloutsetup.Target, rotate bool) bool {
	req := calloutsetup.Request{Request: s.Request(provisionPolicy), Space: "shop", Accounts: []string{"main"}, Rotate: rotate}
	req.Topology, _ = req.Policy.Topology("")
	stop := errors.New("stopped")
	req.Out, req.Wrote = target.Out(s.work), func(string) error {
		if steps--; steps <= 0 {
			return stop
		}
		return nil
	}
	r, err := into.PlanCallout(req)
	s.Check(err)
	defer r.Close()
	if err = r.Apply(); !errors.Is(err, stop) {
		s.Check(err)
	}
	return err != nil
}

func TestCalloutProvisionFinishesAStoppedRun(t *testing.T) {
	t.Parallel()
	for steps, more := 1, true; more; steps++ {
		more = false
		provisionTargets(t, func(s provisionSite, into calloutsetup.Target, url string) {
			for _, rotate := range []bool{false, true} {
				more = s.stopAfter(steps, into, rotate) || more
				s.provision(0, "are applied on")
				s.provision(0, "nothing to write")
				nc := s.serve(url)
				s.login(url)
				nc.Close()
			}
		})
	}
}
