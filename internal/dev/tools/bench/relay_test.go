package main

import (
	"strings"
	"testing"
)

func TestRelayTable(t *testing.T) {
	var out strings.Builder
	if err := runRelay(t.Context(), options{relay: 10}, &out); err != nil || strings.Count(out.String(), "\n") != 2+len(relayLoads) {
		t.Errorf("%v:\n%s", err, &out)
	}
}
