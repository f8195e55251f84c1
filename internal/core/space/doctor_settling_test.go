package space

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/doctor"
)

func TestGatherSettledLooksAtEveryRound(t *testing.T) {
	for _, tt := range []struct {
		name    string
		leaders []string // of each round
		probes  []bool
	}{
		{"settled", []string{"n1"}, []bool{true}},
		{"an election", []string{"", "", "n1", "n1"}, []bool{true, false, false, true}},
		{"another one during the probes", []string{"", "n1", "", "n1", "n1"}, []bool{true, false, true, false, true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var probes []bool
			gather := func(o doctor.Options) (*doctor.Snapshot, error) {
				meta := &doctor.Meta{Leader: tt.leaders[len(probes)], Size: 1}
				probes = append(probes, o.Active != nil)
				s := &doctor.Snapshot{}
				s.Varz.Answers = []doctor.Answer[doctor.Varz]{{Data: &doctor.Varz{Now: time.Now(), JetStream: &doctor.JetStream{Meta: meta}}}}
				return s, nil
			}
			o := doctor.Options{Timeout: doctor.DefaultTimeout, Active: &doctor.Active{}}
			_, err := GatherSettled(t.Context(), nil, o, gather, func(*doctor.Snapshot) bool { return false })
			if diff := cmp.Diff(tt.probes, probes); diff != "" || err != nil {
				t.Errorf("%s: %v, rounds with probes (-want +got):\n%s", tt.name, err, diff)
			}
		})
	}
}
