package serve

import (
	"context"
	"errors"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
)

func TestCBQSServeReportsAFailureThatCameBeforeTheSignal(t *testing.T) {
	full := errors.New("the disk is full")
	for first, want := range map[error]error{nil: nil, ErrHostGone: nil, full: full} {
		process, signal := context.WithCancel(t.Context())
		life, end := context.WithCancelCause(process)
		if first != nil {
			end(first)
		}
		signal()
		end(errors.New("a later failure"))
		if got := whyEnded(process, life, context.Canceled); !errors.Is(got, want) {
			t.Errorf("after %v: got %v, want %v", first, got, want)
		}
	}
}

func TestInTurnWaitsOnlyForWhatPasses(t *testing.T) {
	for name, c := range map[string]struct {
		first    error
		attempts int
	}{
		"a lock":            {keydir.ErrLocked, 2},
		"a built-in broker": {&embedded.RunningError{}, 2},
		"a stock server":    {&embedded.RunningError{Running: keydir.Running{Stock: true}}, 1},
		"another failure":   {errors.New("no room"), 1},
	} {
		attempts := 0
		_ = (&Host{Life: t.Context()}).InTurn(func() error {
			attempts++
			if attempts == 1 {
				return c.first
			}
			return nil
		})
		if attempts != c.attempts {
			t.Errorf("%s: got %d attempts, want %d", name, attempts, c.attempts)
		}
	}
}
