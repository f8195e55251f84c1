package exchange

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// ProofScheme is the scheme of a proof in the Authorization header.
const ProofScheme = "Cotal-Proof"

// ProofAge is how far a proof's timestamp may differ from the plane's clock.
const ProofAge = 30 * time.Second

// Proof shows that a request's sender has the seed of User. It also says where that user's entry is in the plane's credential ledger.
type Proof struct {
	User      string `json:"user"` // the public key
	Principal string `json:"principal"`
	UID       string `json:"lifecycleUid"` // the instance id if Endpoint is set
	Endpoint  string `json:"endpoint,omitzero"`
	Time      int64  `json:"ts"` // Unix milliseconds
	Signature string `json:"sig"`
}

func proofText(space, route string, millis int64, body []byte) []byte {
	return fmt.Appendf(nil, "cotal %s %s %d %s", route, space, millis, ep.Digest(body))
}

// Prover authenticates requests with a user of a credential file: the agent, or a user that serves an endpoint.
type Prover struct {
	User creds.User
	Now  func() time.Time
}

// Authorize signs a proof.
func (p Prover) Authorize(route string, body []byte) (string, error) {
	u := p.User
	proof := Proof{User: u.Key, Principal: u.Tag("principal"), UID: cmp.Or(u.Tag("instance"), u.Tag("uid")), Endpoint: u.Tag("endpoint"),
		Time: p.Now().UnixMilli()}
	key, err := nkeys.FromSeed([]byte(u.Seed))
	if err != nil {
		return "", err
	}
	sig, err := key.Sign(proofText(u.Tag("space"), route, proof.Time, body))
	if err != nil {
		return "", err
	}
	proof.Signature = base64.RawURLEncoding.EncodeToString(sig)
	text, err := ep.Marshal(proof)
	return ProofScheme + " " + base64.RawURLEncoding.EncodeToString(text), err
}

// Verify parses the text after [ProofScheme], and checks its signature and timestamp. The caller must check in the ledger that the user is
// active and belongs to that principal.
func Verify(encoded, space, route string, body []byte, now time.Time) (Proof, *ep.Error) {
	const keyLength = 56 // nkeys does not check the length
	var p Proof
	text, err := base64.RawURLEncoding.DecodeString(encoded)
	if err != nil || ep.UnmarshalClosed(text, &p) != nil || len(p.User) != keyLength {
		return Proof{}, ep.Refuse(ep.Unauthenticated, "the proof is malformed")
	}
	key, keyErr := nkeys.FromPublicKey(p.User)
	sig, sigErr := base64.RawURLEncoding.DecodeString(p.Signature)
	switch {
	case keyErr != nil || sigErr != nil || key.Verify(proofText(space, route, p.Time, body), sig) != nil:
		return Proof{}, ep.Refuse(ep.Unauthenticated, "the proof is not signed by its user for this space, route and body")
	case now.Sub(time.UnixMilli(p.Time)).Abs() > ProofAge:
		return Proof{}, ep.Refuse(ep.Expired, "the time of the proof is wrong by more than %s: check the clock", ProofAge)
	}
	return p, nil
}
