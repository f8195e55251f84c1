package policyfiles_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// TestPlatformExample checks what the first line of the example says of it.
func TestPlatformExample(t *testing.T) {
	files := must.Get(policyfiles.Read("../../../examples/platform/policy.yaml"))
	services := map[string]int{}
	writers := map[string][]string{} // by grant
	collect := func(section object) {
		for name := range section {
			for _, op := range append([]string{"admin"}, operations...) {
				for _, item := range items(at(section, name)[op]) {
					grant := fmt.Sprint(op, " ", item)
					writers[grant] = append(writers[grant], name)
				}
			}
		}
	}
	for _, file := range policyfiles.List(files) {
		root := parse(string(file.Data))
		services[file.Name] = len(at(root, "profiles"))
		collect(at(root, "sets"))
		collect(at(root, "profiles"))
		for _, env := range files.Environments() {
			collect(at(root, "environments", env, "profiles"))
		}
	}
	want := map[string]int{"policy.yaml": 0, "teams/billing.yaml": 4, "teams/logistics.yaml": 4, "teams/orders.yaml": 4}
	if diff := cmp.Diff(want, services); diff != "" {
		t.Errorf("services (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"dev", "staging", "prod"}, files.Environments()); diff != "" {
		t.Errorf("environments (-want +got):\n%s", diff)
	}
	if len(writers) < 12 {
		t.Errorf("found only these grants: %v", writers)
	}
	for grant, names := range writers {
		if len(names) > 1 {
			t.Errorf("%s is written in each of %v", grant, names)
		}
	}
}
