package ep

import (
	"encoding/json"
	"slices"

	"github.com/cotalctl/cotalctl/wire"
)

// Chain is a capability handle with its ancestors, root first (§13.6).
type Chain []json.RawMessage

// Slot is the content of a request's auth slot. The specification leaves its form open (§13.3).
type Slot struct {
	V       int    `json:"v"`
	Handles Chain  `json:"handles,omitzero"`
	Payment string `json:"payment,omitzero"` // a proof, in the form that the endpoint's author has chosen
	Receipt bool   `json:"receipt,omitzero"` // asks for the receipt of a journal command that is not priced

	Resume json.RawMessage `json:"resume,omitzero"` // a [SignedResume]; only with the command resume
}

// ParseSlot parses an auth slot, and refuses unknown fields. An empty slot is the zero value.
func ParseSlot(auth string) (s Slot, err error) {
	if auth != "" && (UnmarshalClosed([]byte(auth), &s) != nil || s.V != 1) { // the error could quote a proof
		return Slot{}, Refuse(BadRequest, `the auth slot cannot be verified: it must be {"v":1} with handles, payment or receipt`)
	}
	return s, nil
}

// Use describes a request that a handle must cover.
type Use struct {
	Caller   Caller
	Endpoint string
	Instance string // the instance that received a call; "" for a submission
	Command  string
	Mode     Mode    // set for a call
	Target   *Target // the target in the envelope; nil in the mode self
}

// Handle verifies a chain that the caller presents, and that its last handle covers the request. It returns that handle.
func (t *Trust) Handle(chain Chain, u Use) (*wire.Handle, error) {
	var artifacts [][]byte
	for _, link := range chain {
		artifacts = append(artifacts, link)
	}
	links, err := t.verifier(t.Now).Chain(wire.Holder{Principal: u.Caller.Principal(), LifecycleUID: u.Caller.UID}, artifacts)
	if err != nil {
		return nil, denial("", err)
	}
	leaf, code := links[len(links)-1], PermissionDenied
	for _, g := range leaf.Grants {
		if g.Endpoint != u.Endpoint || g.Instance != "" && g.Instance != u.Instance {
			continue
		} else if slices.ContainsFunc(g.Commands, u.coveredBy) {
			return leaf, nil
		} else if slices.ContainsFunc(g.Commands, func(c wire.HandleCommand) bool { return c.Name == u.Command && c.Mode() == wire.ModeHandle }) {
			code = Expired // §13.6: the signed target (owner, actor and UID) is not the request's target
		}
	}
	return nil, Refuse(code, "handle %s.%s does not cover %s of %s with this target", leaf.Issuer, leaf.ID, u.Command, u.Endpoint)
}

func (u Use) coveredBy(c wire.HandleCommand) bool {
	switch mode := c.Mode(); {
	case c.Name != u.Command || (mode == wire.ModeNone) != (u.Target == nil):
		return false
	case mode == wire.ModeNone:
		return true
	case mode == wire.ModeHandle:
		return u.Target.Caller() == Caller{c.TargetOwner + "." + c.TargetActor, c.TargetLifecycleUID}
	case mode == wire.ModeOwner && u.Mode != Child && u.Mode != Ledger:
		return u.Target.Owner == c.TargetOwner
	default: // child and ledger have their own check, and cover no other mode
		return u.Target.Owner == c.TargetOwner && u.Mode == Mode(mode)
	}
}
