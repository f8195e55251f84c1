package claim

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/endpoint"
	"github.com/cotalctl/cotalctl/broker/ledger"
)

const (
	key      = "plane"
	version  = 1
	held     = "held"
	released = "released"

	maxGeneration = 1<<53 - 1 // the largest integer that every JSON reader keeps
)

var table = ledger.Table{{Pattern: key, Born: []string{held}, Moves: map[string][]string{held: {held, released}, released: {held}}}}

// record is the value of the claim row. It leaves out the barrier's connection, which cannot scan.
type record struct {
	V          int                `json:"v"`
	Generation uint64             `json:"generation"`
	ClaimID    string             `json:"claimId"`
	State      string             `json:"state"`
	Ledger     evictor.Connection `json:"ledger"`
	Records    evictor.Connection `json:"records"`
	OpenedAt   int64              `json:"openedAt"` // Unix milliseconds; for messages only
}

// read returns the claim, with the errors of [ledger.Store.Get] or [ErrDamaged].
func (c *Claim) read(ctx context.Context) (row ledger.Row, r record, err error) {
	row, err = c.store.Get(ctx, key)
	if err == nil {
		err = r.parse(row.Value)
	}
	if err != nil && row.Revision != 0 {
		err = damaged(c.space, row.Revision, err)
	}
	return row, r, err
}

// parse accepts exactly the keys of a claim. The table has checked the state.
func (r *record) parse(value []byte) error {
	switch err := endpoint.Decode(value, r); {
	case r.V > version:
		return fmt.Errorf("it has version %d, and this program reads version %d", r.V, version)
	case err != nil:
		return err
	case r.V != version || r.Generation == 0 || r.Generation >= maxGeneration || r.ClaimID == "":
		return errors.New("v, generation or claimId is invalid")
	case r.State == held && (!valid(r.Ledger) || !valid(r.Records) || r.Ledger == r.Records):
		return errors.New("it does not name two connections")
	}
	return nil
}

func valid(c evictor.Connection) bool {
	return c.CID != 0 && nkeys.IsValidPublicServerKey(c.ServerID) && nkeys.IsValidPublicUserKey(c.UserNkey)
}
