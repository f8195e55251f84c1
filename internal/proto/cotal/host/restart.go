package host

import (
	"context"
	"errors"
	"log/slog"

	"github.com/cotalctl/cotalctl/broker/cotal/claim"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Restart calls serve until ctx ends. A plane cannot outlive the connections of its claim (§13.13), but its process can start the next one.
// serve calls ready once it works. Restart returns the error of a first start that fails, and an error that a restart cannot mend.
func Restart(ctx context.Context, log *slog.Logger, serve func(ready func()) error) error {
	var ended error // why serve last stopped working
	for pause, logged := retry.NewBackoff(firstRestart, lastRestart), ""; ; {
		worked := false
		err := serve(func() { worked, logged = true, ""; pause.Reset() })
		if worked {
			ended = err
		}
		switch refusal, _ := errors.AsType[*exit.Error](err); {
		case ctx.Err() != nil && ended != nil && !worked:
			return nil
		case ctx.Err() != nil || ended == nil || errors.Is(err, record.ErrMigrating) || errors.Is(err, claim.ErrDamaged):
			return err
		case errors.Is(err, claim.ErrHeld): // another plane has replaced this one
			return ended
		case refusal != nil && refusal.Code == exit.CodeFindings && !errors.Is(err, claim.ErrUnknown):
			return err
		case err.Error() != logged:
			logged = err.Error()
			log.Error("restarting", "reason", logged)
		}
		if pause.Sleep(ctx) != nil {
			return nil
		}
	}
}
