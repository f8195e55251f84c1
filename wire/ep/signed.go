package ep

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/wire"
)

// Key names a trust anchor.
type Key struct {
	KeyID string `json:"keyId"`
}

// Seal holds the fields that every signed artifact has (§13.10).
type Seal struct {
	V      int    `json:"v"`
	Space  Space  `json:"space"`
	Signer Key    `json:"signer"`
	Sig    string `json:"sig,omitzero"`
}

// Signer signs artifacts with a key that is registered as a trust anchor.
type Signer struct {
	Space Space
	KeyID string
	Key   nkeys.KeyPair // a user key
}

// Seal returns the seal for the artifacts that s signs.
func (s Signer) Seal() Seal { return Seal{V: 1, Space: s.Space, Signer: Key{s.KeyID}} }

// Sign returns an artifact in canonical form, with its signature.
func (s Signer) Sign(artifact any) (json.RawMessage, error) {
	text, err := Marshal(artifact)
	if err != nil {
		return nil, err
	}
	return wire.Sign(text, s.Key)
}

// Trust verifies artifacts against the records of a space. It reads each record once, so make one for each verification.
// Its errors are of type [*Error], with the outcome not executed.
type Trust struct {
	Space Space
	Now   time.Time
	Read  func(key string) ([]byte, error) // a record from the leader; nil if there is none

	seen map[string][]byte
}

// readSealed parses an artifact and refuses unknown fields, so that one type cannot pass for another.
func readSealed(what string, data []byte, artifact any, seal *Seal) error {
	if err := UnmarshalClosed(data, artifact); err != nil {
		return Refuse(ContractInvalid, "%s: %v", what, err)
	} else if seal.V != 1 || seal.Space == "" || !ValidID(seal.Signer.KeyID) || seal.Sig == "" {
		return Refuse(ContractInvalid, "%s must have v 1, a space, a signer and a signature", what)
	}
	return nil
}

func (t *Trust) verifier(now time.Time) wire.Verifier {
	// The plane checked the space's maximum validity when it registered a sturdy handle.
	return wire.Verifier{Space: string(t.Space), Now: now, MaxSturdy: 1<<63 - 1, Records: records{t}}
}

// attested checks a signature. The signing key must be valid both when the signature was made and when it is used.
func (t *Trust) attested(what string, data []byte, seal Seal, role, about string, made int64, used time.Time) (*wire.Anchor, error) {
	a, err := t.verifier(used).Attested(data, wire.Attestation{Space: string(seal.Space), KeyID: seal.Signer.KeyID, Role: role, About: about, At: made})
	return a, denial(what+": ", err)
}

func denial(prefix string, err error) error {
	if d, ok := errors.AsType[*wire.Denial](err); ok {
		return Refuse(Code(d.Code), "%s%v", prefix, d.Err)
	}
	return err
}

// Anchor returns a trust anchor with its status, or nil if there is none.
func (t *Trust) Anchor(keyID string) (*wire.Anchor, error) { return records{t}.Anchor(keyID) }

// records are the [wire.Records] of a [Trust].
type records struct{ t *Trust }

func (r records) read(key string) (data []byte, err error) {
	data, ok := r.t.seen[key]
	if ok {
		return data, nil
	} else if data, err = r.t.Read(key); err != nil {
		return nil, err
	} else if r.t.seen == nil {
		r.t.seen = map[string][]byte{}
	}
	r.t.seen[key] = data
	return data, nil
}

// halves reads the spec and the status of a signer or a handle. It returns a nil spec until the status exists, because a spec alone confers
// nothing.
func (r records) halves(record string) (spec []byte, revoked bool, err error) {
	var status struct {
		State string `json:"state"`
	}
	data, err := r.read(record + ".status")
	if err != nil || data == nil {
		return nil, false, err
	} else if err := Unmarshal(data, &status); err != nil {
		return nil, false, fmt.Errorf("%s.status: %w", record, err)
	}
	spec, err = r.read(record + ".spec")
	return spec, status.State != "active", err
}

func (r records) Anchor(keyID string) (*wire.Anchor, error) {
	spec, revoked, err := r.halves("signer." + keyID)
	if err != nil || spec == nil {
		return nil, err
	}
	a, err := wire.ParseAnchor(spec)
	if err == nil {
		a.Revoked = revoked
	}
	return a, err
}

func (r records) Handle(keyID, id string) (digest string, revoked bool, err error) {
	spec, revoked, err := r.halves(Join("handle", keyID, id))
	if err != nil || spec == nil {
		return "", revoked, err
	}
	h, err := wire.ParseHandle(spec)
	if err != nil {
		return "", false, err
	}
	return h.Digest, revoked, nil
}

func (r records) Lifecycle(p wire.Principal) (uid string, epoch int64, err error) {
	var m Mapping
	data, err := r.read(MappingKey(p.Dot()))
	if err != nil || data == nil {
		return "", 0, err
	} else if err := Unmarshal(data, &m); err != nil || m.State != "active" {
		return "", 0, err
	}
	return m.UID, int64(m.Epoch), nil
}
