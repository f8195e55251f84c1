package main

import "testing"

func TestNextStepRepeatsNoLogin(t *testing.T) {
	t.Parallel()
	for server, want := range map[string]string{"nats://a:4222,b": " --server nats://a:4222,b", "nats://sys:hunter2@a": " --server URL"} {
		a := &app{values: map[string]string{"server": server}}
		if got := a.reach(); got != want {
			t.Errorf("%s: got %q, want %q", server, got, want)
		}
	}
}
