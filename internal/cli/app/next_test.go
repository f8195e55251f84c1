package app

import "testing"

func TestNextStepRepeatsNoLogin(t *testing.T) {
	t.Parallel()
	for server, want := range map[string]string{"nats://a:4222,b": " --server nats://a:4222,b", "nats://sys:hunter2@a": " --server URL"} {
		a := &App{Values: map[string]string{"server": server}}
		if got := a.Reach(); got != want {
			t.Errorf("%s: got %q, want %q", server, got, want)
		}
	}
}
