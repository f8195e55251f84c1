package journal

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Kinds of a journal's records.
const (
	Activation = "activation"
	Step       = "step"
)

// Record is one message of a journal (§14.4).
type Record struct {
	Kind string
	Run  string
	N    uint64 // the ordinal, counted from 0
	At   int64

	Entry json.RawMessage // set for a step

	// Set for an activation.
	Holder              string
	FencingToken, Epoch uint64
	ReplayedTo          uint64 // the stream sequence of the record before it, or 0
}

type activation struct {
	V            int    `json:"v"`
	Kind         string `json:"kind"`
	Run          string `json:"run"`
	N            uint64 `json:"n"`
	Holder       string `json:"holder"`
	FencingToken uint64 `json:"fencingToken"`
	Epoch        uint64 `json:"epoch"`
	ReplayedTo   uint64 `json:"replayedTo"`
	At           int64  `json:"at"`
}

type step struct {
	V     int             `json:"v"`
	Kind  string          `json:"kind"`
	Run   string          `json:"run"`
	N     uint64          `json:"n"`
	At    int64           `json:"at"`
	Entry json.RawMessage `json:"entry"`
}

// ParseRecord parses a record. It refuses an unknown kind, an unknown field and a missing field.
func ParseRecord(data []byte) (Record, error) {
	var head struct {
		Kind string `json:"kind"`
	}
	if err := ep.Unmarshal(data, &head); err != nil {
		return Record{}, err
	}
	switch head.Kind {
	case Activation:
		a, err := decode[activation](data)
		return Record{a.Kind, a.Run, a.N, a.At, nil, a.Holder, a.FencingToken, a.Epoch, a.ReplayedTo}, err
	case Step:
		s, err := decode[step](data)
		return Record{Kind: s.Kind, Run: s.Run, N: s.N, At: s.At, Entry: s.Entry}, err
	}
	return Record{}, fmt.Errorf("the kind %.40q is unknown", head.Kind)
}

// encodeStep inserts the entry verbatim, because an encoder would rewrite its whitespace and escapes.
func encodeStep(run string, n uint64, entry json.RawMessage) ([]byte, error) {
	data := fmt.Appendf(nil, `{"v":1,"kind":"step","run":%q,"n":%d,"at":%d,"entry":%s}`, run, n, now(), []byte(entry))
	if _, err := decode[step](data); err != nil {
		return nil, fmt.Errorf("the entry is not one JSON value: %w", err)
	}
	return data, nil
}

// encode marshals v, and fails if decode would refuse the result.
func encode[T any](v T) ([]byte, error) {
	data, err := ep.Marshal(v)
	if err == nil {
		_, err = decode[T](data)
	}
	return data, err
}

// decode parses version 1 of a struct whose first field is V. It refuses unknown fields.
func decode[T any](data []byte) (v T, err error) {
	if err := ep.UnmarshalClosed(data, &v); err != nil {
		return v, err
	}
	value := reflect.ValueOf(v)
	if value.Field(0).Int() != 1 {
		return v, errors.New("v is not 1")
	}
	return v, complete(data, value)
}

// complete checks that every field without the omitzero tag is present, and that integers are safe for all JSON readers. A decoder would
// read a missing ordinal or token as 0.
func complete(data []byte, v reflect.Value) error {
	var members map[string]json.RawMessage
	if err := ep.Unmarshal(data, &members); err != nil {
		return err
	}
	for field, value := range v.Fields() {
		name, option, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch member := members[name]; {
		case option == "" && (member == nil || string(member) == "null"):
			return fmt.Errorf("%s is missing", name)
		case value.CanUint() && value.Uint() > ep.MaxInteger, value.CanInt() && (value.Int() < 0 || value.Int() > ep.MaxInteger):
			return fmt.Errorf("%s is out of range", name)
		case value.Kind() == reflect.Struct:
			if err := complete(member, value); err != nil {
				return err
			}
		}
	}
	return nil
}

func decodeEntry[T any](e store.Entry) (T, error) {
	v, err := decode[T](e.Data)
	if err != nil {
		err = fmt.Errorf("%s: %w: %.200q", e.Key, ErrCorrupt, err.Error())
	}
	return v, err
}

func get[T any](ctx context.Context, s *Records, key string) (v T, revision uint64, err error) {
	e, err := s.bucket.Get(ctx, key)
	if err != nil {
		return v, 0, err
	} else if e.Seq == 0 {
		return v, 0, fmt.Errorf("%s: %w", key, ErrNotFound)
	}
	v, err = decodeEntry[T](e)
	return v, e.Seq, err
}

// create stores v unless the key has a value, and returns the stored value.
func create[T any](ctx context.Context, s *Records, key string, v T) (T, error) {
	data, err := encode(v)
	if err != nil {
		return v, err
	}
	e, err := s.bucket.Create(ctx, key, data)
	if err != nil {
		return v, err
	}
	return decodeEntry[T](e)
}

// digestID is the form of every derived id (§14.5).
func digestID(v any) (string, error) {
	data, err := ep.MarshalCanonical(v)
	sum := sha256.Sum256(data)
	return base64.RawURLEncoding.EncodeToString(sum[:]), err
}
