// Package retry repeats an operation until it succeeds or a timeout passes.
package retry

import (
	"context"
	"time"
)

// For calls try until it succeeds or returns again == false. After the timeout it returns the last error. The pause between calls
// doubles from 10 ms up to maxPause.
func For(ctx context.Context, timeout, maxPause time.Duration, try func() (again bool, err error)) error {
	deadline := time.Now().Add(timeout)
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, maxPause) {
		again, err := try()
		if err == nil || !again || !time.Now().Before(deadline) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
	}
}
