package rows

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/cotalctl/cotalctl/broker/ledger"
)

// Value is implemented by the value type of each kind of entry.
type Value interface{ valid(key string) error }

// Parse decodes a stored entry, rejects unknown and missing fields, and checks the entry against its key. Its error wraps [ledger.ErrCorrupt].
func Parse[T Value](r ledger.Row) (T, error) {
	v, err := parse[T](r.Key, r.Value)
	if err != nil {
		return *new(T), fmt.Errorf("%s: %w: %w", r.Key, ledger.ErrCorrupt, err)
	}
	return v, nil
}

func parse[T Value](key string, data []byte) (v T, err error) {
	if err := json.Unmarshal(data, &v); err != nil {
		return v, err
	}
	again, err := json.Marshal(v)
	if err != nil {
		return v, err
	}
	// A round trip also catches what DisallowUnknownFields accepts: missing fields, nulls and names in another case.
	if !bytes.Equal(data, again) && !sameJSON(data, again) {
		return v, errors.New("it has an unknown field or lacks a required one")
	}
	return v, v.valid(key)
}

func sameJSON(a, b []byte) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}

// check rejects a write that breaks the schema. A type can add rules with the methods born, for a create, and follows, for an update.
func check[T Value](key string, old, next []byte) error {
	v, err := parse[T](key, next)
	if err != nil {
		return err
	}
	if b, ok := any(v).(interface{ born() error }); ok && old == nil {
		return b.born()
	}
	if old == nil {
		return nil
	}
	before, err := parse[T](key, old)
	if f, ok := any(v).(interface{ follows(T) error }); ok && err == nil {
		return f.follows(before)
	}
	return err
}

func need(ok bool, rule string) error {
	if ok {
		return nil
	}
	return errors.New(rule)
}

func at(key, want string) error { return need(key == want, "its fields do not match its key") }

func unchanged(a, b any) error {
	return need(reflect.DeepEqual(a, b), "it changes a field that is fixed")
}
