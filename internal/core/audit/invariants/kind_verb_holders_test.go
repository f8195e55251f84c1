package invariants_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Every API verb can be named in an invariant, directly or as part of another verb, and belongs to one group.
func TestVerbs(t *testing.T) {
	var named []string
	for _, name := range contract.VerbNames() {
		verbs := contract.Verbs(name)
		if len(verbs) == 0 {
			t.Errorf("%s stands for nothing", name)
		}
		for _, v := range verbs {
			if len(contract.Verbs(v.Group)) == 0 || len(invariants.VerbSubjects(v, "S")) == 0 {
				t.Errorf("%s has no group or no subject", v.Name)
			}
			if v.API != "" && !slices.Contains(named, v.API) {
				named = append(named, v.API)
			}
		}
	}
	var want []string
	for _, v := range contract.APIVerbs() {
		if v.API != "CONSUMER.DURABLE.CREATE" {
			want = append(want, v.API)
		}
	}
	slices.Sort(named)
	if diff := cmp.Diff(want, named); diff != "" {
		t.Errorf("verbs (-API +named):\n%s", diff)
	}
	acks := invariants.VerbSubjects(contract.Verbs("consumer.ack")[0], "S")
	if diff := cmp.Diff([]subject.Pattern{"$JS.ACK.S.>", "$JS.ACK.*.*.S.>"}, acks); diff != "" {
		t.Errorf("consumer.ack (-want +got):\n%s", diff)
	}
	if got := invariants.VerbSubjects(contract.Verbs("consumer.create")[0], "S"); !slices.Contains(got,
		"$JS.API.CONSUMER.DURABLE.CREATE.S.*") {
		t.Errorf("consumer.create: got %v, want the durable form too", got)
	}
}
