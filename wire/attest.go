package wire

import "slices"

// The roles whose scope is a list of endpoints and domains, for [Verifier.Attested].
const (
	RoleTraits      = "traits"
	RoleReceipts    = "receipts"
	RoleObligations = "obligations"
	RoleResume      = "resume"
)

// Attestation holds what a signed artifact says about its own signature. The parser of each artifact type fills it in.
type Attestation struct {
	Space, KeyID string
	Role         string
	About        string // the endpoint, or the URN of a trait, that must lie in the key's scope
	At           int64  // the signing time, in epoch milliseconds
}

// Attested checks the signature of an artifact against the anchor that it names (§13.10), and returns that anchor.
func (v Verifier) Attested(artifact []byte, claim Attestation) (*Anchor, error) {
	root, err := parseArtifact(artifact)
	if err != nil {
		return nil, deny(codeInvalid, "%w", err)
	} else if root.kind != jsonObject {
		return nil, deny(codeInvalid, "a signed artifact must be a JSON object")
	}
	a, r := v.signer(root, claim.Space, claim.KeyID, claim.Role, claim.At)
	if r != nil {
		return nil, r
	} else if !slices.ContainsFunc(a.Attests[claim.Role], func(scope string) bool { return within(claim.About, scope) }) {
		return nil, deny(codeDenied, "%s is outside the scope of key %s", short(claim.About), a.KeyID)
	}
	return a, nil
}
