package root_test

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/cli/app"
)

func TestLengthOfABrokersStopIsSaid(t *testing.T) {
	for consumers, want := range map[int]string{
		499:   "",
		20200: "cotalctl: waiting about 3m22s for the broker to close 20200 consumers; see cotalctl explain cluster#choose-a-size\n",
	} {
		var said bytes.Buffer
		(&app.App{Stderr: &said}).BrokerStops(consumers)
		if d := cmp.Diff(want, said.String()); d != "" {
			t.Errorf("%d consumers: %s", consumers, d)
		}
	}
}
