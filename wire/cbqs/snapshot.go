package cbqs

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// MaxSnapshotBytes bounds the JSON of a snapshot.
const MaxSnapshotBytes = 256 << 10

// Snapshot is what the chain says about one stream at one finalized height. Its JSON is the body of GET /cbqs/snapshot/{stream_id}.
type Snapshot struct {
	Height          uint64   `json:"h_snapshot"`
	ChainInstanceID ID       `json:"chain_instance_id"`
	Stream          Stream   `json:"stream"`
	Provider        Provider `json:"provider"`
	Account         *Account `json:"account"` // nil if the chain has deleted it
	Params          Params   `json:"params"`
}

// ParseSnapshot parses the JSON of a snapshot. It ignores unknown members. It refuses missing or duplicate members, and records that do not
// belong together.
func ParseSnapshot(data []byte) (*Snapshot, error) {
	s := new(Snapshot)
	if err := s.UnmarshalJSON(data); err != nil {
		return nil, fmt.Errorf("snapshot: %w", err)
	}
	return s, nil
}

// UnmarshalJSON reads as ParseSnapshot does.
func (s *Snapshot) UnmarshalJSON(data []byte) error {
	if len(data) > MaxSnapshotBytes {
		return fmt.Errorf("it has %d bytes; the limit is %d", len(data), MaxSnapshotBytes)
	}
	type plain Snapshot
	var read plain
	if err := json.Unmarshal(data, &read); err != nil {
		return err
	}
	if err := requireMembers(data, reflect.TypeFor[Snapshot]()); err != nil {
		return err
	}
	read.Stream.ChainInstanceID, read.Provider.ChainInstanceID = read.ChainInstanceID, read.ChainInstanceID
	if read.Provider.Provider != read.Stream.Provider {
		return errors.New("the provider record does not belong to the stream's provider")
	}
	if a := read.Account; a != nil && (a.Owner != read.Stream.Owner || a.Provider != read.Stream.Provider) {
		return errors.New("the account does not belong to the stream's owner and provider")
	}
	*s = Snapshot(read)
	return CheckEndpoints(s.Provider.Endpoints, MaxEndpoints)
}

// requireMembers refuses an object that lacks a field of t, unless the field is a pointer. A missing generation or "suspended"
// would otherwise read as zero, and admit what the chain forbids.
func requireMembers(data []byte, t reflect.Type) error {
	var members map[string]jsontext.Value
	if err := json.Unmarshal(data, &members); err != nil {
		return err
	}
	for f := range t.Fields() {
		name := f.Tag.Get("json")
		value := members[name]
		absent := value == nil || value.Kind() == 'n'
		switch {
		case name == "-", absent && f.Type.Kind() == reflect.Pointer:
		case absent:
			return fmt.Errorf("%s is missing", name)
		case value.Kind() == '{' && f.Type != reflect.TypeFor[Params]():
			record := f.Type
			if record.Kind() == reflect.Pointer {
				record = record.Elem()
			}
			if err := requireMembers(value, record); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}

// CheckAge refuses a new session with ChainStateStale if the chain's height is too far past the snapshot (§3).
// While the chain is silent, the caller estimates its height.
func (s *Snapshot) CheckAge(chainHeight uint64) error {
	if chainHeight > s.Height && chainHeight-s.Height > s.Params.MaxSnapshotAgeBlocks {
		return Errorf(ChainStateStale, "the snapshot is %d blocks old; the limit is %d", chainHeight-s.Height, s.Params.MaxSnapshotAgeBlocks)
	}
	return nil
}

func (s *Snapshot) checkActive() error {
	if s.Stream.Status != Active {
		return Errorf(StreamNotActive, "the stream is closed")
	}
	return nil
}

// CheckAccount returns AccountSuspended unless the stream's account is serviceable (§6.2).
func (s *Snapshot) CheckAccount() error {
	if !s.Account.Serviceable(s.Height) {
		return Errorf(AccountSuspended, "the account is not paid up at height %d", s.Height)
	}
	return nil
}
