// Package rows reads and revokes the stored rows (key-value entries) that the rules of a logins file require. It caches no row.
package rows

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// The reasons for which a row refuses a login.
const (
	Absent      = "row_absent"
	Mismatch    = "row_mismatch"
	Expired     = "row_expired"
	Marked      = "row_marked"
	Corrupt     = "row_corrupt"
	FromFuture  = "row_from_future"
	Shape       = "store_shape"
	Unavailable = "store_unavailable"
)

// Reasons lists the refusal reasons above, for metrics.
var Reasons = []string{Absent, Mismatch, Expired, Marked, Corrupt, FromFuture, Shape, Unavailable}

// Reader reads rows through one connection. It is safe for concurrent use. A nil Reader can read nothing.
type Reader struct {
	nc     *nats.Conn
	stores sync.Map // maps a bucket name to its *ledger.Store
}

// New returns a reader on a connection of the rules' reader profile.
func New(nc *nats.Conn) *Reader { return &Reader{nc: nc} }

// Connected reports whether a server has admitted the reader.
func (r *Reader) Connected() bool { return r != nil && r.nc.IsConnected() }

func (r *Reader) store(ctx context.Context, bucket string) (*ledger.Store, error) {
	if !r.Connected() {
		return nil, errors.New("the reader is not connected")
	}
	s, ok := r.stores.Load(bucket)
	if !ok {
		opened, err := ledger.Open(ctx, r.nc, bucket, nil)
		if err != nil {
			return nil, err
		}
		s, _ = r.stores.LoadOrStore(bucket, opened)
	}
	return s.(*ledger.Store), nil
}

// Prove checks the settings of each bucket. Logins that need a bucket with unsafe settings are refused until a later call of Prove succeeds.
func (r *Reader) Prove(ctx context.Context, buckets []string) (all error) {
	for _, bucket := range buckets {
		s, err := r.store(ctx, bucket)
		if err == nil {
			err = s.Prove(ctx)
		}
		all = errors.Join(all, err)
	}
	return all
}

// Try fails unless the leader of a bucket answers a read.
func (r *Reader) Try(ctx context.Context, bucket string) error {
	s, err := r.store(ctx, bucket)
	if err == nil {
		_, err = s.Get(ctx, "cotalctl.probe")
	}
	if errors.Is(err, ledger.ErrAbsent) {
		return nil
	}
	return err
}

// Check reads all required rows concurrently and returns their earliest expiry, or the zero time if none expires. An expiry always falls in
// a later second than now. The error is the [*identity.Refusal] of the first row that fails.
func (r *Reader) Check(ctx context.Context, needs []login.Need, now time.Time) (end time.Time, err error) {
	if len(needs) == 0 {
		return end, nil
	}
	ends, errs := make([]time.Time, len(needs)), make([]error, len(needs))
	var group sync.WaitGroup
	for i := 1; i < len(needs); i++ {
		group.Go(func() { ends[i], errs[i] = r.check(ctx, needs[i], now) })
	}
	ends[0], errs[0] = r.check(ctx, needs[0], now)
	group.Wait()
	for i, e := range ends {
		if errs[i] != nil {
			return time.Time{}, errs[i]
		}
		if end.IsZero() || !e.IsZero() && e.Before(end) {
			end = e
		}
	}
	return end, nil
}

// Standing checks that a row named in a connection's tags is still valid. It skips fields that the rule compares with claims, because the
// claims are no longer known. The error is an [*identity.Refusal].
func (r *Reader) Standing(ctx context.Context, rules *login.Rules, ruleID string, ref login.Ref, now time.Time) error {
	for _, rule := range rules.List {
		for _, m := range rule.Must {
			if rule.ID == ruleID && m.Covers(ref) {
				_, err := r.check(ctx, login.Need{Ref: ref, Bucket: m.Bucket, Where: m.Where, Until: m.Until}, now)
				return err
			}
		}
	}
	return refuse(login.NoRule, ref, "is not required by rule "+ruleID, "the rules have changed since this login")
}

func (r *Reader) check(ctx context.Context, n login.Need, now time.Time) (end time.Time, _ error) {
	var row ledger.Row
	s, err := r.store(ctx, n.Bucket)
	if err == nil {
		row, err = s.Get(ctx, n.Key)
	}
	switch {
	case err == nil:
		return judge(n, row, now)
	case errors.Is(err, ledger.ErrAbsent):
		return end, refuse(Absent, n.Ref, "does not exist", "store the entry before its user logs in")
	case errors.Is(err, ledger.ErrMarker):
		return end, refuse(Marked, n.Ref, "has a deletion marker", "find out who deleted it; revoke entries instead of deleting them")
	case errors.Is(err, ledger.ErrShape):
		return end, refuse(Shape, n.Ref, "cannot be trusted: "+err.Error(), ShapeHint)
	}
	return end, refuse(Unavailable, n.Ref, "cannot be read: "+err.Error(), "check the bucket's leader and the reader's credential")
}

// ShapeHint says what to do about a bucket whose settings are unsafe for required rows.
const ShapeHint = "give the bucket the settings of its contract, with cotalctl apply or cotalctl provision space"

func refuse(reason string, ref login.Ref, what, hint string) error {
	return &identity.Refusal{Reason: reason, Detail: "entry " + ref.String() + " " + what, Hint: hint}
}
