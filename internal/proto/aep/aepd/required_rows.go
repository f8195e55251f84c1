package aepd

import (
	"context"
	"errors"
	"time"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

const (
	readerProfile = "login-reader"
	proofInterval = 2 * time.Second
	proofWait     = 5 * time.Second
)

// openReader opens the connection that reads required KV entries, even if no rule needs one yet, because a reload may add such a rule. A
// misconfigured bucket is an error; an unavailable bucket is not.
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
	i.metrics.unreadable.Set(daemon.Bit(err != nil))
	return err
}

// watchRows checks the buckets' configuration periodically. While a bucket is misconfigured, logins that need it are not admitted.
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
