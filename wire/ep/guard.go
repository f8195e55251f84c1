package ep

import (
	"encoding/json"

	"github.com/cotalctl/cotalctl/wire"
)

// GuardCommand is the ephemeral, untargeted command by which a guard is asked (§13.6). Its arguments are a [GuardQuestion], and
// its result is a [GuardAnswer].
const GuardCommand = "guard"

// GuardDefinition is [GuardCommand], for the definition of a guard.
func GuardDefinition() CommandDefinition {
	return CommandDefinition{Declaration{Name: GuardCommand}, json.RawMessage(object), json.RawMessage(object)}
}

// GuardedRequest is the request that a guard decides on.
type GuardedRequest struct {
	Endpoint  string          `json:"endpoint"`
	Command   string          `json:"command"`
	Caller    Caller          `json:"caller"`
	RequestID string          `json:"requestId"`
	GoalID    string          `json:"goalId,omitzero"` // set for an action; a guard can hold no other command
	Target    *Target         `json:"target,omitzero"`
	Args      json.RawMessage `json:"args,omitzero"`
}

// GuardQuestion is what an instance asks a guard. It asks again for each run of a handler, and after a hold.
type GuardQuestion struct {
	Request    GuardedRequest `json:"request"`
	Checkpoint string         `json:"checkpoint,omitzero"` // the checkpoint token to use if the guard answers hold
	Resumed    bool           `json:"resumed,omitzero"`    // the holder has resumed that checkpoint
	AnswerID   string         `json:"answerId,omitzero"`   // the answer id that the holder gave when it resumed
}

// The decisions of a guard.
const (
	Allow = "allow"
	Deny  = "deny"
	Hold  = "hold"
)

// GuardAnswer is the answer of a guard.
type GuardAnswer struct {
	Decision    string            `json:"decision"`
	Reason      string            `json:"reason,omitzero"`       // shown to the caller
	Holder      Caller            `json:"holder,omitzero"`       // the caller that may resume a hold
	HoldMs      uint64            `json:"holdMs,omitzero"`       // how long a hold lasts
	Obligations []json.RawMessage `json:"obligations,omitempty"` // each a signed [GuardObligation]
}

// Attenuation is a restriction that a guard puts on a request. The guard and the endpoint must agree on what each kind means.
type Attenuation struct {
	Kind  string          `json:"kind"`
	Value json.RawMessage `json:"value"`
}

// GuardObligation is the signed form of attenuations (§13.10).
type GuardObligation struct {
	Seal
	RequestID     string        `json:"requestId"`
	GoalID        string        `json:"goalId,omitzero"`
	RequestDigest string        `json:"requestDigest"` // the digest of the [GuardedRequest]; an id alone is unique only for one caller
	Attenuations  []Attenuation `json:"attenuations"`
	IssuedAt      int64         `json:"iat"`
	Expires       int64         `json:"exp"`
}

// Obligation verifies what a guard has signed for a request, and returns its attenuations.
func (t *Trust) Obligation(data []byte, guard string, r GuardedRequest) ([]Attenuation, error) {
	const what = "an obligation"
	var o GuardObligation
	if err := readSealed(what, data, &o, &o.Seal); err != nil {
		return nil, err
	} else if _, err := t.attested(what, data, o.Seal, wire.RoleObligations, guard, o.IssuedAt, t.Now); err != nil {
		return nil, err
	}
	switch digest, err := DigestOf(r); {
	case err != nil || o.RequestDigest != digest || o.RequestID != r.RequestID || o.GoalID != r.GoalID:
		return nil, Refuse(PermissionDenied, "%s is bound to another request", what)
	case t.Now.UnixMilli() >= o.Expires || t.Now.UnixMilli() < o.IssuedAt-ClockSlack.Milliseconds():
		return nil, Refuse(Expired, "%s has expired or is not valid yet", what)
	}
	return o.Attenuations, nil
}
