package doctorinput

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// A freshly provisioned space passes, using only what its directory contains. The inspectors see every stream except the auth store, which
// the servers report.
func TestDoctorLooksAtASpace(t *testing.T) {
	t.Parallel()
	for _, topology := range []string{"single", "split"} {
		t.Run(topology, func(t *testing.T) {
			t.Parallel()
			lookAtSpace(t, topology, provision(t, topology))
		})
	}
}

func lookAtSpace(t *testing.T, topology string, p *provisioned) {
	t.Helper()
	o, e := doctor.Options{Timeout: patience, Servers: 1}, doctor.Expect{Servers: 1}
	s := &Space{env: p.env, dir: p.dir, contract: p.contract, topology: p.topology, name: "main", replicas: 1, url: p.url, doctorConn: p.doctor(t)}
	if err := s.addSpace(&o, &e); err != nil {
		t.Fatal(err)
	}
	accounts, _, err := accountsOf(p.dir, p.contract, p.topology, "main")
	if err != nil {
		t.Fatal(err)
	}
	o.Accounts = slices.DeleteFunc(accounts, func(a doctor.Account) bool { return a.Name == contract.SystemAccount })
	if _, err := o.Inspect(t.Context(), doctor.Account{Name: "callout"}); err == nil || !strings.Contains(err.Error(), "has no row in account callout") {
		t.Errorf("an account without rows: got %v", err)
	}
	nc := p.doctor(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	snap, err := doctor.Gather(ctx, nc, o)
	if err != nil {
		t.Fatal(err)
	}
	unread := []string{}
	for _, a := range snap.Accounts {
		if a.Inspection != nil && a.Inspection.Error != "" {
			t.Errorf("%s: %s: %s", topology, a.Name, a.Inspection.Error)
		}
		for _, s := range a.Inspection.Streams {
			if s.Data == nil {
				unread = append(unread, s.Stream+": "+s.Refused)
			}
		}
	}
	want := []string{"KV_cotal_auth_main: the broker refuses the publish to $JS.API.STREAM.INFO.KV_cotal_auth_main"}
	if diff := cmp.Diff(want, unread); diff != "" {
		t.Errorf("%s: %s", topology, diff)
	}
	r := doctor.Judge(snap, doctor.Floors{}, e)
	if n := r.Count(doctor.Pass); n != len(r.Checks) || n < 10 {
		t.Errorf("%s: %d of %d checks passed: %+v", topology, n, len(r.Checks), r.Checks)
	}
}
