package aepd

import (
	"context"
	"errors"
	"time"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

const (
	readerProfile = "login-reader"
	proofInterval = 2 * time.Second
	proofWait     = 5 * time.Second
)

// openReader connects also if no rule requires a row, because a reload may bring one.
// It fails for a bucket of the wrong shape, but not for one that is away.
func (i *Instance) openReader(ctx context.Context) error {
	conn, err := i.connect(ctx, readerProfile, "ledger")
	if err != nil {
		return err
	}
	i.rows = rows.New(conn)
	if err := i.proveRows(ctx); errors.Is(err, ledger.ErrShape) {
		return exit.Failed(err, rows.ShapeHint)
	}
	return nil
}

func (i *Instance) proveRows(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, proofWait)
	defer cancel()
	err := i.rows.Prove(ctx, i.rules.Current().Buckets())
	i.metrics.unreadable.Set(number(err != nil))
	return err
}

// watchRows checks the buckets' shapes again and again: one that has changed refuses logins until it is right.
func (i *Instance) watchRows() {
	for failed, ticks := false, time.Tick(proofInterval); ; {
		select {
		case <-i.stopping.Done():
			return
		case <-ticks:
		}
		err := i.proveRows(i.stopping)
		if err != nil && !failed && i.stopping.Err() == nil {
			i.log.Error("reader failed", "error", err)
		}
		failed = err != nil
	}
}
