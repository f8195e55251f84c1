package serve

import (
	"context"
	"errors"
	"testing"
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
