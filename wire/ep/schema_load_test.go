//go:build integration

package ep

import (
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestLoadDoesNotChangeAVerdict logs how often the 10 ms of §13.8 would refuse a valid payload, on one core.
func TestLoadDoesNotChangeAVerdict(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const rounds, schema = 200, `{"type":"array","items":{"type":"string","pattern":"^[a-z]+$"}}`
	payload := []byte("[" + strings.Repeat(`"abcdefgh",`, 999) + `"z"]`)
	for _, workers := range []int{1, 4} {
		var running sync.WaitGroup
		late := make(chan struct{}, rounds)
		for range workers {
			a := Artifacts{}
			s := must(compile(must(open(must(a.Close([]byte(schema))), a.Fetch))))
			running.Go(func() {
				for range rounds / workers {
					began := time.Now()
					if err := s.Validate(payload); err != nil {
						t.Error(err)
					} else if time.Since(began) > 10*time.Millisecond {
						late <- struct{}{}
					}
				}
			})
		}
		running.Wait()
		t.Logf("%d at once: %d of %d validations took more than 10 ms", workers, len(late), rounds)
	}
}
