package rows

import (
	"encoding/json"

	"github.com/cotalctl/cotalctl/wire"
)

// Signer is the entry signer.<keyId>.spec, a trust anchor.
type Signer struct {
	KeyID     string          `json:"keyId"`
	PublicKey string          `json:"publicKey"`
	Owner     string          `json:"owner"`
	OwnerUID  string          `json:"ownerLifecycleUid,omitempty"`
	Roles     []string        `json:"roles"`
	Scope     json.RawMessage `json:"scope"`
	ValidFrom int64           `json:"validFrom"` // Unix milliseconds, as in handles
	ValidTo   int64           `json:"validTo"`
}

func (s Signer) valid(key string) error { return at(key, "signer."+s.KeyID+".spec") }

// Anchor parses the entry as verifiers do.
func (s Signer) Anchor() (*wire.Anchor, error) {
	data, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	return wire.ParseAnchor(data)
}

// Replaces reports whether s is the same anchor as old, with the same or an earlier ValidTo.
func (s Signer) Replaces(old Signer) bool { return s.follows(old) == nil }

// follows allows one change: an earlier ValidTo, for a key rotation.
func (s Signer) follows(old Signer) error {
	old.ValidTo = min(old.ValidTo, s.ValidTo)
	if sameJSON(old.Scope, s.Scope) {
		old.Scope = s.Scope
	}
	return unchanged(old, s)
}

// Handle is the entry handle.<issuerKeyId>.<id>.spec. Its value is the signed handle.
type Handle struct{ json.RawMessage }

func (h Handle) valid(key string) error {
	parsed, err := wire.ParseHandle(h.RawMessage)
	if err != nil {
		return err
	}
	return at(key, "handle."+parsed.Issuer+"."+parsed.ID+".spec")
}

// Status is the .status entry of a signer or a handle.
type Status struct {
	State string `json:"state"`
}

func (Status) valid(string) error { return nil }
