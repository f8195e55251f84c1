package natstest

import (
	"testing"
	"time"
)

// Patience is how long a test waits for what must happen, on a busy machine. Only a failing test reaches it.
const Patience = time.Minute

// Await calls missing until it returns "", with pauses that grow to 20 ms. After Patience it fails the test with the last result.
func Await(t testing.TB, missing func() string) {
	t.Helper()
	began := time.Now()
	for pause := time.Millisecond; ; pause = min(2*pause, 20*time.Millisecond) {
		what := missing()
		if what == "" {
			return
		}
		if time.Since(began) > Patience {
			t.Fatalf("not within %v: %s", Patience, what)
		}
		time.Sleep(pause)
	}
}

// Until is [Await] for a condition with a fixed description.
func Until(t testing.TB, what string, done func() bool) {
	t.Helper()
	Await(t, func() string {
		if done() {
			return ""
		}
		return what
	})
}
