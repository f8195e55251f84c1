package doctorinput

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/doctor"
)

// TestDoctorKnowsTheAccounts looks into the accounts of a provisioned space with the credential that the directory holds for it.
func TestDoctorKnowsTheAccounts(t *testing.T) {
	t.Parallel()
	p := provision(t, "")
	options, expect, err := accountsOf(p.dir, p.contract, p.topology, "main")
	if err != nil {
		t.Fatal(err)
	}
	names := []string{}
	for _, a := range options {
		names = append(names, a.Name)
	}
	if diff := cmp.Diff([]string{"space", "authority", "callout", "system"}, names); diff != "" {
		t.Error(diff)
	}
	nc := p.doctor(t)
	snap, err := doctor.Gather(t.Context(), nc, doctor.Options{Timeout: patience, Accounts: options})
	if err != nil {
		t.Fatal(err)
	}
	e := doctor.Expect{Accounts: expect, SystemProfiles: systemProfiles(p.contract, p.topology)}
	ran := map[string]int{}
	for _, c := range doctor.Judge(snap, doctor.Floors{}, e).Checks {
		if c.Status != doctor.Pass || c.Hint != "" {
			t.Errorf("%+v", c)
		}
		if c.ID == "D019" || c.ID >= "D021" { // the account checks
			ran[c.ID]++
		}
	}
	want := map[string]int{"D019": 1, "D021": 4, "D022": 4, "D023": 4, "D024": 4, "D025": 4, "D026": 4, "D027": 4}
	if diff := cmp.Diff(want, ran); diff != "" {
		t.Error(diff)
	}
	// The control: without the seeds each signing key is an unknown one.
	for i := range e.Accounts {
		e.Accounts[i].Known = nil
	}
	failed := 0
	for _, c := range doctor.Judge(snap, doctor.Floors{}, e).Checks {
		if c.ID == "D025" && c.Status == doctor.Fail {
			failed++
		}
	}
	if failed != 4 {
		t.Errorf("without seeds %d accounts fail, want 4", failed)
	}
}
