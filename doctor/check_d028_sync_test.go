package doctor_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/doctor"
)

// D028 runs only for a contract that requires sync.
func TestSync(t *testing.T) {
	for _, tt := range []struct {
		name string
		sync []string // the values that n1, n2 and n3 report
		asks bool
		want []string
	}{
		{"always", []string{"always", "always", "always"}, true, []string{}},
		{"now and then on one", []string{"always", "2m0s", "always"}, true, []string{"fail D028 n2"}},
		{"one that does not say", []string{"always", "always", ""}, true, []string{"skip D028 n3"}},
		{"not asked for", []string{"always", "2m0s", ""}, false, []string{}},
	} {
		s := recorded(t)
		for i, a := range s.Varz.Answers {
			a.Data.JetStream.Sync = tt.sync[i]
		}
		f := floors
		f.Sync = tt.asks
		if diff := cmp.Diff(tt.want, brief(doctor.Judge(s, f, doctor.Expect{Servers: 3}))); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
	}
}
