package aep

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	// LinkHeader is the header of a stored command that names the one link (a target's connection) that may execute it.
	LinkHeader = "Aep-Link"
	// AskAll is the message body that asks, on the subject Who, for all claims. Any other body on that subject is meant for instances.
	AskAll = "*"
	// MaxClaim is the size limit of an encoded claim, in bytes.
	MaxClaim = 8 << 10
)

// RosterEntry is a session with what its connection declared in hello, unchanged (AEP-0003 §4.1).
type RosterEntry struct {
	Session  string          `json:"session,omitempty"`
	Agent    string          `json:"agent,omitempty"`
	Instance string          `json:"instance,omitempty"`
	Control  json.RawMessage `json:"control,omitempty"`
	Emits    json.RawMessage `json:"emits,omitempty"`
}

// Accepts reports whether control.accepts lists the type.
func (e RosterEntry) Accepts(commandType string) bool {
	var control map[string]any
	_ = json.Unmarshal(e.Control, &control) // any other shape accepts nothing
	accepts, _ := control["accepts"].([]any)
	return slices.Contains(accepts, any(commandType))
}

// Claim announces that a link accepts the commands for a session. A link is one connection of an agent that can be commanded.
// A claim without a group lapses unless it is repeated.
type Claim struct {
	RosterEntry
	// Gone withdraws the claim. If Group is set, the session may be omitted, which withdraws all claims of the link.
	Gone bool `json:"gone,omitempty"`
	// Anonymous marks a link that is not authenticated: it is in the roster, and gets no commands.
	Anonymous bool `json:"anonymous,omitempty"`
	// Shared marks a link that reads its commands from the log, and coordinates its decisions through the log. A party's shared links count
	// as one claimant.
	Shared bool `json:"shared,omitempty"`

	// Group names a set of links with one publisher, so that a single heartbeat renews all their claims.
	Group string `json:"group,omitempty"`
	// N numbers a group's messages from 1, so that receivers can detect a loss.
	N uint64 `json:"n,omitempty"`
	// Since marks a heartbeat: every live claim of the group was sent with this number or a later one.
	Since uint64 `json:"since,omitempty"`
}

// ParseClaim reads a message on a claim's subject.
func ParseClaim(body []byte) (Claim, error) {
	var c Claim
	if len(body) > MaxClaim {
		return c, fmt.Errorf("the claim has %d bytes; the limit is %d", len(body), MaxClaim)
	}
	if err := json.Unmarshal(body, &c); err != nil {
		return c, fmt.Errorf("claim: %w", err)
	}
	switch {
	case c.Group != "" && (!isLink(c.Group) || c.N == 0):
		return c, errors.New("claim: a group needs n, and a name in the format of a link's name")
	case c.Since > 0 && (c.Group == "" || c.Session != "" || c.Gone):
		return c, errors.New("claim: a heartbeat must have a group and no session")
	case c.Session == "" && c.Since == 0 && (!c.Gone || c.Group == ""):
		return c, errors.New("the claim has no session")
	}
	return c, nil
}

// Bytes encodes the claim. Control and Emits must be JSON; the result is nil if they are not.
func (c Claim) Bytes() []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if enc.Encode(c) != nil {
		return nil
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// Claimant extracts the party and the link from a claim's subject. It is the inverse of Space.Claim.
func (s Space) Claimant(subject string) (party, link string, ok bool) {
	rest, ok := strings.CutPrefix(subject, "aep."+string(s)+".claim.")
	party, link, _ = strings.Cut(rest, ".")
	return party, link, ok && isLink(party) && isLink(link)
}

func isLink(name string) bool { return len(name) <= 64 && isToken(name) }
