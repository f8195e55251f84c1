package live

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// Explained adds the exit code and a hint to the error of a live probe.
func Explained(err error) error {
	switch {
	case err == nil, errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return exit.Failed(fmt.Errorf("no answer in time: %w", err), "check that the server is not frozen, or raise --timeout")
	case errors.Is(err, ErrUnsafe):
		return exit.Failed(err, "upgrade nats-server, or run without --live")
	case errors.Is(err, ErrNoPrediction):
		return exit.Failed(err, "name the profile that it should have, with --contract and --set")
	}
	return exit.Failed(err, "check that the server runs and accepts this login, then run it again")
}
