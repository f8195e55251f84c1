package rows

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

const (
	stateField = "state"
	revoked    = "revoked"
)

// Revoke sets the state of a row to "revoked" and keeps its other fields. It creates a missing row in that state, so
// that a later create fails. It fails if a rule that requires the row would still admit the login. It disconnects no client.
//
// reader and writer may be the same connection. changed is false if the row was revoked already.
func Revoke(ctx context.Context, reader, writer *nats.Conn, rules *login.Rules, ref login.Ref) (changed bool, err error) {
	bucket, err := Revocable(rules, ref)
	if err != nil {
		return false, err
	}
	// A row may be revoked from any state. To turn off the ledger's check of state changes, name a state field that no row has.
	s, err := ledger.Open(ctx, reader, bucket, ledger.Table{{Pattern: ref.Key, Field: "\x00", Moves: map[string][]string{"": {""}}}})
	if err != nil {
		return false, err
	}
	// Write the row even if it is already revoked: the read may have been stale, and only a successful write proves that it was not.
	_, err = s.Writer(writer).Update(ctx, ref.Key, func(row ledger.Row) ([]byte, error) {
		fields := identity.DecodeObject(row.Value)
		if fields == nil {
			fields = map[string]any{}
		}
		changed = fields[stateField] != revoked
		fields[stateField] = revoked
		return json.Marshal(fields)
	})
	if errors.Is(err, ledger.ErrMarker) || errors.Is(err, ledger.ErrCorrupt) {
		err = exit.Refused(err, `the entry already denies logins; store {"state": "revoked"} under its key, and revoke again`)
	}
	return changed && err == nil, err
}

// Revocable returns the bucket of a row, or why revoking the row would not deny its logins.
func Revocable(rules *login.Rules, ref login.Ref) (bucket string, err error) {
	denies := func(c login.Condition) bool {
		holds, _ := c.Holds(map[string]any{stateField: revoked})
		return c.Claim[0] == stateField && !holds
	}
	for _, rule := range rules.List {
		for _, m := range rule.Must {
			if !m.Covers(ref) {
				continue
			}
			if bucket = m.Bucket; !slices.ContainsFunc(m.Where, denies) {
				return "", exit.Refused(fmt.Errorf("%s: rule %s admits the entry %s even when it is revoked", m.Pos, rule.ID, ref),
					"add state: active under where")
			}
		}
	}
	if bucket == "" {
		return "", exit.Refused(fmt.Errorf("no rule requires the entry %s", ref), "name an entry that is under must in the logins file")
	}
	return bucket, nil
}
